import { describe, expect, it } from 'vitest';
import { LAST_EPOCH, toEpoch } from '../../../src/failover/epoch.js';
import { toNodeId } from '../../../src/failover/node-ids.js';
import { countVotes, votesNeeded, type Ballot } from '../../../src/failover/voting/vote-count.js';
import { VoteLedger } from '../../../src/failover/voting/vote-ledger.js';

const A = toNodeId('a');
const B = toNodeId('b');
const SELF = toNodeId('self');

describe('the vote ledger', () => {
  it('the first candidate that asks gets the only vote for an epoch and subject', () => {
    const ledger = new VoteLedger();
    expect(ledger.request('m', toEpoch(5), A)).toEqual({
      raised: true,
      granted: true,
      vote: { epoch: 5n, candidate: A },
    });
    expect(ledger.request('m', toEpoch(5), B)).toEqual({
      raised: false,
      granted: false,
      vote: { epoch: 5n, candidate: A },
    });
    expect(ledger.request('other', toEpoch(5), B).granted).toBe(true);
  });

  it('there is no vote in a past epoch', () => {
    const ledger = new VoteLedger();
    ledger.observe(toEpoch(9));
    expect(ledger.request('m', toEpoch(8), A).granted).toBe(false);
    expect(ledger.currentEpoch).toBe(9n);
  });

  it('an own vote that was taken back can go to a rival once, unless a reply has named it', () => {
    const ledger = new VoteLedger();
    const epoch = ledger.startCandidacy('untold', SELF)!;
    expect(ledger.startCandidacy('told', SELF, epoch)).toBe(epoch);
    ledger.request('told', epoch, A);
    for (const subject of ['untold', 'told']) ledger.retract(subject, epoch);
    expect([A, B].map((rival) => ledger.request('untold', epoch, rival).granted)).toEqual([true, false]);
    expect(ledger.request('told', epoch, A).vote.candidate).toBe(SELF);
  });

  it('a subject does not share an epoch in which it has a vote, or one that is past', () => {
    const ledger = new VoteLedger();
    const epoch = ledger.startCandidacy('m', SELF);
    expect([ledger.startCandidacy('m', SELF, epoch), ledger.startCandidacy('other', SELF, epoch)]).toEqual([
      2n,
      3n,
    ]);
  });

  it('after a restart the vote of the restored epoch is used, and its candidate is not named', () => {
    const ledger = new VoteLedger();
    ledger.observe(toEpoch(5));
    ledger.restore('m', toEpoch(5));
    expect(ledger.request('m', toEpoch(5), A)).toEqual({
      raised: false,
      granted: false,
      vote: { epoch: 5n, candidate: null },
    });
    expect(ledger.request('m', toEpoch(6), A).granted).toBe(true);
  });

  it('a candidate opens a new epoch and has voted in it', () => {
    const ledger = new VoteLedger();
    ledger.observe(toEpoch(3));
    expect(ledger.startCandidacy('m', SELF)).toBe(4n);
    expect(ledger.request('m', toEpoch(4), A)).toEqual({
      raised: false,
      granted: false,
      vote: { epoch: 4n, candidate: SELF },
    });
  });

  it('there is no epoch after the last one', () => {
    const ledger = new VoteLedger();
    ledger.observe(LAST_EPOCH);
    expect(ledger.startCandidacy('m', SELF)).toBeNull();
    expect(ledger.currentEpoch).toBe(LAST_EPOCH);
  });

  it('a withheld vote stays used', () => {
    const ledger = new VoteLedger();
    ledger.request('m', toEpoch(5), A);
    ledger.withhold('m', toEpoch(5));
    expect(ledger.request('m', toEpoch(5), A)).toEqual({
      raised: false,
      granted: false,
      vote: { epoch: 5n, candidate: null },
    });
  });

  it('withholding a vote does not change the vote of a later epoch', () => {
    const ledger = new VoteLedger();
    ledger.request('m', toEpoch(5), A);
    ledger.request('m', toEpoch(6), B);
    ledger.withhold('m', toEpoch(5));
    expect(ledger.voteOn('m')).toEqual({ epoch: 6n, candidate: B });
  });
});

describe('the number of votes needed', () => {
  it.each([
    [1, 1, 1],
    [2, 1, 2],
    [3, 2, 2],
    [3, 3, 3],
    [4, 2, 3],
    [5, 2, 3],
    [5, 5, 5],
  ])('%i voters with quorum %i need %i votes', (electorate, quorum, needed) => {
    expect(votesNeeded(electorate, quorum)).toBe(needed);
  });
});

describe('the result of a count', () => {
  const cast = (candidate: typeof A): Ballot => ({ cast: candidate });
  it.each<[string, readonly Ballot[], number, string]>([
    ['a candidate with enough votes has won', [cast(SELF), cast(SELF), 'open'], 2, 'won'],
    ['the result is open while the missing vote can still come', [cast(SELF), 'open', 'open'], 2, 'open'],
    ['a candidate has lost when another one has won', [cast(SELF), cast(A), cast(A)], 2, 'lost'],
    [
      'a candidate has lost when only another one can still win',
      [cast(SELF), cast(A), cast(A), 'open', 'spent'],
      3,
      'lost',
    ],
    [
      'the votes are split when each candidate has one and no vote is left',
      [cast(SELF), cast(A), 'spent'],
      2,
      'split',
    ],
    ['the votes are split when no other voter can vote', [cast(SELF), 'spent', 'spent'], 2, 'split'],
    ['a single voter elects itself', [cast(SELF)], 1, 'won'],
  ])('%s', (_what, ballots, needed, outcome) => {
    expect(countVotes(SELF, ballots, needed).outcome).toBe(outcome);
  });

  it('the count names the strongest other candidate', () => {
    expect(countVotes(SELF, [cast(SELF), cast(B), cast(A), cast(B)], 3)).toEqual({
      outcome: 'split',
      votes: 1,
      rival: B,
    });
  });
});
