/** The copies that a MIGRATE without a reply leaves at the target never come back. */
import { describe, expect, it } from 'vitest';
import { PORT } from '../../../support/cluster-world.js';
import { ReshardingWorld, SLOT, TAG } from '../../../support/resharding.js';

const [MOVED, DELETED, CHANGED] = [`${TAG}moved`, `${TAG}deleted`, `${TAG}changed`];

function timedOut(): ReshardingWorld {
  const world = ReshardingWorld.withReplicas(1, ['appendonly yes']);
  world.call('m1', 'MSET', MOVED, 1, DELETED, 1, CHANGED, 1);
  world.open('m1', 'm2');
  world.migrate('m1', 'm2', MOVED);
  world.pause('m2');
  let reply = '';
  const migrate = ['MIGRATE', world.address('m2'), PORT, '', 0, 100, 'KEYS', DELETED, CHANGED];
  world.send('m1', migrate, (answer) => (reply = String(answer)));
  world.advance(10);
  world.until(() => reply.includes('IOERR'));
  world.resume('m2');
  world.advance(10);
  expect(world.call('m2', 'DBSIZE')).toBe(3);
  return world;
}

function close(world: ReshardingWorld, ...names: string[]): void {
  for (const name of names) expect(world.call(name, 'CLUSTER', 'SETSLOT', SLOT, 'STABLE')).toBe('OK');
}

function change(world: ReshardingWorld): void {
  expect([world.call('m1', 'DEL', DELETED), world.call('m1', 'INCR', CHANGED)]).toEqual([1, 2]);
}

function expectLastValues(world: ReshardingWorld): void {
  expect([MOVED, DELETED, CHANGED].map((key) => world.routed('GET', key))).toEqual(['1', null, '2']);
}

describe('the copies of a MIGRATE that has timed out', () => {
  it.each(['open', 'closed'])('are removed while the slot is %s', (state) => {
    const world = timedOut();
    if (state === 'closed') close(world, 'm1', 'm2');
    change(world);
    world.advance(1000);
    for (const name of ['m2', 'r2-1']) expect(world.call(name, 'KEYS', '*')).toEqual([MOVED]);
    world.open('m1', 'm2');
    expect(world.call('m1', 'CLUSTER', 'GETKEYSINSLOT', SLOT, 9)).toEqual([CHANGED]);
    world.finish('m1', 'm2');
    expectLastValues(world);
  });

  it('do not count when the slot is opened again at once', () => {
    const world = timedOut();
    close(world, 'm1', 'm2');
    change(world);
    world.open('m1', 'm2');
    expectLastValues(world);
    world.finish('m1', 'm2');
    world.advance(1000);
    expectLastValues(world);
  });

  it('are dropped when a repair sends them back', () => {
    const world = timedOut();
    close(world, 'm1');
    change(world);
    expect(world.call('m2', ...world.migrateArguments('m1', [MOVED, DELETED, CHANGED]))).toBe('OK');
    expectLastValues(world);
  });

  it('are told from a moved key whose name is used again at the source', () => {
    const world = timedOut();
    close(world, 'm1', 'm2');
    world.call('m1', 'SET', MOVED, 'other');
    world.advance(1000);
    expect(world.call('m2', 'KEYS', '*')).toEqual([MOVED]);
  });

  it.each(['failover', 'restart'])('are removed after a refusal and a %s of the source', (fault) => {
    const world = timedOut();
    world.call('m2', 'ACL', 'SETUSER', 'default', '-restore-asking');
    close(world, 'm1', 'm2');
    change(world);
    world.advance(1500);
    world.kill('m1');
    if (fault === 'restart') world.restart('m1');
    world.call('m2', 'ACL', 'SETUSER', 'default', '+@all');
    world.advance(3000);
    expect(world.call('m2', 'KEYS', '*')).toEqual([MOVED]);
  });

  it('are not removed over a connection that is older than a moved key, nor by another node than the owner', () => {
    const world = timedOut();
    const restore = (time: string): string[] => ['RESTORE-ASKING', MOVED, time, '', 'REPLACE', 'ABSTTL'];
    const from = (name: string, ...commands: string[][]): string =>
      String(
        world.pipeline(
          world.address('m2'),
          ['CLIENT', 'SETNAME', `migrate-from-${world.id(name)}`],
          ...commands,
        ),
      );
    expect(from('m1', restore('0'), restore('2'))).toContain('moved meanwhile');
    expect(from('m3', restore('2'))).toContain('moved meanwhile');
  });
});
