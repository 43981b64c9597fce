/** Moves of whole slots in durable shards, and the keys that a failover or a restart leaves at the source. */
import { describe, expect, it } from 'vitest';
import { formatTerm } from '../../../../src/failover/durable/term.js';
import { PROTOCOL_VERSION } from '../../../../src/failover/protocol-version.js';
import { memberId } from '../../../support/durable-world.js';
import { ReshardingWorld, SLOT, TAG } from '../../../support/resharding.js';

const DURABLE = ['min-replicas-to-acknowledge 1'];
const KEY = `${TAG}key`;

function withKey(replicas: number, directives: readonly string[] = []): ReshardingWorld {
  const world = ReshardingWorld.withReplicas(replicas, directives);
  expect(world.call('m1', 'SET', KEY, 1000)).toBe('OK');
  world.advance(10);
  return world;
}

function moveUntil(world: ReshardingWorld, condition: () => boolean): void {
  const command = ['CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', SLOT, SLOT, 'NODE', world.id('m2')];
  world.send('m1', command, () => undefined);
  world.until(condition, 1000);
}

function stateAt(world: ReshardingWorld, name: string): string | undefined {
  return world.cluster(name).actions.slotMigrations.list[0]?.state;
}

describe('whole slots of a durable shard', () => {
  it('move to another durable shard, whose successor has them', () => {
    const world = withKey(2, DURABLE);
    moveUntil(world, () => stateAt(world, 'm2') === 'success');
    world.kill('m2');
    const successor = world.successorIn(2);
    expect(world.claimants(SLOT)).toEqual([successor]);
    expect(world.routed('INCR', KEY)).toBe(1001);
  });

  it('are refused by a durable master without replicas', () => {
    const world = withKey(0);
    world.call('m2', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 1);
    moveUntil(world, () => stateAt(world, 'm1') === 'failed');
    expect(world.cluster('m1').actions.slotMigrations.list[0]?.message).toContain('Too few replicas');
  });

  it('are not granted before the group of the source knows of it', () => {
    const world = withKey(2, DURABLE);
    moveUntil(world, () => stateAt(world, 'm2') === 'receiving-snapshot');
    world.cutFromReplicas(1);
    world.advance(3000);
    expect(stateAt(world, 'm2')).toBe('failed');
  });

  it('are not taken before the group of the target knows of it', () => {
    const world = withKey(2, DURABLE);
    moveUntil(world, () => stateAt(world, 'm1') === 'failover-granted');
    world.cutFromReplicas(2);
    world.advance(400);
    expect(stateAt(world, 'm2')).toBe('failed');
    world.heal();
    world.advance(2000);
    expect(world.claimants(SLOT)).toEqual(['m1']);
    expect(world.routed('INCR', KEY)).toBe(1001);
  });

  it('cost a source that does not lead no new epoch when they are not taken, because that could outbid its successor', () => {
    const world = withKey(2, DURABLE);
    moveUntil(world, () => stateAt(world, 'm1') === 'failover-granted');
    const { myself } = world.cluster('m1').view;
    const { configEpoch } = myself;
    for (const name of ['r1-1', 'r1-2']) world.pause(name);
    world.cutFromReplicas(2);
    world.call(
      'm1',
      'REPLCONF',
      'PREPARE',
      formatTerm({ number: 9, owner: memberId(9) }),
      'PROTOCOL',
      PROTOCOL_VERSION,
    );
    world.until(() => stateAt(world, 'm2') === 'failed');
    world.advance(2000);
    expect(myself.configEpoch).toBe(configEpoch);
  });

  it('stay with the target if the successor of the source has not heard that they were taken', () => {
    const world = withKey(2, DURABLE);
    moveUntil(world, () => stateAt(world, 'm2') === 'success');
    world.kill('m1');
    world.virtualWorld.network.partition(['m2', 'r2-1', 'r2-2', 'm3'], ['r1-1', 'r1-2']);
    world.advance(20);
    expect(world.routed('INCR', KEY)).toBe(1001);
    // Without an election nobody tells the successor of the target's claim.
    world.call('r1-1', 'CLUSTER', 'FAILOVER', 'TAKEOVER');
    world.until(() => world.claimants(SLOT).includes('r1-1'), 1000);
    expect(String(world.call('r1-1', 'GET', KEY))).toContain('CLUSTERDOWN');
    world.heal();
    world.advance(3000);
    expect(world.claimants(SLOT)).toEqual(['m2']);
    expect(world.routed('GET', KEY)).toBe('1001');
    expect(world.call('r1-1', 'DBSIZE')).toBe(0);
  });
});

describe('a slot that an operator assigns to another master before its keys have moved', () => {
  function reassigned(directives: readonly string[]): ReshardingWorld {
    const world = withKey(1, directives);
    world.call('m2', 'CLUSTER', 'SETSLOT', SLOT, 'IMPORTING', world.id('m1'));
    world.call('m2', 'CLUSTER', 'SETSLOT', SLOT, 'NODE', world.id('m2'));
    world.advance(1000);
    expect(world.claimants(SLOT)).toEqual(['m2']);
    return world;
  }

  it('keeps its keys as an open import, also after a failover', () => {
    const world = reassigned(['data-loss-guards yes']);
    expect(world.hasLine('m1', 'To move them, use --cluster fix')).toBe(true);
    world.kill('m1');
    const successor = world.successorIn(1);
    world.advance(1000);
    expect(world.call(successor, 'CLUSTER', 'COUNTKEYSINSLOT', SLOT)).toBe(1);
    expect(world.call(successor, 'CLUSTER', 'NODES')).toContain(`[${SLOT}-<-${world.id('m2')}]`);
  });

  it('loses its keys without the guards, as in Redis', () => {
    const world = reassigned(['data-loss-guards no']);
    expect([world.call('m1', 'DBSIZE'), world.call('r1-1', 'DBSIZE')]).toEqual([0, 0]);
  });
});

describe('the keys of a slot that the shard has given away are deleted', () => {
  it.each([false, true])('by a successor that has missed their deletion; after a restart: %s', (restarts) => {
    const world = withKey(1, ['appendonly yes']);
    world.cutFromReplicas(1);
    moveUntil(world, () => stateAt(world, 'm1') === 'success');
    world.advance(150);
    if (restarts) {
      world.kill('r1-1');
      world.restart('r1-1');
      world.advance(100);
    }
    world.kill('m1');
    expect(world.call('r1-1', 'DBSIZE')).toBe(1);
    world.call('r1-1', 'CLUSTER', 'FAILOVER', 'TAKEOVER');
    expect(world.call(world.successorIn(1), 'CLUSTER', 'COUNTKEYSINSLOT', SLOT)).toBe(0);
    expect(world.routed('GET', KEY)).toBe('1000');
  });

  it.each(['whole', 'key by key'])(
    'by a master that restarts with a snapshot from before a move, %s',
    (manner) => {
      const world = withKey(0);
      world.call('m1', 'SAVE');
      if (manner === 'whole') {
        moveUntil(world, () => stateAt(world, 'm1') === 'success');
      } else {
        world.open('m1', 'm2');
        world.finish('m1', 'm2');
      }
      world.advance(200);
      world.kill('m1');
      world.restart('m1');
      world.advance(100);
      expect(world.call('m1', 'CLUSTER', 'COUNTKEYSINSLOT', SLOT)).toBe(0);
      expect(world.cluster('m1').view.importingFrom.size).toBe(0);
    },
  );
});
