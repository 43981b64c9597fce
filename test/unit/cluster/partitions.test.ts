/** Partitions and conflicting claims to slots: which master serves, and which claim wins. */
import { describe, expect, it } from 'vitest';
import type { MessageHeader } from '../../../src/cluster/bus/message.js';
import type { OperatorActions } from '../../../src/cluster/operator-actions.js';
import type { Slot } from '../../../src/cluster/view/slots.js';
import { toEpoch } from '../../../src/failover/epoch.js';
import { ClusterWorld } from '../../support/cluster-world.js';

const TIMEOUT_MS = 1000;

describe('a master cut off from the majority', () => {
  it('stops serving after the timeout, is replaced, and follows its successor after the partition', () => {
    const cluster = ClusterWorld.of(3, 1);
    const cutMs = cluster.nowMs;
    cluster.isolate('m1');
    const stoppedMs = cluster.until(() => !cluster.cluster('m1').view.isServing);
    expect(stoppedMs).toBeLessThanOrEqual(1.5 * TIMEOUT_MS + 50);
    cluster.until(() => cluster.claimants(0).includes('r1-1'));
    expect(cluster.nowMs - cutMs).toBeGreaterThan(stoppedMs);
    cluster.advance(5000);
    cluster.heal();
    cluster.untilReady();
    expect(cluster.claimants(0)).toEqual(['r1-1']);
    expect(cluster.seen('m2', 'm1').master?.id).toBe(cluster.id('r1-1'));
  });

  it('waits before it serves again if no replica has replaced it', () => {
    const cluster = ClusterWorld.of(3, 0);
    cluster.isolate('m1');
    cluster.until(() => !cluster.cluster('m1').view.isServing);
    cluster.advance(3000);
    cluster.heal();
    cluster.until(
      () => cluster.seen('m1', 'm2').health === 'alive' && cluster.seen('m1', 'm3').health === 'alive',
    );
    const waitedMs = cluster.until(() => cluster.cluster('m1').view.isServing);
    expect(waitedMs).toBeGreaterThanOrEqual(TIMEOUT_MS - 50);
  });

  it('is no longer marked as failed when no replica has taken its slots for twice the timeout', () => {
    const cluster = ClusterWorld.of(3, 0);
    cluster.isolate('m1');
    cluster.until(() => cluster.seen('m2', 'm1').health === 'failed');
    cluster.until(() => !cluster.cluster('m2').view.isServing, 1);
    cluster.advance(3000);
    cluster.heal();
    cluster.untilReady();
    expect(cluster.claimants(0)).toEqual(['m1']);
  });
});

describe('a minority', () => {
  it('cannot elect a replica', () => {
    const cluster = ClusterWorld.of(3, 1);
    cluster.isolate('m3', 'r1-1');
    cluster.advance(20_000);
    expect(cluster.claimants(0)).toEqual(['m1']);
    expect(cluster.eventsOf('elected').filter(({ by }) => by === 'r1-1')).toEqual([]);
    expect(cluster.claimants(16_383)).toContain('r3-1');
    cluster.heal();
    cluster.untilReady();
  });
});

describe('how many masters a cluster needs', () => {
  it('a cluster of two masters cannot replace one that dies', () => {
    const cluster = ClusterWorld.of(2, 1);
    cluster.kill('m1');
    cluster.advance(30_000);
    expect(cluster.winners().size).toBe(0);
    expect(cluster.claimants(0)).toEqual([]);
    expect(cluster.cluster('m2').view.isServing).toBe(false);
  });

  it('a cluster of three masters can replace one that dies', () => {
    const cluster = ClusterWorld.of(3, 1);
    cluster.kill('m1');
    cluster.until(() => cluster.claimants(0).includes('r1-1'), 5000);
  });
});

describe('conflicting claims', () => {
  it('of two masters with the same epoch, the one with the smaller id takes a new epoch', () => {
    const cluster = new ClusterWorld();
    cluster.start('a');
    cluster.start('b');
    cluster.meet('a', 'b');
    const epochOf = (name: string): bigint => cluster.cluster(name).view.myself.configEpoch;
    cluster.until(() => epochOf('a') !== epochOf('b'));
    const [smaller, greater] = cluster.id('a') < cluster.id('b') ? ['a', 'b'] : ['b', 'a'];
    cluster.advance(3000);
    expect(epochOf(smaller)).toBeGreaterThan(epochOf(greater));
  });

  it('a master that missed the migration of a slot learns its owner from an UPDATE', () => {
    const cluster = ClusterWorld.of(3, 0);
    const slot = 0 as Slot;
    cluster.isolate('m1');
    const taker = cluster.cluster('m2');
    taker.actions.assignSlots([slot], taker.view.myself);
    taker.actions.bumpEpoch();
    cluster.until(() => cluster.seen('m3', 'm2').slots.has(slot), 5000);
    // m1 can reach only m3, so that m3 must send the UPDATE about m2.
    cluster.heal();
    cluster.virtualWorld.network.partition('m1', 'm2');
    cluster.until(() => !cluster.cluster('m1').view.myself.slots.has(slot), 10_000);
    expect(cluster.cluster('m1').view.ownerOf(slot)?.id).toBe(cluster.id('m2'));
    expect(cluster.cluster('m3').actions.messageCounts.sent.get('update')).toBeGreaterThan(0);
  });

  it('a master that loses its last slot becomes a replica of the new owner', () => {
    const cluster = ClusterWorld.of(3, 0);
    const taker = cluster.cluster('m2');
    taker.actions.assignSlots([...cluster.cluster('m1').view.myself.slots], taker.view.myself);
    taker.actions.bumpEpoch();
    cluster.until(() => cluster.cluster('m1').view.myself.master?.id === cluster.id('m2'), 5000);
  });
});

it('a replica that reaches its master keeps the mark of its failure while the voters report it', () => {
  const cluster = ClusterWorld.of(3, 1, ['cluster-node-timeout 500', 'cluster-replica-no-failover yes']);
  const master = cluster.seen('r1-1', 'm1');
  cluster.virtualWorld.network.partition(['m1'], ['m2', 'm3']);
  cluster.until(() => master.health === 'failed');
  cluster.advance(3000);
  expect([master.health, cluster.hasLine('r1-1', 'is reachable again')]).toEqual(['failed', false]);
});

it('a former master that tells the epoch of its successor gets no stronger claim to its own slots', () => {
  const cluster = ClusterWorld.of(3, 0);
  const former = cluster.seen('m2', 'm1');
  const { configEpoch } = former;
  const header = { masterId: cluster.id('m3'), configEpoch: toEpoch(100), currentEpoch: toEpoch(100) };
  (cluster.cluster('m2').actions as OperatorActions)['dependencies'].ownership.handleEpochs(
    former,
    header as MessageHeader,
  );
  expect(former.configEpoch).toBe(configEpoch);
});
