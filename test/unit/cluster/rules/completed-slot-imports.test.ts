/** The last steps of a move key by key, in which the slot gets its new owner. */
import { describe, expect, it } from 'vitest';
import type { Slot } from '../../../../src/cluster/view/slots.js';
import { toEpoch } from '../../../../src/failover/epoch.js';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

const KEY = '{b}key';
const SLOT = keySlot(KEY);
/** All nodes hear from each other in this time. */
const GOSSIP_MS = 5000;

function setSlot(cluster: ClusterWorld, at: string, action: string, node: string): void {
  expect(cluster.call(at, 'CLUSTER', 'SETSLOT', SLOT, action, cluster.id(node))).toBe('OK');
}

/** Opens the slot on both nodes and moves its key. */
function moveKey(cluster: ClusterWorld, from: string, to: string): void {
  setSlot(cluster, to, 'IMPORTING', from);
  setSlot(cluster, from, 'MIGRATING', to);
  const { host, port } = cluster.cluster(to).view.myself;
  expect(cluster.call(from, 'MIGRATE', host, port, KEY, 0, 1000)).toBe('OK');
}

/** The key has moved from m1 to m2. Only the owner has not changed yet. */
function moved(): ClusterWorld {
  const cluster = ClusterWorld.of(3, 1, []);
  cluster.call('m1', 'SET', KEY, 'value');
  moveKey(cluster, 'm1', 'm2');
  return cluster;
}

/** m2 has ended the import, and m1 claims the slot with an epoch of which m2 did not know. */
function outbid(): ClusterWorld {
  const cluster = moved();
  const { view } = cluster.cluster('m1');
  cluster.pause('m1');
  view.ledger.observe(toEpoch(100));
  view.myself.configEpoch = view.currentEpoch;
  setSlot(cluster, 'm2', 'NODE', 'm2');
  cluster.resume('m1');
  cluster.advance(GOSSIP_MS);
  return cluster;
}

function expectOwner(cluster: ClusterWorld, owner: string): void {
  cluster.advance(GOSSIP_MS);
  for (const name of cluster.names) {
    const { view } = cluster.cluster(name);
    expect(view.ownerOf(SLOT as Slot)?.id, name).toBe(cluster.id(owner));
    expect(view.importingFrom.size, name).toBe(0);
  }
}

describe('a target that its source has outbid', () => {
  it('keeps the keys, and the source sends clients to it', () => {
    const cluster = outbid();
    expect(cluster.claimants(SLOT)).toEqual(['m1']);
    expect(String(cluster.call('m1', 'GET', KEY))).toContain(`ASK ${SLOT}`);
    expect(cluster.file('m2')).toContain(`[${SLOT}-<-${cluster.id('m1')}]`);
    expect(cluster.call('m2', 'DBSIZE')).toBe(1);
  });

  it.each(['m1', 'm2'])('has the slot with its keys when %s is told so', (told) => {
    const cluster = outbid();
    setSlot(cluster, told, 'NODE', 'm2');
    expectOwner(cluster, 'm2');
    expect(cluster.call('m2', 'GET', KEY)).toBe('value');
  });

  it('ends the import when it is told of another owner', () => {
    const cluster = outbid();
    setSlot(cluster, 'm2', 'NODE', 'm1');
    expectOwner(cluster, 'm1');
  });

  it('follows its successor if the import that it opens again was its last slot', () => {
    const cluster = moved();
    const { network } = cluster.virtualWorld;
    const { myself } = cluster.cluster('m2').view;
    const { view } = cluster.cluster('m1');
    const joinSuccessor = network.partition(['m2'], ['r2-1']);
    network.partition(['m2'], ['m1', 'm3', 'r1-1', 'r3-1']);
    setSlot(cluster, 'm2', 'NODE', 'm2');
    cluster.until(() => view.ownerOf(6000 as Slot)?.id === cluster.id('r2-1'));
    joinSuccessor();
    cluster.until(() => myself.slots.size === 1);
    view.ledger.observe(toEpoch(100));
    view.myself.configEpoch = view.currentEpoch;
    cluster.heal();
    cluster.advance(GOSSIP_MS);
    expect(myself.master?.id).toBe(cluster.id('r2-1'));
  });

  it('takes nothing back from a replica that has replaced it meanwhile', () => {
    const cluster = outbid();
    cluster.pause('m2');
    cluster.until(() => cluster.cluster('m1').view.ownerOf(6000 as Slot)?.id === cluster.id('r2-1'), 30_000);
    setSlot(cluster, 'm1', 'NODE', 'r2-1');
    cluster.advance(GOSSIP_MS);
    cluster.resume('m2');
    cluster.advance(GOSSIP_MS);
    expect(cluster.claimants(6000)).toEqual(['r2-1']);
    expect(cluster.hasLine('m2', 'Taking them again')).toBe(false);
  });
});

