/** The rules of the cluster, without a network: each test prepares a view and checks the decision. */
import { describe, expect, it } from 'vitest';
import { applyDemotion } from '../../../../src/cluster/rules/demotion.js';
import { chooseGossip } from '../../../../src/cluster/rules/gossip-selection.js';
import { chooseMigration } from '../../../../src/cluster/rules/replica-migration-choice.js';
import { ClusterStateEvaluator } from '../../../../src/cluster/rules/cluster-state-evaluator.js';
import {
  applyClaims,
  newerOwner,
  claimedSlots,
  mustYieldEpoch,
  needsGreaterEpoch,
} from '../../../../src/cluster/rules/slot-claims.js';
import { decideVote, type VoteRequest } from '../../../../src/cluster/rules/voting.js';
import { ClusterView, VOTE_SUBJECT } from '../../../../src/cluster/view/cluster-view.js';
import { KnownNode } from '../../../../src/cluster/view/node.js';
import { SlotSet, type Slot } from '../../../../src/cluster/view/slots.js';
import type { CandidateFacts } from '../../../../src/failover/cluster/cluster-candidacy.js';
import { toEpoch } from '../../../../src/failover/epoch.js';
import { toNodeId } from '../../../../src/failover/node-ids.js';
import { StandardClusterCandidacy } from '../../../../src/failover/cluster/standard-cluster-candidacy.js';
import { majorityOf } from '../../../../src/failover/voting/vote-count.js';

function node(name: string, epoch = 0): KnownNode {
  const id = toNodeId(name.padEnd(40, '0'));
  const made = new KnownNode({ id, shardId: id, host: '10.0.0.1', port: 7000, busPort: 17_000 }, 1);
  made.configEpoch = toEpoch(epoch);
  made.isLinked = true;
  return made;
}

function viewOf(myself: KnownNode, ...others: KnownNode[]): ClusterView {
  const view = new ClusterView(myself);
  for (const other of others) view.add(other);
  return view;
}

function give(view: ClusterView, owner: KnownNode, ...slots: number[]): void {
  for (const slot of slots) view.setOwner(slot as Slot, owner);
}

function bitmapOf(...slots: number[]): Uint8Array {
  const set = new SlotSet();
  for (const slot of slots) set.add(slot as Slot);
  return set.bitmap;
}

function replicaOf(view: ClusterView, master: KnownNode, name: string): KnownNode {
  const replica = node(name);
  replica.role = 'replica';
  view.add(replica);
  view.setMaster(replica, master);
  return replica;
}

