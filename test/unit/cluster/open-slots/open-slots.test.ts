/** A slot that moves key by key stays open when either end of the move is replaced. */
import { describe, expect, it } from 'vitest';
import type { Reply } from '../../../../src/client/reply.js';
import { ReshardingWorld, SLOT, TAG } from '../../../support/resharding.js';

const DURABLE = ['min-replicas-to-acknowledge 1'];
const [MOVED, STAYING] = [`${TAG}moved`, `${TAG}staying`];

function withKeys(replicas: number, directives: readonly string[] = []): ReshardingWorld {
  const world = ReshardingWorld.withReplicas(replicas, directives);
  expect(world.call('m1', 'MSET', MOVED, 1000, STAYING, 2000)).toBe('OK');
  return world;
}

function halfMove(world: ReshardingWorld, target = 'm2'): ReshardingWorld {
  world.open('m1', target);
  world.migrate('m1', target, MOVED);
  world.advance(10);
  return world;
}

/** Clients find both keys, before and after the rest of the move. */
function expectMoveGoesOn(world: ReshardingWorld, source: string, target: string): void {
  expect([world.routed('INCR', MOVED), world.routed('INCR', STAYING)]).toEqual([1001, 2001]);
  world.finish(source, target);
  world.advance(100);
  expect(world.claimants(SLOT)).toEqual([target]);
  expect(world.routed('MGET', MOVED, STAYING)).toEqual(['1001', '2001']);
}

describe('an open slot', () => {
  it('survives the death of its source, and then that of its target, in durable shards', () => {
    const world = halfMove(withKeys(2, DURABLE));
    world.kill('m1');
    const source = world.successorIn(1);
    world.kill('m2');
    expectMoveGoesOn(world, source, world.successorIn(2));
  });

  it('survives with a replica that has synchronized between two moves', () => {
    const world = withKeys(1, ['enable-debug-command yes']);
    world.open('m1', 'm2');
    for (const name of ['m1', 'm2']) world.call(name, 'CLUSTER', 'SETSLOT', SLOT, 'STABLE');
    world.advance(100);
    world.kill('r1-1');
    expect(world.call('m1', 'DEBUG', 'CHANGE-REPL-ID')).toBe('OK');
    world.restart('r1-1');
    world.until(() => world.service('r1-1').replication.asReplica?.link.isUp === true);
    expect(world.call('m1', 'INFO', 'stats')).toContain('sync_full:2');
    halfMove(world).advance(3000);
    world.kill('m1');
    expectMoveGoesOn(world, world.successorIn(1), 'm2');
  });

  it('survives manual failovers of both ends at once, and the way back', () => {
    const world = halfMove(withKeys(1));
    for (const names of [
      ['r1-1', 'r2-1'],
      ['m1', 'm2'],
    ]) {
      for (const name of names) world.call(name, 'CLUSTER', 'FAILOVER', 'TAKEOVER');
      world.advance(1500);
      world.untilReady();
      expect(world.routed('GET', MOVED)).toBe('1000');
    }
    expectMoveGoesOn(world, 'm1', 'm2');
  });

  it.each([1, 2])(
    'is completed while the master of shard %i is dead, which then returns to its shard',
    (shard) => {
      const world = halfMove(withKeys(1, ['cluster-allow-replica-migration no']));
      world.kill(`m${shard}`);
      const successor = world.successorIn(shard);
      const [source, target] = shard === 1 ? [successor, 'm2'] : ['m1', successor];
      expectMoveGoesOn(world, source, target);
      // The former master hears its successor first, and the new owner of the slot last.
      world.virtualWorld.network.partition(
        `m${shard}`,
        world.names.filter((name) => name !== successor),
      );
      world.restart(`m${shard}`);
      world.advance(100);
      world.heal();
      world.untilReady();
      expect(world.cluster(`m${shard}`).view.myself.master?.id).toBe(world.id(successor));
    },
  );

  it('is opened at the successor of its target that has missed the record', () => {
    const world = withKeys(1);
    world.cutFromReplicas(2);
    world.open('m1', 'm2');
    world.kill('m2');
    const target = world.successorIn(2);
    expect(world.routed('SET', `${TAG}new`, '1')).toBe('OK');
    expectMoveGoesOn(world, 'm1', target);
  });

  it('is opened at its target again by a successor of the source that has missed its end', () => {
    const world = withKeys(1);
    world.open('m1', 'm2');
    world.advance(100);
    world.cutFromReplicas(1);
    for (const name of ['m1', 'm2']) world.call(name, 'CLUSTER', 'SETSLOT', SLOT, 'STABLE');
    world.kill('m1');
    const source = world.successorIn(1);
    expect(world.routed('SET', `${TAG}new`, '1')).toBe('OK');
    expectMoveGoesOn(world, source, 'm2');
  });

  it('is opened at a target that has refused for a long time, and the source warns once', () => {
    const world = withKeys(1);
    world.setSlot('m1', 'MIGRATING', 'm2');
    expect(world.call('m2', 'ACL', 'SETUSER', 'default', '-cluster|setslot')).toBe('OK');
    world.advance(100);
    world.kill('m1');
    const source = world.successorIn(1);
    world.advance(20_000);
    expect(world.processOf(source).output.filter((line) => line.includes('NOPERM'))).toHaveLength(1);
    expect(world.call('m2', 'ACL', 'SETUSER', 'default', '+@all')).toBe('OK');
    world.advance(5500);
    expect(world.routed('SET', `${TAG}new`, '1')).toBe('OK');
  });

  it('cannot change while a replica takes over', () => {
    const world = halfMove(withKeys(1));
    world.pause('m2');
    world.pause('m3');
    world.call('r1-1', 'CLUSTER', 'FAILOVER');
    world.advance(20);
    expect(String(world.call('m1', 'CLUSTER', 'SETSLOT', SLOT, 'STABLE'))).toContain('TRYAGAIN');
  });

  it.each(['disabled', 'swapdb'])('reaches a replica in a snapshot, with repl-diskless-load %s', (load) => {
    const world = withKeys(1, [`repl-diskless-load ${load}`]);
    world.kill('r1-1');
    halfMove(world);
    world.restart('r1-1');
    // The records that follow the snapshot in the stream must not be needed.
    world.until(() => world.cluster('r1-1').lineage.isSynchronized);
    world.kill('m1');
    expectMoveGoesOn(world, world.successorIn(1), 'm2');
  });

  it.each([['save 100 1'], ['appendonly yes']])('is known to a replica that restarts with %s', (line) => {
    const world = halfMove(withKeys(1, [line]));
    world.call('r1-1', 'SAVE');
    world.kill('r1-1');
    world.kill('m1');
    world.restart('r1-1');
    world.advance(2000);
    world.call('r1-1', 'CLUSTER', 'FAILOVER', 'TAKEOVER');
    expectMoveGoesOn(world, world.successorIn(1), 'm2');
  });

  it.each([
    ['m1', 1],
    ['m2', 0],
  ])('stays open at %s, which restarts before it has written nodes.conf', (name, earlierWrites) => {
    const world = ReshardingWorld.withReplicas(0, ['appendonly yes']);
    world.open('m1', 'm2');
    if (earlierWrites > 0) expect(world.routed('INCR', MOVED)).toBe(1);
    expect(world.file(name)).not.toContain(`[${SLOT}-`);
    world.kill(name);
    world.restart(name);
    world.untilReady();
    expect(world.routed('INCR', MOVED)).toBe(earlierWrites + 1);
  });

  it('is on the disk of a durable source before the reply, also without keys', () => {
    const world = ReshardingWorld.withReplicas(1, DURABLE);
    world.open('m1', 'm2');
    expect(world.file('m1')).toContain(`[${SLOT}->-`);
  });

  it('makes a replica of the source send its readers to the target', () => {
    const world = halfMove(withKeys(1));
    const read = (key: string): Reply => world.pipeline(world.address('r1-1'), ['READONLY'], ['GET', key]);
    expect(read(STAYING)).toBe('2000');
    expect(String(read(MOVED))).toContain(`ASK ${SLOT} ${world.address('m2')}`);
    expect(String(world.call('r1-1', 'GET', MOVED))).toContain(`MOVED ${SLOT} ${world.address('m1')}`);
  });

  it('survives the death of a new master that has no slot yet, which returns as a replica', () => {
    const world = withKeys(1);
    for (const name of ['m4', 'r4-1']) world.start(name, ['cluster-node-timeout 500']);
    for (const name of ['m4', 'r4-1']) world.meet('m3', name);
    world.untilReady();
    world.replicate('r4-1', 'm4');
    world.untilReady();
    halfMove(world, 'm4').kill('m4');
    const target = world.successorIn(4);
    world.restart('m4');
    world.untilReady();
    expect(world.cluster('m4').view.myself.master?.id).toBe(world.id(target));
    expectMoveGoesOn(world, 'm1', target);
  });
});

