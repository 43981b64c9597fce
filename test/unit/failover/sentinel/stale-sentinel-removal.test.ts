import { describe, expect, it } from 'vitest';
import { countStaleSentinels } from '../../../../src/failover/sentinel/stale-sentinel-removal.js';
import { votesNeeded } from '../../../../src/failover/voting/vote-count.js';

describe('sentinels that may be forgotten', () => {
  it('are those above the number for which the quorum is the majority', () => {
    expect(countStaleSentinels(4, 3, 2)).toBe(1);
    expect(countStaleSentinels(5, 3, 2)).toBe(2);
    expect(countStaleSentinels(3, 2, 2)).toBe(0);
  });

  it('are none of five, however many of them are cut off', () => {
    for (let reachable = 1; reachable <= 5; reachable++) expect(countStaleSentinels(5, reachable, 3)).toBe(0);
  });

  it('are none if this sentinel reaches no majority, or if the quorum is no majority', () => {
    expect(countStaleSentinels(3, 1, 1)).toBe(0);
    expect(countStaleSentinels(6, 3, 2)).toBe(0);
    expect(countStaleSentinels(5, 5, 2)).toBe(0);
  });

  it('leave so many that two leaders cannot have different voters', () => {
    for (let quorum = 1; quorum <= 5; quorum++) {
      const running = 2 * quorum - 1;
      for (let known = running; known < 20; known++) {
        const left = known - countStaleSentinels(known, Math.min(known, running), quorum);
        expect(2 * votesNeeded(left, quorum)).toBeGreaterThan(running);
      }
    }
  });
});