describe('a claim to a slot', () => {
  it.each([
    ['wins if the slot has no owner', null, 0, true],
    ['wins against an older epoch', 3, 4, true],
    ['loses against the same epoch', 4, 4, false],
    ['loses against a newer epoch', 5, 4, false],
  ])('%s', (_what, holderEpoch, epoch, isGranted) => {
    const claimant = node('claimant', epoch);
    const holder = node('holder', holderEpoch ?? 0);
    const view = viewOf(node('me'), claimant, holder);
    if (holderEpoch !== null) give(view, holder, 7);
    const { reassignedCount } = applyClaims(view, claimant, toEpoch(epoch), bitmapOf(7));
    expect(reassignedCount).toBe(isGranted ? 1 : 0);
    expect(view.ownerOf(7 as Slot)).toBe(isGranted ? claimant : holder);
  });

  it('has no effect on a slot that this node is importing', () => {
    const [claimant, holder] = [node('claimant', 9), node('holder', 1)];
    const view = viewOf(node('me'), claimant, holder);
    give(view, holder, 7);
    view.importingFrom.set(7 as Slot, holder);
    expect(applyClaims(view, claimant, toEpoch(9), bitmapOf(7)).reassignedCount).toBe(0);
  });

  it('gives an owner to an imported slot that has none', () => {
    const claimant = node('claimant', 9);
    const view = viewOf(node('me'), claimant);
    view.importingFrom.set(7 as Slot, claimant);
    applyClaims(view, claimant, toEpoch(9), bitmapOf(7));
    expect(view.ownerOf(7 as Slot)).toBe(claimant);
  });

  it('that is given up leaves the slot with its owner until another master claims it', () => {
    const [former, taker] = [node('former', 9), node('taker', 1)];
    const view = viewOf(node('me'), former, taker);
    give(view, former, 7, 8);
    applyClaims(view, former, toEpoch(9), bitmapOf(8));
    expect(view.ownerOf(7 as Slot)).toBe(former);
    expect(claimedSlots(view, former)).toEqual(bitmapOf(8));
    expect(applyClaims(view, taker, toEpoch(1), bitmapOf(7)).reassignedCount).toBe(1);
    expect(view.ownerOf(7 as Slot)).toBe(taker);
  });

  it('reports the slots that this node has lost, and ends their migration to the claimant', () => {
    const [me, claimant] = [node('me', 1), node('claimant', 2)];
    const view = viewOf(me, claimant);
    give(view, me, 1, 2, 3);
    view.migratingTo.set(2 as Slot, claimant);
    const outcome = applyClaims(view, claimant, toEpoch(2), bitmapOf(2, 3));
    expect(outcome).toEqual({ reassignedCount: 2, lost: [2, 3], lostByShard: 2, displaced: [] });
    expect(view.migratingTo.size).toBe(0);
  });

  it('that is outdated shows the owner with the greater epoch', () => {
    const [sender, owner] = [node('sender', 1), node('owner', 2)];
    const view = viewOf(node('me'), sender, owner);
    give(view, owner, 5);
    expect(newerOwner(view, sender, toEpoch(1), bitmapOf(4, 5))).toBe(owner);
    expect(newerOwner(view, sender, toEpoch(2), bitmapOf(4, 5))).toBeNull();
  });
});

describe('a master that has become a replica', () => {
  function shard(): { view: ClusterView; former: KnownNode; successor: KnownNode } {
    const former = node('a', 5);
    const successor = node('b', 5);
    successor.role = 'replica';
    successor.shardId = former.shardId;
    const view = viewOf(node('me', 1), former, successor);
    view.setMaster(successor, former);
    give(view, former, 1, 2, 3);
    return { view, former, successor };
  }

  it('claims its slots for its successor, under the successor’s epoch', () => {
    const { view, former, successor } = shard();
    const outcome = applyDemotion(view, former, successor, toEpoch(6), bitmapOf(1, 2));
    expect(outcome).toBe('succeeded');
    expect([...successor.slots]).toEqual([1, 2]);
    expect(view.ownerOf(3 as Slot)).toBeNull();
    expect([successor.role, successor.master, successor.configEpoch]).toEqual(['master', null, toEpoch(6)]);
  });

  it('claims its slots for its own replica, too, if the shard id of the replica is unknown', () => {
    const { view, former, successor } = shard();
    successor.shardId = 'another'.padEnd(40, '0');
    expect(applyDemotion(view, former, successor, toEpoch(6), bitmapOf(1, 2, 3))).toBe('succeeded');
    expect(successor.slots.size).toBe(3);
  });

  it('has no effect if its message is from before its promotion', () => {
    const { view, former, successor } = shard();
    expect(applyDemotion(view, former, successor, toEpoch(4), bitmapOf(1, 2, 3))).toBe('stale');
    expect(former.slots.size).toBe(3);
    expect(successor.role).toBe('replica');
  });

  it('leaves its slots without an owner if its new master is of another shard or unknown', () => {
    for (const whom of ['a stranger', 'another shard'] as const) {
      const { view, former } = shard();
      const other = node('c', 9);
      view.add(other);
      const successor = whom === 'a stranger' ? null : other;
      expect(applyDemotion(view, former, successor, toEpoch(9), bitmapOf(1, 2, 3))).toBe('left');
      expect([former.slots.size, other.slots.size]).toEqual([0, 0]);
    }
  });

  it('cannot make this node a master', () => {
    const former = node('a', 5);
    const me = node('me', 5);
    me.role = 'replica';
    me.shardId = former.shardId;
    const view = viewOf(me, former);
    give(view, former, 1);
    expect(applyDemotion(view, former, me, toEpoch(6), bitmapOf(1))).toBe('left');
    expect([me.role, me.slots.size]).toEqual(['replica', 0]);
  });
});

