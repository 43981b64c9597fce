/** One election step by step, with the full list of actions after each input. */
import { describe, expect, it } from 'vitest';
import {
  Election,
  RIVAL_REQUEST_TIMEOUT_MS,
  CANDIDACY_SPACING_MS,
} from '../../../../src/failover/sentinel/election.js';
import type {
  ElectionAction,
  ElectionInput,
  ElectionFacts,
  Elector,
} from '../../../../src/failover/sentinel/election-types.js';
import { LAST_EPOCH, toEpoch } from '../../../../src/failover/epoch.js';
import { toNodeId } from '../../../../src/failover/node-ids.js';
import { VoteLedger } from '../../../../src/failover/voting/vote-ledger.js';

const A = toNodeId('a');
const B = toNodeId('b');
const C = toNodeId('c');

function elector(id: string, facts: Partial<Elector> = {}): Elector {
  return { id: toNodeId(id), reachable: true, suspected: false, protocol: 'extended', ...facts };
}

const CALM: ElectionFacts = {
  confirmed: false,
  acting: true,
  peers: [elector('b'), elector('c')],
  quorum: 2,
  failoverTimeoutMs: 10_000,
  electionTimeoutMs: 10_000,
  sharedEpoch: null,
  otherFailures: 0,
  eligibleReplicas: 1,
  isDurable: false,
  hasSuccessor: false,
  refusals: [],
};
const DOWN: ElectionFacts = { ...CALM, confirmed: true };

/** Names each action in a few words, so that a list of actions fits in a line. */
function brief(actions: readonly ElectionAction[]): string[] {
  return actions.map((action) => {
    switch (action.do) {
      case 'report': {
        const { occurrence } = action;
        switch (occurrence.kind) {
          case 'vote-cast':
            return `voted ${occurrence.candidate} ${occurrence.votedEpoch}`;
          case 'elected':
            return `elected ${occurrence.electedEpoch}`;
          case 'aborted':
            return occurrence.reason.cause === 'not-elected'
              ? `aborted ${occurrence.reason.why} ${occurrence.reason.votes}/${occurrence.reason.needed}`
              : 'aborted';
          case 'held-back':
            return `held back: ${occurrence.reason.cause}`;
          case 'delayed':
            return `delayed ${occurrence.forMs}`;
          default:
            return occurrence.kind;
        }
      }
      case 'persist':
      case 'announce':
        return action.do;
      case 'request-votes':
      case 'stand-down':
      case 'lead':
        return `${action.do} ${action.epoch}`;
    }
  });
}

/** The sentinel `a` of three. Random numbers are 0. */
class Bench {
  readonly ledger = new VoteLedger();
  readonly election: Election;

  constructor(self = A, random: (bound: number) => number = () => 0) {
    this.election = new Election({ self, subject: 'm', ledger: this.ledger, randomInteger: random });
  }

  step(input: ElectionInput | 'look', nowMs: number, around: ElectionFacts): string[] {
    return brief(this.election.step(input === 'look' ? { kind: 'look' } : input, nowMs, around));
  }

  /** A vote of `voter` in `epoch`. */
  answer(voter: string, candidate: string | null, epoch: number, nowMs: number, around = DOWN): string[] {
    return this.step(
      {
        kind: 'answer',
        voter: toNodeId(voter),
        requestedEpoch: this.election.requestedEpoch ?? toEpoch(0),
        vote: { epoch: toEpoch(epoch), candidate: candidate === null ? null : toNodeId(candidate) },
      },
      nowMs,
      around,
    );
  }

  recorded(epoch: number, nowMs: number, around = DOWN): string[] {
    return this.step({ kind: 'own-vote-recorded', epoch: toEpoch(epoch) }, nowMs, around);
  }
}

const STOOD = ['announce', 'epoch-advanced', 'attempt-started', 'persist'];