describe('a slot that has just been imported', () => {
  it('gets an epoch above that of its source, whose former claim may still be on its way', () => {
    const cluster = moved();
    const { view } = cluster.cluster('m1');
    cluster.pause('m1');
    setSlot(cluster, 'm2', 'NODE', 'm2');
    view.ledger.observe(toEpoch(100));
    view.myself.configEpoch = view.currentEpoch;
    view.setOwner(SLOT as Slot, cluster.seen('m1', 'm2'));
    cluster.resume('m1');
    expectOwner(cluster, 'm2');
    expect(cluster.cluster('m2').view.myself.configEpoch).toBeGreaterThan(100n);
  });

  it.each(['with', 'after'])('takes no slot back that its source imports %s the release', (when) => {
    const cluster = moved();
    const source = cluster.cluster('m1').view;
    const [other] = cluster.cluster('m2').view.myself.slots;
    cluster.call('m2', 'CLUSTER', 'SETSLOT', other!, 'MIGRATING', cluster.id('m1'));
    cluster.pause('m1');
    setSlot(cluster, 'm2', 'NODE', 'm2');
    source.ledger.observe(toEpoch(100));
    source.myself.configEpoch = source.currentEpoch;
    source.setOwner(SLOT as Slot, cluster.seen('m1', 'm2'));
    if (when === 'with') source.setOwner(other!, source.myself);
    cluster.resume('m1');
    cluster.advance(GOSSIP_MS);
    // A target that has the greatest epoch it knows takes no new one.
    source.setOwner(other!, source.myself);
    expectOwner(cluster, 'm2');
    for (const name of cluster.names)
      expect(cluster.cluster(name).view.ownerOf(other!)?.id).toBe(cluster.id('m1'));
  });

  it.each(['key by key', 'whole'])('moves back to its source at once, %s', (manner) => {
    const cluster = moved();
    for (const name of ['m2', 'm1']) setSlot(cluster, name, 'NODE', 'm2');
    if (manner === 'whole') {
      cluster.call('m2', 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', SLOT, SLOT, 'NODE', cluster.id('m1'));
    } else {
      moveKey(cluster, 'm2', 'm1');
      setSlot(cluster, 'm1', 'NODE', 'm1');
    }
    expectOwner(cluster, 'm1');
    expect(cluster.call('m1', 'GET', KEY)).toBe('value');
  });
});

describe('many empty slots that a master imports', () => {
  it('are told to its replica at once, and to the other nodes in few messages', () => {
    const cluster = ClusterWorld.of(3, 1, []);
    const slots = 100;
    const ownerAt = (name: string): unknown => cluster.cluster(name).view.ownerOf((slots - 1) as Slot)?.id;
    const pongsAt = (name: string): number =>
      cluster.cluster(name).actions.messageCounts.received.get('pong') ?? 0;
    const [toReplica, toOther] = [pongsAt('r2-1'), pongsAt('m3')];
    for (let slot = 0; slot < slots; slot++) {
      cluster.call('m2', 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', cluster.id('m1'));
      cluster.call('m2', 'CLUSTER', 'SETSLOT', slot, 'NODE', cluster.id('m2'));
    }
    cluster.advance(55);
    for (const name of cluster.names) expect(ownerAt(name), name).toBe(cluster.id('m2'));
    expect(pongsAt('r2-1') - toReplica).toBeGreaterThanOrEqual(slots);
    expect(pongsAt('m3') - toOther).toBeLessThan(slots / 4);
  });
});