describe('configuration epochs', () => {
  it('that are equal on two masters make the one with the smaller id yield', () => {
    const [a, b] = [node('a', 3), node('b', 3)];
    expect(mustYieldEpoch(viewOf(a, b), b, toEpoch(3))).toBe(true);
    expect(mustYieldEpoch(viewOf(b, a), a, toEpoch(3))).toBe(false);
    expect(mustYieldEpoch(viewOf(a, b), b, toEpoch(4))).toBe(false);
  });

  it.each([
    [0, 0, true],
    [3, 5, true],
    [5, 5, false],
  ])(
    'of %i with %i as the greatest in the cluster: a greater one is needed: %s',
    (mine, greatest, isNeeded) => {
      const view = viewOf(node('me', mine), node('other', greatest));
      expect(needsGreaterEpoch(view)).toBe(isNeeded);
    },
  );
});

describe('a vote', () => {
  const TIMEOUT_MS = 1000;

  function situation(): { view: ClusterView; request: VoteRequest; master: KnownNode } {
    const [me, master] = [node('me', 1), node('master', 2)];
    const view = viewOf(me, master);
    give(view, me, 1);
    give(view, master, 2, 3);
    master.health = 'failed';
    const candidate = replicaOf(view, master, 'candidate');
    view.ledger.observe(toEpoch(7));
    const request = {
      candidate,
      epoch: toEpoch(7),
      configEpoch: toEpoch(2),
      slots: bitmapOf(2, 3),
      isForced: false,
      isConditional: false,
      mayRepeatRequest: false,
    };
    return { view, request, master };
  }

  it('is given once per epoch', () => {
    const { view, request } = situation();
    expect(decideVote(view, request, 10_000, TIMEOUT_MS)).toBeNull();
    expect(view.lastVoteEpoch).toBe(7n);
    expect(decideVote(view, request, 90_000, TIMEOUT_MS)).toMatchObject({ why: 'already-voted' });
  });

  it('is not given by a master without slots', () => {
    const { view, request } = situation();
    view.setOwner(1 as Slot, null);
    expect(decideVote(view, request, 10_000, TIMEOUT_MS)).toEqual({ why: 'no-voter' });
  });

  it('is not given in an old epoch', () => {
    const { view, request } = situation();
    view.ledger.observe(toEpoch(8));
    expect(decideVote(view, request, 10_000, TIMEOUT_MS)).toMatchObject({ why: 'old-epoch' });
  });

  it('is not given while the master is up, except in a manual failover', () => {
    const { view, request, master } = situation();
    master.health = 'suspected';
    expect(decideVote(view, request, 10_000, TIMEOUT_MS)).toEqual({ why: 'master-is-up' });
    expect(decideVote(view, { ...request, isForced: true }, 10_000, TIMEOUT_MS)).toBeNull();
  });

  it('is not given to a master, nor to a replica without a known master', () => {
    const { view, request, master } = situation();
    expect(decideVote(view, { ...request, candidate: master }, 10_000, TIMEOUT_MS)).toEqual({
      why: 'candidate-is-master',
    });
    view.setMaster(request.candidate, null);
    expect(decideVote(view, request, 10_000, TIMEOUT_MS)).toEqual({ why: 'unknown-master' });
  });

  it('is given only once in twice the timeout to replicas of the same master', () => {
    const { view, request } = situation();
    expect(decideVote(view, request, 10_000, TIMEOUT_MS)).toBeNull();
    view.ledger.observe(toEpoch(8));
    const next = { ...request, epoch: toEpoch(8) };
    expect(decideVote(view, next, 11_999, TIMEOUT_MS)).toEqual({ why: 'voted-lately', forMs: 1 });
    expect(decideVote(view, next, 12_000, TIMEOUT_MS)).toBeNull();
  });

  it('is repeated in the same epoch for a replica that may ask again, and for no other one', () => {
    const { view, request, master } = situation();
    expect(decideVote(view, request, 10_000, TIMEOUT_MS)).toBeNull();
    const again = { ...request, mayRepeatRequest: true };
    const rival = replicaOf(view, master, 'rival');
    expect(decideVote(view, again, 10_001, TIMEOUT_MS)).toBeNull();
    expect(decideVote(view, { ...again, candidate: rival }, 10_001, TIMEOUT_MS)).toMatchObject({
      why: 'already-voted',
    });
  });

  it('is given again at once in a newer epoch to a replica that may ask again, but to no other one', () => {
    const { view, request, master } = situation();
    expect(decideVote(view, request, 10_000, TIMEOUT_MS)).toBeNull();
    view.ledger.observe(toEpoch(8));
    const next = { ...request, epoch: toEpoch(8), mayRepeatRequest: true };
    const rival = replicaOf(view, master, 'rival');
    expect(decideVote(view, { ...next, candidate: rival }, 10_001, TIMEOUT_MS)).toMatchObject({
      why: 'voted-lately',
    });
    expect(decideVote(view, next, 10_001, TIMEOUT_MS)).toBeNull();
  });

  it('is not given for slots that have a newer owner', () => {
    const { view, request } = situation();
    const newer = node('newer', 5);
    view.add(newer);
    give(view, newer, 3);
    expect(decideVote(view, request, 10_000, TIMEOUT_MS)).toEqual({
      why: 'newer-owner',
      slot: 3,
      ownerEpoch: 5n,
    });
    expect(view.ledger.voteOn(VOTE_SUBJECT).epoch).toBe(0n);
  });
});

