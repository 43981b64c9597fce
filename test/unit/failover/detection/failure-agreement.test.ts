import { describe, expect, it } from 'vitest';
import { FailureAgreement, FailureReports } from '../../../../src/failover/detection/failure-agreement.js';
import { toNodeId } from '../../../../src/failover/node-ids.js';

const A = toNodeId('a');
const B = toNodeId('b');

describe('failure reports', () => {
  it('a report counts until it is withdrawn', () => {
    const reports = new FailureReports(() => 5000);
    reports.report(A, 0);
    reports.report(B, 10);
    reports.withdraw(A);
    expect(reports.count(20)).toBe(1);
    expect(reports.has(B, 20)).toBe(true);
  });

  it('a report counts until it is too old, and its renewal does not count twice', () => {
    const reports = new FailureReports(() => 5000);
    reports.report(A, 0);
    reports.report(B, 0);
    reports.report(B, 3000);
    expect(reports.nextExpiryMs).toBe(5000);
    expect(reports.count(5000)).toBe(2);
    expect(reports.count(5001)).toBe(1);
    expect(reports.nextExpiryMs).toBe(8000);
    expect(reports.count(8001)).toBe(0);
    expect(reports.nextExpiryMs).toBeNull();
  });
});

describe('the agreement on a failure', () => {
  it('there is no agreement without the own suspicion, however many others agree', () => {
    const agreement = new FailureAgreement('lapses');
    expect(agreement.evaluate(0, false, 5, 2)).toBeNull();
    expect(agreement.holds).toBe(false);
  });

  it('an agreement that lapses ends as soon as too few agree', () => {
    const agreement = new FailureAgreement('lapses');
    expect(agreement.evaluate(7, true, 2, 2)).toBe('reached');
    expect(agreement.sinceMs).toBe(7);
    expect(agreement.evaluate(8, true, 3, 2)).toBeNull();
    expect(agreement.evaluate(9, true, 1, 2)).toBe('lapsed');
    expect(agreement.holds).toBe(false);
  });

  it('an agreement that sticks holds until it is cleared', () => {
    const agreement = new FailureAgreement('sticks');
    expect(agreement.evaluate(7, true, 2, 2)).toBe('reached');
    expect(agreement.evaluate(9, false, 0, 2)).toBeNull();
    expect(agreement.sinceMs).toBe(7);
    expect(agreement.clear()).toBe(true);
    expect(agreement.clear()).toBe(false);
  });
});