describe('an election that is won', () => {
  it('a candidate saves its own vote, asks for votes, gets the majority and leads', () => {
    const bench = new Bench();
    expect(bench.step('look', 0, CALM)).toEqual([]);
    expect(bench.step('look', 100, DOWN)).toEqual(STOOD);
    expect(bench.election.requestedEpoch).toBeNull();
    expect(bench.recorded(1, 105)).toEqual(['voted a 1', 'request-votes 1']);
    expect(bench.answer('c', 'a', 1, 110)).toEqual(['elected 1', 'lead 1']);
    expect(bench.election.leading).toBe(true);
    expect(bench.answer('b', 'a', 1, 111)).toEqual([]);
  });

  it('a single sentinel elects itself without asking', () => {
    const bench = new Bench();
    const alone = { ...DOWN, peers: [], quorum: 1 };
    expect(bench.step('look', 0, alone)).toEqual(STOOD);
    expect(bench.recorded(1, 5, alone)).toEqual(['voted a 1', 'request-votes 1', 'elected 1', 'lead 1']);
  });

  it('a candidate asks for votes only when its own vote is on disk, and gives up when the write fails', () => {
    const bench = new Bench();
    bench.step('look', 0, DOWN);
    expect(bench.answer('b', 'a', 1, 3)).toEqual([]);
    expect(bench.step({ kind: 'own-vote-not-recorded', epoch: toEpoch(1) }, 5, DOWN)).toEqual([
      'aborted not-recorded 0/2',
    ]);
  });

  it('a reply counts only for the epoch that was asked about', () => {
    const bench = new Bench();
    bench.step('look', 0, DOWN);
    bench.recorded(1, 1);
    const late: ElectionInput = {
      kind: 'answer',
      voter: B,
      requestedEpoch: toEpoch(0),
      vote: { epoch: toEpoch(1), candidate: A },
    };
    expect(bench.step(late, 2, DOWN)).toEqual([]);
    expect(bench.election.leading).toBe(false);
  });
});

describe('the order of candidates', () => {
  it('sentinels with smaller ids go first, a few milliseconds apart', () => {
    const bench = new Bench(C);
    const around = { ...DOWN, peers: [elector('a'), elector('b')] };
    expect(bench.step('look', 0, around)).toEqual([]);
    expect(bench.election.wakeAtMs).toBe(2 * CANDIDACY_SPACING_MS);
    expect(bench.step('look', 2 * CANDIDACY_SPACING_MS, around)).toEqual(STOOD);
  });

  it('a candidate does not wait for unreachable or stock peers', () => {
    const bench = new Bench(C);
    const peers = [elector('a', { reachable: false }), elector('b', { protocol: 'stock' })];
    expect(bench.step('look', 0, { ...DOWN, peers, quorum: 1 })).toEqual(STOOD);
  });

  it('a sentinel gives way to the candidate that asks first', () => {
    const bench = new Bench(B);
    const around = { ...DOWN, peers: [elector('a'), elector('c')] };
    bench.step('look', 0, around);
    bench.ledger.request('m', toEpoch(1), A);
    expect(bench.step({ kind: 'voted', candidate: A, epoch: toEpoch(1) }, 4, around)).toEqual([
      'delayed 20000',
    ]);
    expect(bench.step('look', CANDIDACY_SPACING_MS, around)).toEqual([]);
  });

  it('a sentinel waits for the vote request of an announced candidate, even before it agrees on the failure', () => {
    const bench = new Bench();
    bench.step({ kind: 'rival-stands', rival: C }, 0, CALM);
    expect(bench.step('look', 5, DOWN)).toEqual([]);
    expect(bench.election.wakeAtMs).toBe(RIVAL_REQUEST_TIMEOUT_MS);
    bench.ledger.request('m', toEpoch(1), C);
    expect(bench.step({ kind: 'voted', candidate: C, epoch: toEpoch(1) }, 80, DOWN)).toEqual([
      'delayed 20000',
    ]);
  });

  it('a sentinel asks for votes itself when an announced candidate does not ask or is unreachable', () => {
    const patient = new Bench();
    patient.step({ kind: 'rival-stands', rival: C }, 0, DOWN);
    expect(patient.step('look', RIVAL_REQUEST_TIMEOUT_MS, DOWN)).toEqual(STOOD);
    const alarmed = new Bench();
    alarmed.step({ kind: 'rival-stands', rival: C }, 0, DOWN);
    const without = { ...DOWN, peers: [elector('b'), elector('c', { reachable: false })] };
    expect(alarmed.step('look', 20, without)).toEqual(STOOD);
  });

  it('of two candidates that begin at the same time, the one with the greater id gives up', () => {
    const around = { ...DOWN, peers: [elector('a'), elector('c')] };
    const bench = new Bench(B);
    bench.step('look', 0, around);
    expect(bench.step('look', CANDIDACY_SPACING_MS, around)).toEqual(STOOD);
    expect(bench.step({ kind: 'rival-stands', rival: C }, 11, around)).toEqual([]);
    expect(bench.step({ kind: 'rival-stands', rival: A }, 12, around)).toEqual([
      'aborted rival 0/2',
      'delayed 20000',
    ]);
    expect(bench.recorded(1, 15, around)).toEqual([]);
  });

  it('a candidate does not begin when the master comes back before its turn', () => {
    const bench = new Bench(B);
    const around = { ...DOWN, peers: [elector('a'), elector('c')] };
    bench.step('look', 0, around);
    expect(bench.step('look', 3, { ...around, confirmed: false })).toEqual([]);
    expect(bench.step('look', CANDIDACY_SPACING_MS, { ...around, confirmed: false })).toEqual([]);
    expect(bench.election.wakeAtMs).toBeNull();
  });
});

