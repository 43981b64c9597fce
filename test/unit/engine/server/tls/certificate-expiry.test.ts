import { describe, expect, test } from 'vitest';
import { remainingText, validityOf } from '../../../../../src/engine/server/tls/certificate-expiry.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

function certificate(lifetimeMs: number): Parameters<typeof validityOf>[0] {
  return {
    subject: '',
    issuer: '',
    sharedNames: [],
    serialNumber: '',
    pem: '',
    validFromMs: 0,
    validUntilMs: lifetimeMs,
  };
}

describe('a certificate counts as ending', () => {
  test('two weeks before the end of a year', () => {
    expect(validityOf(certificate(365 * DAY_MS), 350 * DAY_MS)).toBe('valid');
    expect(validityOf(certificate(365 * DAY_MS), 351 * DAY_MS)).toBe('ending');
  });

  test('in the last fifth of one that is renewed daily', () => {
    expect(validityOf(certificate(DAY_MS), 19 * HOUR_MS)).toBe('valid');
    expect(validityOf(certificate(DAY_MS), 20 * HOUR_MS)).toBe('ending');
  });
});

test('a certificate is not valid before its first moment and after its last', () => {
  expect(validityOf(certificate(DAY_MS), -1)).toBe('not yet valid');
  expect(validityOf(certificate(DAY_MS), DAY_MS)).toBe('expired');
});

test('the remaining time is told in the unit that fits', () => {
  expect([3.5 * DAY_MS, 5 * HOUR_MS, 90_000].map(remainingText)).toEqual([
    'in 3 days',
    'in 5 hours',
    'in 2 minutes',
  ]);
});
