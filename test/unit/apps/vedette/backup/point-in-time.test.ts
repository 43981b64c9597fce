import { describe, expect, it } from 'vitest';
import { parsePointInTime } from '../../../../../src/apps/vedette/backup/point-in-time.js';

const HOUR_MS = 3_600_000;
const [SPRING_MS, AUTUMN_MS] = [Date.UTC(2031, 2, 30, 1), Date.UTC(2031, 9, 26, 1)];
/** Central Europe, on 18 May 2031 at 10:00. */
const clock = {
  nowMs: () => Date.UTC(2031, 4, 18, 8),
  utcOffsetMs: (atMs: number) => (atMs >= SPRING_MS && atMs < AUTUMN_MS ? 2 : 1) * HOUR_MS,
};

describe('--until', () => {
  it.each([
    ...[
      '2031-05-17T12:30:00Z',
      '2031-05-17t12:30z',
      '2031-05-17 12:30 UTC',
      '2031-05-17 14:30',
      '2031/05/17 14:30:00',
    ],
    ...[
      '2031-05-17T14:30:00.000+02:00',
      '2031-05-17 14:30:00+02',
      '2031-05-17 07:30:00,000 -0500',
      '17.05.2031 14:30',
    ],
    ...['2031-05-17 14:30:00 +0200 CEST', '17 May 2031 14:30:00.000', 'Sat, 17 May 2031 12:30:00 GMT'],
    ...[
      'Sat May 17 12:30:00 UTC 2031',
      'May 17, 2031 at 2:30 PM',
      '14:30:00.000',
      'yesterday 14:30',
      '1170 minutes ago',
    ],
    ...['1170m ago', '20310517T123000.000Z-9f3a61c2', '20310517T123000Z', '1936787400', '1936787400000'],
  ])('takes %j', (text) => {
    expect(new Date(parsePointInTime(text, clock)).toISOString()).toBe('2031-05-17T12:30:00.000Z');
  });

  it.each([
    'yesterday',
    '2020-01-01',
    '2020-04-31T00:00Z',
    '2020-13-01T00:00Z',
    '2020-01-01 25:00',
    '2020-01-01 10:00 CET',
    '05/06/2031 10:00',
    '3 months ago',
    '12',
    '',
  ])('refuses %j', (text) => expect(() => parsePointInTime(text, clock)).toThrow('It must be a time'));

  it('names both meanings of a local time when the clocks change', () => {
    expect(() => parsePointInTime('2031-10-26 02:30', clock)).toThrow(
      /ambiguous.*2031-10-26T02:30:00.000\+02:00 or 2031-10-26T02:30:00.000\+01:00/,
    );
    expect(() => parsePointInTime('2031-03-30 02:30', clock)).toThrow('does not exist');
    expect(parsePointInTime('2031-10-26 03:30', clock)).toBe(AUTUMN_MS + 1.5 * HOUR_MS);
  });
});