describe('a candidacy', () => {
  const facts: CandidateFacts = {
    nodeTimeoutMs: 1000,
    rank: 0,
    votesNeeded: 2,
    isManual: false,
    isRankCertain: false,
    queuePosition: 0,
    currentEpoch: toEpoch(7),
    rivalEpoch: toEpoch(7),
    betterRivalEpoch: toEpoch(7),
    wonEpoch: toEpoch(7),
  };
  const voter = (name: string): ReturnType<typeof toNodeId> => toNodeId(name);

  it('waits 500 ms, up to 499 ms more at random, and a second for every better replica', () => {
    const candidacy = new StandardClusterCandidacy((bound) => bound - 1);
    expect(candidacy.step(0, { ...facts, rank: 2 })).toEqual({ kind: 'scheduled', delayMs: 2999, rank: 2 });
    expect(candidacy.step(0, { ...facts, rank: 2 })).toEqual({ kind: 'wait', untilMs: 2999, why: 'delay' });
    expect(candidacy.step(2999, { ...facts, rank: 2 })).toEqual({ kind: 'ask' });
  });

  it('waits longer when a better replica appears, never shorter', () => {
    const candidacy = new StandardClusterCandidacy(() => 0);
    candidacy.step(0, facts);
    expect(candidacy.step(10, { ...facts, rank: 1 })).toEqual({ kind: 'postponed', rank: 1, addedMs: 1000 });
    expect(candidacy.step(20, facts)).toEqual({ kind: 'wait', untilMs: 1500, why: 'delay' });
  });

  it('wins with votes of a majority in its epoch, and counts each voter once', () => {
    const candidacy = new StandardClusterCandidacy(() => 0);
    candidacy.step(0, facts);
    expect(candidacy.onVote(voter('early'), toEpoch(9))).toBe(false);
    expect(candidacy.step(500, facts)).toEqual({ kind: 'ask' });
    candidacy.onVotesRequested(toEpoch(8));
    expect(candidacy.onVote(voter('a'), toEpoch(7))).toBe(false);
    candidacy.onVote(voter('a'), toEpoch(8));
    candidacy.onVote(voter('a'), toEpoch(8));
    expect(candidacy.step(501, facts)).toMatchObject({ kind: 'wait', why: 'votes' });
    candidacy.onVote(voter('b'), toEpoch(8));
    expect(candidacy.step(502, facts)).toEqual({ kind: 'won', epoch: 8n, votes: 2 });
  });

  it('expires after twice the timeout, and begins again after four times the timeout', () => {
    const candidacy = new StandardClusterCandidacy(() => 0);
    candidacy.step(0, facts);
    candidacy.step(500, facts);
    candidacy.onVotesRequested(toEpoch(8));
    candidacy.onVote(voter('a'), toEpoch(8));
    expect(candidacy.step(2501, facts)).toEqual({ kind: 'wait', untilMs: 4501, why: 'expired' });
    candidacy.onVote(voter('b'), toEpoch(8));
    expect(candidacy.step(2600, facts)).toMatchObject({ why: 'expired' });
    expect(candidacy.step(4501, facts)).toMatchObject({ kind: 'scheduled' });
    expect(candidacy.voters.size).toBe(0);
  });

  it('of a manual failover asks for votes at once', () => {
    const candidacy = new StandardClusterCandidacy(() => 499);
    const manual = { ...facts, isManual: true };
    expect(candidacy.step(7, manual)).toEqual({ kind: 'scheduled', delayMs: 0, rank: 0 });
    expect(candidacy.step(7, manual)).toEqual({ kind: 'ask' });
  });
});

