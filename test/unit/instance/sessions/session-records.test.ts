/** Records about sessions that are damaged. */
import { expect, it } from 'vitest';
import { joinRecords, parseRecord, splitRecords } from '../../../../src/instance/sessions/session-records.js';

it('a state has one entry for each of its commands', () => {
  expect(parseRecord('session ab app 1 2 3 5 2:+\n-0:')).toMatchObject({
    idStart: 8,
    idEnd: 10,
    userEnd: 14,
    first: 3,
    last: 5,
  });
});

it.each([
  'session ab app 1 2 3 5 2:+\n-',
  'session ab app 1 2 3 3 9:short',
  'session ab app 1 2 3 3 x',
  'session ab app 1 2 3 1 x',
  'session ab app 1 2 3',
  'session of a later version',
])('%j is refused', (text) => expect(parseRecord(text)).toBeNull());

it('the records of a snapshot may contain any bytes, and a part of one is left out', () => {
  const records = ['1:\r\n', '', '\xff:'];
  expect(splitRecords(joinRecords(records))).toEqual(records);
  expect(splitRecords(joinRecords(records).slice(0, -1))).toEqual(records.slice(0, -1));
});
