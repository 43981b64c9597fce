/** A move of whole slots to a master that is short of memory. */
import { expect, test } from 'vitest';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { ClusterWorld } from '../../../support/cluster-world.js';
import { PASSIVE_MEMBER } from '../../../support/passive-member.js';

const SLOT = keySlot('{b}');
const KEYS = 200;
const VALUE_BYTES = 10_000;

/** m1 and m2 have equally many data. @param room the free memory of m2 as a multiple of those */
function filled(policy: string, room: number, isServed = true): ClusterWorld {
  const cluster = ClusterWorld.of(3, 1, [`maxmemory-policy ${policy}`, 'repl-backlog-size 16kb']);
  const fill = `for i = 1, ${KEYS} do redis.call('SET', KEYS[1] .. i, string.rep('x', ${VALUE_BYTES}), 'EX', 9999) end`;
  cluster.call('m1', 'EVAL', fill, 1, '{b}');
  cluster.call('m2', 'EVAL', fill, 1, '{c}');
  cluster.advance(500);
  cluster.call(
    'm2',
    'CONFIG',
    'SET',
    'maxmemory',
    cluster.service('m2').server.memory.read() + room * KEYS * VALUE_BYTES,
  );
  if (isServed) cluster.service('m2').server.portTable.install('administration', PASSIVE_MEMBER);
  return cluster;
}

function migrate(cluster: ClusterWorld): { readonly state: string; readonly message: string } {
  cluster.call('m1', 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', SLOT, SLOT, 'NODE', cluster.id('m2'));
  return cluster.cluster('m1').actions.slotMigrations.list[0];
}

const sizesOf = (cluster: ClusterWorld): unknown[] =>
  ['m1', 'm2', 'r2-1'].map((name) => cluster.call(name, 'DBSIZE'));

test('a manually configured cache evicts keys to complete it', () => {
  const cluster = filled('allkeys-lru', 0.5, false);
  const move = migrate(cluster);
  cluster.advance(1000);
  expect(move.state).toBe('success');
  expect(cluster.call('m2', 'DBSIZE')).toBeLessThan(2 * KEYS);
});

test.each(['volatile-lru', 'allkeys-random', 'noeviction'])(
  'under vedette serve with %s it is undone, and costs the target neither a key nor a write',
  (policy) => {
    const cluster = filled(policy, 0.5);
    const move = migrate(cluster);
    for (let count = 0; count < 50; count++)
      expect(cluster.call('m2', 'SETRANGE', '{c}1', 0, 'y')).toBe(VALUE_BYTES);
    cluster.advance(1000);
    expect(move).toMatchObject({ state: 'failed', message: expect.stringMatching(/OOM.* \d+ bytes.* \d+$/) });
    expect(sizesOf(cluster)).toEqual([KEYS, KEYS, KEYS]);

    cluster.call('m2', 'CONFIG', 'SET', 'maxmemory', '100mb');
    migrate(cluster);
    cluster.advance(1000);
    expect(sizesOf(cluster)).toEqual([0, 2 * KEYS, 2 * KEYS]);
  },
);

test("it yields its memory to the target's clients, and eviction works again afterwards", () => {
  const cluster = filled('allkeys-lru', 1.5);
  cluster.call('m1', 'CLIENT', 'PAUSE', 500, 'WRITE');
  const move = migrate(cluster);
  cluster.until(() => move.state === 'waiting-to-pause');
  cluster.call('m2', 'SETRANGE', '{c}large', KEYS * VALUE_BYTES, 'x');
  cluster.advance(1000);
  expect([move.state, ...sizesOf(cluster)]).toEqual(['failed', KEYS, KEYS + 1, KEYS + 1]);
  cluster.call('m2', 'SETRANGE', '{c}larger', KEYS * VALUE_BYTES, 'x');
  expect(cluster.call('m2', 'DBSIZE')).toBeLessThan(KEYS + 2);
});
