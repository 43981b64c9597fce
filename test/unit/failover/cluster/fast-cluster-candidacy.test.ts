/** When a replica asks for votes with `cluster-election-delay fast`. */
import { describe, expect, it } from 'vitest';
import type { CandidateFacts } from '../../../../src/failover/cluster/cluster-candidacy.js';
import { toEpoch } from '../../../../src/failover/epoch.js';
import { FastClusterCandidacy } from '../../../../src/failover/cluster/fast-cluster-candidacy.js';
import { toNodeId } from '../../../../src/failover/node-ids.js';

const FACTS: CandidateFacts = {
  nodeTimeoutMs: 1000,
  rank: 0,
  votesNeeded: 2,
  isManual: false,
  isRankCertain: true,
  queuePosition: 0,
  currentEpoch: toEpoch(8),
  rivalEpoch: toEpoch(7),
  betterRivalEpoch: toEpoch(7),
  wonEpoch: toEpoch(7),
};

/** A candidacy that asked for votes in epoch 8 at 0 ms. */
function asking(): FastClusterCandidacy {
  const candidacy = new FastClusterCandidacy(() => 0);
  expect(candidacy.step(0, FACTS)).toEqual({ kind: 'scheduled', delayMs: 0, rank: 0 });
  expect(candidacy.step(0, FACTS)).toEqual({ kind: 'ask' });
  candidacy.onVotesRequested(toEpoch(8), 0);
  return candidacy;
}

describe('a fast candidacy', () => {
  it('waits a tenth of the timeout for replicas that do not answer', () => {
    const candidacy = new FastClusterCandidacy(() => 0);
    const unsure = { ...FACTS, isRankCertain: false };
    expect(candidacy.step(0, unsure)).toEqual({ kind: 'scheduled', delayMs: 100, rank: 0 });
    expect(candidacy.step(10, unsure)).toEqual({ kind: 'wait', untilMs: 100, why: 'delay' });
    expect(candidacy.step(20, FACTS)).toEqual({ kind: 'ask' });
  });

  it('waits a tenth of the timeout for each candidate that goes first, again when one has won or asked for votes', () => {
    const candidacy = new FastClusterCandidacy(() => 0);
    const third = { ...FACTS, queuePosition: 2 };
    expect(candidacy.step(0, third)).toEqual({ kind: 'scheduled', delayMs: 200, rank: 0 });
    expect(candidacy.step(10, third)).toEqual({ kind: 'wait', untilMs: 200, why: 'delay' });
    const second = { ...FACTS, queuePosition: 1 };
    expect(candidacy.step(150, second)).toEqual({ kind: 'wait', untilMs: 250, why: 'delay' });
    const after = { ...second, currentEpoch: toEpoch(9) };
    expect(candidacy.step(160, after)).toEqual({ kind: 'wait', untilMs: 260, why: 'delay' });
    expect(candidacy.step(170, { ...after, queuePosition: 0 })).toEqual({ kind: 'ask' });
  });

  it('does not repeat its request in an epoch in which another candidate has asked, too', () => {
    const candidacy = asking();
    expect(candidacy.step(100, { ...FACTS, rivalEpoch: toEpoch(8) })).toEqual({ kind: 'ask' });
  });

  it('opens a new epoch at once when another candidate has won this one', () => {
    const candidacy = asking();
    expect(candidacy.step(10, FACTS)).toMatchObject({ kind: 'wait', why: 'votes' });
    expect(candidacy.step(20, { ...FACTS, wonEpoch: toEpoch(8) })).toEqual({ kind: 'ask' });
  });

  it('gives a replica with more data more time than the delay of a Redis replica', () => {
    const candidacy = new FastClusterCandidacy(() => 0);
    expect(candidacy.step(0, { ...FACTS, rank: 1 })).toEqual({ kind: 'scheduled', delayMs: 1200, rank: 1 });
  });

  it('repeats its request in the same epoch, at growing intervals', () => {
    const candidacy = asking();
    expect(candidacy.step(99, FACTS)).toEqual({ kind: 'wait', untilMs: 100, why: 'votes' });
    expect(candidacy.step(100, FACTS)).toEqual({ kind: 'repeat', epoch: 8n });
    candidacy.onVotesRequested(toEpoch(8), 100);
    expect(candidacy.step(101, FACTS)).toEqual({ kind: 'wait', untilMs: 300, why: 'votes' });
  });

  it('opens a new epoch when another candidate has done so, and counts only the votes of the new one', () => {
    const candidacy = asking();
    expect(candidacy.onVote(toNodeId('a'), toEpoch(8))).toBe(true);
    expect(candidacy.step(100, { ...FACTS, currentEpoch: toEpoch(9) })).toEqual({ kind: 'ask' });
    candidacy.onVotesRequested(toEpoch(10), 100);
    expect(candidacy.onVote(toNodeId('b'), toEpoch(8))).toBe(false);
    candidacy.onVote(toNodeId('b'), toEpoch(10));
    const later = { ...FACTS, currentEpoch: toEpoch(10) };
    expect(candidacy.step(101, later)).toMatchObject({ kind: 'wait', why: 'votes' });
    candidacy.onVote(toNodeId('a'), toEpoch(10));
    expect(candidacy.step(102, later)).toEqual({ kind: 'won', epoch: 10n, votes: 2 });
  });

  it('pauses until its voters are free when a better placed replica of its shard has asked, too', () => {
    const rivalled = { ...FACTS, currentEpoch: toEpoch(9), betterRivalEpoch: toEpoch(9) };
    expect(asking().step(100, rivalled)).toEqual({ kind: 'wait', untilMs: 4002, why: 'votes' });
  });

  it('spreads its longest pause only while another candidate asks', () => {
    const candidacy = new FastClusterCandidacy((bound) => bound / 2);
    candidacy.step(0, FACTS);
    for (let count = 0; count < 6; count++) candidacy.onVotesRequested(toEpoch(8), 0);
    expect(candidacy.step(1, FACTS)).toMatchObject({ untilMs: 2026 });
    expect(candidacy.step(1, { ...FACTS, currentEpoch: toEpoch(9) })).toMatchObject({ untilMs: 3001 });
  });

  it('comes to pause for longer than Redis masters refuse to vote for the same shard again', () => {
    const candidacy = asking();
    let epoch = 8;
    let askedMs = 0;
    let longestPauseMs = 0;
    for (let nowMs = 0; nowMs < 20_000; nowMs++) {
      const step = candidacy.step(nowMs, { ...FACTS, currentEpoch: toEpoch(epoch) });
      if (step.kind === 'wait') continue;
      if (step.kind === 'ask') epoch++;
      candidacy.onVotesRequested(toEpoch(epoch), nowMs);
      longestPauseMs = Math.max(longestPauseMs, nowMs - askedMs);
      askedMs = nowMs;
    }
    expect(longestPauseMs).toBe(2001);
  });
});