describe('the state of the cluster', () => {
  const rules = { requiresFullCoverage: true, nodeTimeoutMs: 1000 };

  function covered(): { view: ClusterView; others: KnownNode[] } {
    const me = node('a', 1);
    const others = [node('b', 2), node('c', 3)];
    const view = viewOf(me, ...others);
    for (const slot of SlotSet.all()) view.setOwner(slot, [me, ...others][slot % 3]);
    return { view, others };
  }

  it('becomes ok on a master two seconds after its start', () => {
    const { view } = covered();
    const state = new ClusterStateEvaluator(false);
    expect(state.evaluate(view, 1000, rules)).toBe(3000);
    expect(view.isServing).toBe(false);
    expect(state.evaluate(view, 3000, rules)).toBeNull();
    expect(view.isServing).toBe(true);
    expect(view.size).toBe(3);
  });

  it('becomes ok at once on a master that started without a nodes.conf', () => {
    const { view } = covered();
    const state = new ClusterStateEvaluator(true);
    expect(state.evaluate(view, 1000, rules)).toBeNull();
    expect(view.isServing).toBe(true);
  });

  it('becomes ok as soon as all slots have owners in a new cluster', () => {
    const view = viewOf(node('a', 1), node('b', 2));
    const state = new ClusterStateEvaluator(true);
    expect(state.evaluate(view, 1000, { ...rules, requiresFullCoverage: false })).toBeNull();
    expect(view.isServing).toBe(false);
    for (const slot of SlotSet.all()) view.setOwner(slot, [...view.nodes][slot % 2]);
    expect(state.evaluate(view, 1001, rules)).toBeNull();
    expect(view.isServing).toBe(true);
  });

  it.each([
    ['a slot has no owner', (view: ClusterView) => view.setOwner(9 as Slot, null), true, false],
    [
      'a slot has no owner and full coverage is not required',
      (view: ClusterView) => view.setOwner(9 as Slot, null),
      false,
      true,
    ],
  ])('is correct when %s', (_what, change, requiresFullCoverage, isServing) => {
    const { view } = covered();
    const state = new ClusterStateEvaluator(false);
    state.evaluate(view, 0, rules);
    change(view);
    state.evaluate(view, 5000, { ...rules, requiresFullCoverage });
    expect(view.isServing).toBe(isServing);
  });

  it('fails at once in a minority, and is ok again only after a delay', () => {
    const { view, others } = covered();
    const state = new ClusterStateEvaluator(false);
    state.evaluate(view, 0, rules);
    state.evaluate(view, 5000, rules);
    for (const other of others) other.health = 'suspected';
    state.evaluate(view, 6000, rules);
    expect(view.isServing).toBe(false);
    for (const other of others) other.health = 'alive';
    expect(state.evaluate(view, 9000, rules)).toBe(10_000);
    state.evaluate(view, 10_000, rules);
    expect(view.isServing).toBe(true);
  });

  it('needs a majority of all masters with slots, failed ones included', () => {
    expect([1, 2, 3, 4, 5].map(majorityOf)).toEqual([1, 2, 2, 3, 3]);
  });
});