describe('without enough reachable sentinels', () => {
  const around = { ...DOWN, peers: [elector('b', { reachable: false }), elector('c', { reachable: false })] };

  it('there is no attempt, no epoch is used, and the reason is reported once', () => {
    const bench = new Bench();
    expect(bench.step('look', 0, around)).toEqual(['held back: no-majority']);
    expect(bench.step('look', 1000, around)).toEqual([]);
    expect(bench.ledger.currentEpoch).toBe(0n);
  });

  it('an attempt begins as soon as one sentinel comes back', () => {
    const bench = new Bench();
    bench.step('look', 0, around);
    const back = { ...around, peers: [elector('b'), elector('c', { reachable: false })] };
    expect(bench.step('look', 500, back)).toEqual(STOOD);
  });
});

describe('an election without a possible winner', () => {
  const four = [elector('b'), elector('c'), elector('d')];

  it('the last reply ends the attempt, and the next one follows in a new epoch after a short random wait', () => {
    const bench = new Bench(A, (bound) => bound - 1);
    const around = { ...DOWN, peers: four, quorum: 2 };
    bench.step('look', 0, around);
    bench.recorded(1, 1, around);
    expect(bench.answer('b', 'b', 1, 2, around)).toEqual([]);
    expect(bench.answer('d', 'a', 1, 3, around)).toEqual([]);
    expect(bench.answer('c', 'b', 1, 4, around)).toEqual(['aborted split 2/3', 'stand-down 1']);
    const againMs = bench.election.wakeAtMs ?? 0;
    expect(againMs).toBeGreaterThan(4);
    expect(againMs).toBeLessThanOrEqual(4 + 60);
    expect(bench.step('look', againMs - 1, around)).toEqual([]);
    expect(bench.step('look', againMs, around)).toEqual(STOOD);
    expect(bench.ledger.currentEpoch).toBe(2n);
  });

  it('the candidate does not wait for a voter that became unreachable', () => {
    const bench = new Bench();
    bench.step('look', 0, DOWN);
    bench.recorded(1, 1);
    bench.answer('b', 'b', 1, 2);
    const without = { ...DOWN, peers: [elector('b'), elector('c', { reachable: false })] };
    expect(bench.step('look', 3, without)).toEqual(['aborted split 1/2', 'stand-down 1']);
  });

  it('the candidate waits as long as Redis Sentinel when stock sentinels take part', () => {
    const bench = new Bench();
    const around = { ...DOWN, peers: [elector('b', { protocol: 'stock' }), elector('c')] };
    bench.step('look', 0, around);
    bench.recorded(1, 1, around);
    bench.answer('b', 'b', 1, 2, around);
    expect(bench.answer('c', 'c', 1, 3, around)).toEqual([
      'aborted split 1/2',
      'stand-down 1',
      'delayed 19997',
    ]);
    expect(bench.step('look', 19_999, around)).toEqual([]);
    expect(bench.step('look', 20_000, around)).toEqual(STOOD);
  });

  it('the attempt ends at the election timeout when replies are missing', () => {
    const bench = new Bench();
    bench.step('look', 0, DOWN);
    bench.recorded(1, 1);
    expect(bench.step('look', 9_999, DOWN)).toEqual([]);
    expect(bench.step('look', 10_000, DOWN)).toEqual(['aborted timeout 1/2', 'stand-down 1']);
  });
});

