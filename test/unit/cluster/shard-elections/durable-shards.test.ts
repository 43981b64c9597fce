/** Durable shards with `cluster-shard-elections`, on bare nodes. */
import { describe, expect, it, vi } from 'vitest';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { ReplyError } from '../../../../src/client/reply.js';
import type { Slot } from '../../../../src/cluster/view/slots.js';
import { ClusterWorld } from '../../../support/cluster-world.js';
import { SERVED } from '../../../support/proxied-cluster.js';

const DIRECTIVES = [...SERVED, 'cluster-shard-elections yes', 'appendonly yes'];
/** Keys of the first shard, in two slots. */
const [KEY, OTHER_KEY] = ['{b}', '{f}'];
const SLOT = keySlot(KEY) as Slot;

function shard(number: number): string[] {
  return [`m${number}`, `r${number}-1`, `r${number}-2`];
}

class Shards {
  readonly world: ClusterWorld;

  constructor(count: number) {
    this.world = ClusterWorld.of(count, 2, DIRECTIVES, { latency: 1 });
    this.world.advance(2000);
    expect(this.electing).toEqual(this.world.names);
    expect(this.world.call('m1', 'INCR', KEY)).toBe(1);
  }

  get electing(): string[] {
    return this.world.names.filter((name) => this.world.cluster(name).view.usesShardElections);
  }

  /** Waits until the shard acknowledges writes. */
  leader(number: number): string {
    const { world } = this;
    const find = (): string | undefined =>
      shard(number).find(
        (name) =>
          world.names.includes(name) &&
          world.cluster(name).view.isServing &&
          world.service(name).replication.quorumWait.hasReached(1),
      );
    world.until(() => find() !== undefined, 5000);
    return find()!;
  }

  /** An error is shown by its code. */
  increment(number: number, key = KEY): unknown {
    const reply = this.world.call(this.leader(number), 'INCR', key);
    return reply instanceof ReplyError ? reply.code : reply;
  }