describe('a key that is on both ends after a failover of the source', () => {
  function onBothEnds(): { world: ReshardingWorld; source: string } {
    const world = withKeys(2, DURABLE);
    world.open('m1', 'm2');
    world.cutFromReplicas(1);
    world.send('m1', world.migrateArguments('m2', [MOVED, STAYING]), () => undefined);
    world.until(() => world.service('m1').server.keyspace.size === 0, 100);
    world.kill('m1');
    return { world, source: world.successorIn(1) };
  }

  it('keeps its later changes, and stays deleted, also over a further failover', () => {
    const { world, source } = onBothEnds();
    expect([world.routed('DEL', MOVED), world.routed('INCR', STAYING)]).toEqual([1, 2001]);
    world.heal();
    world.restart('m1');
    world.untilReady();
    world.advance(500);
    world.call('m1', 'CLUSTER', 'FAILOVER');
    world.advance(1000);
    expect(world.cluster(source).view.myself.isMaster).toBe(false);
    expect(world.routed('GET', MOVED)).toBeNull();
    world.finish('m1', 'm2');
    expect(world.routed('MGET', MOVED, STAYING)).toEqual([null, '2001']);
  });

  it('is not taken from the replaced master any more', () => {
    const { world } = onBothEnds();
    const name = `migrate-from-${world.seen('m2', 'm1').id}`;
    const payload = String(world.routed('DUMP', MOVED));
    const restore = ['RESTORE-ASKING', MOVED, '0', payload, 'REPLACE'];
    const reply = world.pipeline(world.address('m2'), ['CLIENT', 'SETNAME', name], restore);
    expect(String(reply)).toContain('not the master of its shard');
  });
});

describe('a durable target that is cut from its replicas', () => {
  it('lets the source delete no key, and does not take the slot', () => {
    const world = halfMove(withKeys(2, [...DURABLE, 'min-replicas-acknowledge-timeout 150']));
    world.cutFromReplicas(2);
    expect(String(world.call('m1', ...world.migrateArguments('m2', [STAYING])))).toContain('UNCONFIRMED');
    expect(world.call('m1', 'GET', STAYING)).toBe('2000');
    expect(String(world.call('m2', 'CLUSTER', 'SETSLOT', SLOT, 'NODE', world.id('m2')))).toContain(
      'NOREPLICAS',
    );
    expect(world.claimants(SLOT)).toEqual(['m1']);
    world.heal();
    world.advance(1000);
    expectMoveGoesOn(world, 'm1', 'm2');
  });
});