describe('after a vote for another candidate', () => {
  function votedForC(around: ElectionFacts): Bench {
    const bench = new Bench();
    bench.ledger.request('m', toEpoch(1), C);
    bench.step({ kind: 'voted', candidate: C, epoch: toEpoch(1) }, 0, around);
    return bench;
  }

  it('a sentinel waits for twice the failover timeout, and reports that once', () => {
    const bench = new Bench();
    expect(bench.step({ kind: 'voted', candidate: C, epoch: toEpoch(1) }, 0, DOWN)).toEqual([
      'delayed 20000',
    ]);
    expect(bench.step('look', 19_999, DOWN)).toEqual([]);
    expect(bench.step('look', 20_000, DOWN)).toEqual(STOOD);
  });

  it('a sentinel begins its own attempt at once when the other candidate is dead', () => {
    const bench = votedForC(DOWN);
    const dead = { ...DOWN, peers: [elector('b'), elector('c', { suspected: true, reachable: false })] };
    expect(bench.step('look', 1000, dead)).toEqual([]);
    expect(bench.election.wakeAtMs).toBe(1001);
    expect(bench.step('look', 1001, dead)).toEqual(STOOD);
    expect(bench.ledger.currentEpoch).toBe(2n);
  });

  it('a sentinel waits the full time when stock sentinels take part, even if the other candidate is dead', () => {
    const around = {
      ...DOWN,
      peers: [elector('b', { protocol: 'stock' }), elector('c', { suspected: true })],
    };
    const bench = votedForC(around);
    expect(bench.step('look', 1000, around)).toEqual([]);
    expect(bench.election.wakeAtMs).toBe(20_000);
  });

  it('a sentinel begins its own attempt when the other one gives up, if a replica can be promoted', () => {
    const bench = votedForC(DOWN);
    const bare = { ...DOWN, eligibleReplicas: 0 };
    expect(bench.step({ kind: 'stood-down', leader: C, epoch: toEpoch(1) }, 50, bare)).toEqual([]);
    expect(bench.step('look', 51, bare)).toEqual(['held back: no-good-replica']);
    expect(bench.step('look', 90, DOWN)).toEqual(STOOD);
  });

  it('a report from a third sentinel does not end the wait', () => {
    const bench = votedForC(DOWN);
    bench.step({ kind: 'stood-down', leader: B, epoch: toEpoch(1) }, 50, DOWN);
    bench.step({ kind: 'stood-down', leader: C, epoch: toEpoch(0) }, 50, DOWN);
    expect(bench.election.wakeAtMs).toBe(20_000);
  });

  it('a sentinel ends its own attempt in an older epoch', () => {
    const bench = new Bench();
    bench.step('look', 0, DOWN);
    bench.recorded(1, 1);
    bench.ledger.request('m', toEpoch(2), C);
    expect(bench.step({ kind: 'voted', candidate: C, epoch: toEpoch(2) }, 2, DOWN)).toEqual([
      'aborted superseded 1/2',
      'stand-down 1',
      'delayed 20000',
    ]);
    expect(bench.answer('b', 'a', 1, 3)).toEqual([]);
  });
});

describe('a leadership that failed', () => {
  function leader(around = DOWN): Bench {
    const bench = new Bench();
    bench.step('look', 0, around);
    bench.recorded(1, 1, around);
    bench.answer('b', 'a', 1, 2, around);
    return bench;
  }

  it('the sentinel tells the voters that it gave up, and waits for a replica that can be promoted', () => {
    const bench = leader();
    const bare = { ...DOWN, eligibleReplicas: 0 };
    expect(bench.step({ kind: 'leadership-failed', noGoodReplica: true }, 10, bare)).toEqual([
      'stand-down 1',
    ]);
    expect(bench.step('look', 500, bare)).toEqual(['held back: no-good-replica']);
    expect(bench.step('look', 501, DOWN)).toEqual(STOOD);
  });

  it('the sentinel waits the full time when stock sentinels take part', () => {
    const around = { ...DOWN, peers: [elector('b', { protocol: 'stock' }), elector('c')] };
    const bench = leader(around);
    bench.step({ kind: 'leadership-failed', noGoodReplica: true }, 10, around);
    expect(bench.election.wakeAtMs).toBe(20_000);
  });
});