describe('gossip', () => {
  it('describes a tenth of the nodes, at least three, and every suspected node', () => {
    const others = Array.from({ length: 40 }, (_, i) => node(`${i}n`));
    const view = viewOf(node('me'), ...others);
    others[7].health = 'suspected';
    others[8].hasNoAddress = true;
    others[8].isLinked = false;
    let seed = 1;
    const draw = (bound: number): number => (seed = (seed * 48_271) % 0x7fffffff) % bound;
    for (let round = 0; round < 50; round++) {
      const told = chooseGossip(view, draw);
      expect(told).toContain(others[7]);
      expect(told).not.toContain(view.myself);
      expect(told).not.toContain(others[8]);
      expect(told.length).toBeLessThanOrEqual(5);
    }
    const few = viewOf(node('me'), node('b'), node('c'));
    expect(chooseGossip(few, draw).length).toBeLessThanOrEqual(1);
    expect(chooseGossip(viewOf(node('me')), draw)).toEqual([]);
  });
});

describe('replica migration', () => {
  const rules = { isAllowed: true, barrier: 1 };

  /** This node and another one are replicas of `rich`. The only replica of `poor` has failed. */
  function situation(): { view: ClusterView; poor: KnownNode; rich: KnownNode } {
    const me = node('b');
    me.role = 'replica';
    const [rich, poor] = [node('rich', 1), node('poor', 2)];
    const view = viewOf(me, rich, poor);
    give(view, rich, 1);
    give(view, poor, 2);
    view.setMaster(me, rich);
    replicaOf(view, rich, 'c');
    replicaOf(view, poor, 'dead').health = 'failed';
    view.isServing = true;
    return { view, poor, rich };
  }

  it('chooses a master that has had no replica for five seconds', () => {
    const { view, poor } = situation();
    expect(chooseMigration(view, 1000, rules)).toEqual({ target: null, againMs: 6001 });
    expect(chooseMigration(view, 6000, rules).target).toBeNull();
    expect(chooseMigration(view, 6001, rules).target).toBe(poor);
  });

  it.each([
    ['it is disabled', { ...rules, isAllowed: false }, () => undefined],
    ['the old master would keep too few replicas', { ...rules, barrier: 2 }, () => undefined],
    ['the cluster is down', rules, (view: ClusterView) => (view.isServing = false)],
    [
      'another replica has the smaller id',
      rules,
      (view: ClusterView) => replicaOf(view, view.myself.master ?? view.myself, 'a'),
    ],
  ])('does not happen when %s', (_what, these, change) => {
    const { view } = situation();
    change(view);
    chooseMigration(view, 1000, these);
    expect(chooseMigration(view, 60_000, these).target).toBeNull();
  });
});