  /** Returns at the moment at which the target takes the slot, before the source knows. */
  move(source: string, target: string): void {
    const { world } = this;
    expect(
      world.call(source, 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', SLOT, SLOT, 'NODE', world.id(target)),
    ).toBe('OK');
    world.until(() => world.claimants(SLOT).includes(target), 5000);
  }

  expectOwner(number: number): void {
    const { world } = this;
    world.advance(4000);
    const owners = world.names.map((name) => world.cluster(name).view.ownerOf(SLOT)?.id);
    expect(new Set(owners)).toEqual(new Set([world.id(this.leader(number))]));
    expect(this.increment(number)).toBe(2);
  }
}

describe('a shard with a majority', () => {
  it.each([1, 2, 4])('replaces its master when all %i masters fail together', (count) => {
    const shards = new Shards(count);
    const { world } = shards;
    const masters = world.names.filter((name) => name.startsWith('m'));
    for (const name of masters) world.kill(name);
    shards.expectOwner(1);
    for (const name of masters) world.restart(name);
    world.untilReady(10_000);
    expect(world.eventsOf('vote-cast')).toEqual([]);
    expect(world.eventsOf('promoted')).toHaveLength(count);
  });

  it.each(shard(1))('serves after a cold start without %s and without the other shards', (absent) => {
    const shards = new Shards(3);
    const { world } = shards;
    // The record must also survive in the base of a log.
    for (const name of shard(1)) world.call(name, 'BGREWRITEAOF');
    world.advance(1000);
    for (const name of world.names) world.kill(name);
    for (const name of shard(1)) if (name !== absent) world.restart(name);
    shards.expectOwner(1);
  });

  it.each([
    ['r1-1', ['CLUSTER', 'FAILOVER']],
    ['r1-1', ['CLUSTER', 'FAILOVER', 'FORCE']],
  ])('switches over without any other node when %s gets %j', (receiver, command) => {
    const shards = new Shards(2);
    const { world } = shards;
    for (const name of [...shard(2), 'r1-2']) world.kill(name);
    world.advance(3000);
    expect(world.call(receiver, ...command)).toBe('OK');
    world.advance(700);
    expect(world.call('r1-1', 'INCR', KEY)).toBe(2);
  });

  it('never elects a replica with cluster-replica-no-failover', () => {
    for (const [barred, other] of [
      ['r1-1', 'r1-2'],
      ['r1-2', 'r1-1'],
    ]) {
      const shards = new Shards(1);
      shards.world.call(barred, 'CONFIG', 'SET', 'cluster-replica-no-failover', 'yes');
      shards.world.kill('m1');
      expect(shards.leader(1)).toBe(other);
    }
  });
});

describe('a granted slot', () => {
  it('waits for its target, while the other slots are served', () => {
    const shards = new Shards(2);
    const { world } = shards;
    shards.move('m1', 'm2');
    for (const name of ['m1', ...shard(2)]) world.kill(name);
    world.advance(5000);
    expect([shards.increment(1), shards.increment(1, OTHER_KEY)]).toEqual(['CLUSTERDOWN', 1]);
    for (const name of ['r2-1', 'r2-2']) world.restart(name);
    shards.expectOwner(2);
    expect(world.call(shards.leader(1), 'CLUSTER', 'COUNTKEYSINSLOT', SLOT)).toBe(0);
  });

  it('is not taken back after it has moved on', () => {
    const shards = new Shards(3);
    const { world } = shards;
    shards.move('m1', 'm2');
    for (const name of shard(1)) world.kill(name);
    world.advance(500);
    shards.move('m2', 'm3');
    world.advance(500);
    for (const name of shard(1)) world.restart(name);
    shards.expectOwner(3);
  });

  it('is not taken back after the node of its target was forgotten', () => {
    const shards = new Shards(2);
    const { world } = shards;
    const targetId = world.id('m2');
    shards.move('m1', 'm2');
    world.kill('m2');
    for (const name of ['r1-1', 'r1-2']) world.call(name, 'CLUSTER', 'FORGET', targetId);
    world.kill('m1');
    shards.expectOwner(2);
  });

  it.each([0, 50])('keeps its key when all machines lose power %i ms after it was taken', (delayMs) => {
    const shards = new Shards(2);
    const { world } = shards;
    const { names } = world;
    shards.move('m1', 'm2');
    world.advance(delayMs);
    for (const name of names) world.losePower(name);
    for (const name of names) world.restart(name);
    shards.expectOwner(2);
  });
});

it('the successors know of an empty slot that SETSLOT has moved, without the bus', () => {
  const shards = new Shards(2);
  const { world } = shards;
  for (const name of world.names) world.call(name, 'DEBUG', 'DROP-CLUSTER-PACKET-FILTER', 1);
  for (const name of ['m1', 'm2'])
    expect(world.call(name, 'CLUSTER', 'SETSLOT', 0, 'NODE', world.id('m2'))).toBe('OK');
  for (const name of ['m1', 'm2']) world.kill(name);
  const [, target] = [shards.leader(1), shards.leader(2)];
  expect(world.claimants(0)).toEqual([target]);
});

it('a master concedes a slot that an operator assigns to another shard, and keeps its keys', () => {
  const { world } = new Shards(2);
  world.call('m2', 'CLUSTER', 'BUMPEPOCH');
  world.call('m2', 'CLUSTER', 'SETSLOT', SLOT, 'NODE', world.id('m2'));
  world.advance(20_000);
  expect(world.claimants(SLOT)).toEqual(['m2']);
  expect(world.call('m1', 'CLUSTER', 'GETKEYSINSLOT', SLOT, 1)).toEqual([KEY]);
  expect(world.cluster('m1').view.importingFrom.has(SLOT)).toBe(true);
});

it.each([
  [['GETKEYSINSLOT', SLOT, 10], 'later{b},{b}'],
  [['COUNTKEYSINSLOT', SLOT], '2'],
])('a replaced master gives no outdated reply to CLUSTER %j', (args, expected) => {
  const shards = new Shards(2);
  const { world } = shards;
  world.kill('m1');
  const leader = shards.leader(1);
  expect(world.call(leader, 'SET', 'later{b}', 1)).toBe('OK');
  world.call(leader, 'CONFIG', 'SET', 'requirepass', 'unknown to m1');
  world.restart('m1');
  world.until(() => !world.cluster('m1').view.myself.isMaster);
  world.advance(1000);
  expect(String(world.call('m1', 'CLUSTER', ...args))).toContain('LOADING');
  world.call('m1', 'CONFIG', 'SET', 'masterauth', 'unknown to m1');
  world.advance(5000);
  expect(String(world.call('m1', 'CLUSTER', ...args))).toBe(expected);
});

it('the shards need votes while the cluster has a node without the setting', () => {
  const shards = new Shards(3);
  const { world } = shards;
  world.start('plain');
  for (const name of ['m1', 'm2', 'm3']) world.meet(name, 'plain');
  world.until(() => shards.electing.length === 0, 5000);
  world.kill('m1');
  shards.expectOwner(1);
  expect(world.eventsOf('vote-cast')).toHaveLength(2);
  const id = world.id('plain');
  world.kill('plain');
  for (const name of world.names) world.call(name, 'CLUSTER', 'FORGET', id);
  world.advance(1000);
  expect(shards.electing).toEqual(world.names);
});

it('the PINGs of an idle node do not grow with the number of shards', () => {
  const [few, many] = [2, 4].map((count) => {
    const { world } = new Shards(count);
    const pings = (): number => world.cluster('m1').actions.messageCounts.sent.get('ping')!;
    const before = pings();
    world.advance(10_000);
    return pings() - before;
  });
  expect(many).toBeLessThan(1.2 * few);
});

it('a server rarely tries a dead server of another shard, and links to it as soon as it is back', () => {
  const { world } = new Shards(2);
  const { bus, view } = world.cluster('m1');
  const node = view.find(world.cluster('r2-1').view.myself.id)!;
  const connect = vi.spyOn(bus, 'connect');
  world.kill('r2-1');
  world.advance(4500);
  expect(connect.mock.calls.length).toBeLessThan(5);
  world.restart('r2-1');
  world.until(() => bus.isConnectedTo(node), 500);
});

describe('a shard of two', () => {
  it('recovers if its former master returns empty before the successor has committed an epoch', () => {
    const world = ClusterWorld.of(3, 1, DIRECTIVES, { latency: 1 });
    world.advance(2000);
    expect(world.call('m1', 'INCR', KEY)).toBe(1);
    world.cluster('r1-1').actions.failOver('coordinated');
    world.until(() => world.cluster('r1-1').view.myself.isMaster, 5000);
    world.member('m1').replaceMachine();
    world.restart('m1');
    world.until(() => world.service('m1').replication.asReplica?.link.isUp === true, 10_000);
    world.untilReady(10_000);
    expect(world.call('r1-1', 'INCR', KEY)).toBe(2);
  });
});

describe('a shard whose durable mode is being switched off', () => {
  const switchOff = (world: ClusterWorld, name: string): void =>
    expect(world.call(name, 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 0)).toBe('OK');
  const mastersOf = (world: ClusterWorld): string[] =>
    world.claimants(SLOT).filter((name) => world.names.includes(name));

  it.each([
    [['r1-1', 'r1-2'], 0],
    [['r1-1', 'r1-2'], 3000],
    [['r1-1'], 0],
    [['r1-1'], 3000],
    [['m1', 'r1-1'], 0],
  ])("fails over by Redis's rules if that has reached %j, %i ms before the master dies", (names, delayMs) => {
    const { world } = new Shards(3);
    for (const name of names) switchOff(world, name);
    world.advance(delayMs);
    world.kill('m1');
    world.until(() => mastersOf(world).length > 0, 20_000);
    const [successor] = mastersOf(world);
    // A durable successor would wait for a durable replica.
    switchOff(world, successor);
    world.advance(1000);
    expect(world.call(successor, 'INCR', KEY)).toBe(2);
    world.restart('m1');
    world.advance(5000);
    expect(mastersOf(world)).toEqual([successor]);
    for (const name of shard(1)) switchOff(world, name);
    world.untilReady(20_000);
    expect(world.call(successor, 'INCR', KEY)).toBe(3);
  });

  it('elects by itself again when the mode is switched on again', () => {
    const shards = new Shards(3);
    const { world } = shards;
    switchOff(world, 'r1-1');
    world.advance(3000);
    expect(shards.electing.filter((name) => shard(1).includes(name))).toEqual([]);
    world.call('r1-1', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 1);
    world.advance(5000);
    expect(shards.electing).toEqual(world.names);
  });

  it('keeps a further replica without durable mode from replacing three durable nodes', () => {
    const world = ClusterWorld.of(3, 3, DIRECTIVES, { latency: 1 });
    world.advance(2000);
    switchOff(world, 'r1-3');
    world.advance(5000);
    for (const name of ['m1', 'r1-1']) world.kill(name);
    world.advance(10_000);
    expect(mastersOf(world)).toEqual([]);
    expect(world.call('r1-3', 'CLUSTER', 'INFO')).toContain('elect without me');
  });
});