describe('in a durable group', () => {
  const DURABLE = { ...DOWN, isDurable: true };
  const MIXED = { ...DURABLE, peers: [elector('b', { protocol: 'stock' }), elector('c')] };

  it('the next attempt follows soon after a refused promotion, even if stock sentinels take part', () => {
    const bench = new Bench();
    bench.step('look', 0, MIXED);
    bench.recorded(1, 1, MIXED);
    bench.answer('b', 'a', 1, 2, MIXED);
    bench.step({ kind: 'leadership-failed', noGoodReplica: false }, 10, MIXED);
    expect(bench.election.wakeAtMs).toBeLessThanOrEqual(10 + 60);
    expect(bench.step('look', 70, MIXED)).toEqual(STOOD);
  });

  it('a sentinel waits five seconds for a leader that may be a stock sentinel', () => {
    const bench = new Bench();
    expect(bench.step({ kind: 'voted', candidate: B, epoch: toEpoch(1) }, 0, MIXED)).toEqual([
      'delayed 5000',
    ]);
    expect(bench.step('look', 5000, MIXED)).toEqual(STOOD);
  });

  it('a sentinel that sees a replica lead asks for votes although the master is not down', () => {
    const bench = new Bench();
    expect(bench.step('look', 0, { ...CALM, isDurable: true })).toEqual([]);
    expect(bench.step('look', 1, { ...CALM, isDurable: true, hasSuccessor: true })).toEqual(STOOD);
  });
});

describe('an ordered failover', () => {
  it('a forced failover needs no agreement and no votes of others, but its own vote on disk', () => {
    const bench = new Bench();
    expect(bench.step({ kind: 'order', mode: 'forced' }, 0, CALM)).toEqual(STOOD);
    expect(bench.election.forced).toBe(true);
    expect(bench.recorded(1, 1, CALM)).toEqual(['voted a 1', 'elected 1', 'lead 1']);
  });

  it('a coordinated failover asks for votes', () => {
    const bench = new Bench();
    bench.step({ kind: 'order', mode: 'coordinated' }, 0, CALM);
    expect(bench.recorded(1, 1, CALM)).toEqual(['voted a 1', 'request-votes 1']);
    expect(bench.answer('b', 'a', 1, 2, CALM)).toEqual(['elected 1', 'lead 1']);
  });

  it('the leader of a failed coordinated failover stands again immediately, even if its voters are stock sentinels', () => {
    const bench = new Bench();
    const around = { ...CALM, peers: [elector('b', { protocol: 'stock' }), elector('c')] };
    bench.step({ kind: 'order', mode: 'coordinated' }, 0, around);
    bench.recorded(1, 1, around);
    bench.answer('b', 'a', 1, 2, around);
    bench.step({ kind: 'leadership-failed', noGoodReplica: false }, 10, around);
    expect(bench.step('look', 11, { ...around, confirmed: true })).toEqual(STOOD);
  });
});

describe('in TILT mode', () => {
  const suspended = { ...DOWN, acting: false };

  it('the election starts nothing and decides nothing, but keeps the replies', () => {
    const bench = new Bench();
    expect(bench.step('look', 0, suspended)).toEqual([]);
    bench.step('look', 1, DOWN);
    bench.recorded(1, 2);
    expect(bench.answer('b', 'a', 1, 3, suspended)).toEqual([]);
    expect(bench.step('look', 4, DOWN)).toEqual(['elected 1', 'lead 1']);
  });
});

it('no election begins after the last epoch, and the reason is reported once', () => {
  const bench = new Bench();
  bench.ledger.observe(LAST_EPOCH);
  expect(bench.step('look', 100, DOWN)).toContain('held back: epochs-exhausted');
  expect(bench.step('look', 60_000, DOWN)).toEqual([]);
  expect(bench.ledger.voteOn('m').candidate).toBeNull();
});
