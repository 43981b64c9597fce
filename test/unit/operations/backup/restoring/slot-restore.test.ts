/** Restores of some slots into a simulated cluster, and the backups of a shard that came back empty. */
import { beforeEach, expect, test } from 'vitest';
import { parseSlots } from '../../../../../src/apps/vedette/backup/slot-ranges.js';
import { keySlot } from '../../../../../src/base/resp/key-slot.js';
import { readCatalog } from '../../../../../src/operations/backup/format/catalog.js';
import { sparedLosses } from '../../../../../src/operations/backup/format/dataset-lineage.js';
import type { RestoreRequest } from '../../../../../src/operations/backup/restoring/request.js';
import { ownerOf } from '../../../../simulator/run/slot-move.js';
import { ClusterWorld, PORT } from '../../../../support/cluster-world.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';
import { SimulatedBackups, type Named } from '../../../../support/simulated-backups.js';

/** m1 has the slots of {b} and {c}, and m2 those of {a}. */
const FIRST_HALF = '0-8191';
const DIRECTIVES = ['cluster-require-full-coverage no', 'rdbcompression no'];
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const KEYS = ['{b}1', '{b}2', '{b}3', '{c}1'];

let world: ClusterWorld;
let place: MemoryBackupLocation;
let backups: SimulatedBackups;
let cluster: Named;
beforeEach(() => {
  [world, place] = [ClusterWorld.of(2, 0, DIRECTIVES), new MemoryBackupLocation()];
  backups = new SimulatedBackups(world.virtualWorld, place);
  cluster = { mode: 'cluster', seeds: [{ host: world.address('m2'), port: PORT }] };
});

function fill(): void {
  for (const key of KEYS) expect(world.call('m1', 'SET', key, 'old')).toBe('OK');
  expect(world.call('m2', 'SET', '{a}1', 'old')).toBe('OK');
}

const valuesAt = (name: string): unknown[] => KEYS.map((key) => world.call(name, 'GET', key));

function restore(ranges: string, request: Partial<RestoreRequest> = {}) {
  return backups.restore(cluster, { slots: parseSlots(ranges), replaces: false, ...request });
}

/** An empty node, m3, takes the slots of m1. */
async function loseFirstShard(): Promise<void> {
  const id = world.id('m1');
  world.kill('m1');
  await backups.pass(4000);
  world.start('m3', DIRECTIVES);
  await backups.pass(100);
  world.call('m3', 'CLUSTER', 'ADDSLOTSRANGE', 0, 8191);
  world.call('m2', 'CLUSTER', 'FORGET', id);
  world.meet('m3', 'm2');
  await backups.pass(6000);
  expect(world.call('m3', 'SET', '{b}1', 'new')).toBe('OK');
}

test('it adds the missing keys of the slots, keeps the others, and leaves other shards alone', async () => {
  fill();
  for (const key of ['{b}kept', '{b}lost']) {
    world.call('m1', 'HSETEX', key, 'EX', 900, 'FIELDS', 1, 'field', 'old');
    world.call('m1', 'RPUSH', `${key}-list`, 'old');
  }
  world.call('m1', 'FUNCTION', 'LOAD', LIBRARY);
  await backups.backUp(cluster);
  world.call('m1', 'DEL', '{b}2', '{b}lost', '{b}lost-list');
  world.call('m1', 'DEL', '{c}1');
  world.call('m1', 'FUNCTION', 'FLUSH');
  world.call('m1', 'SET', '{b}1', 'new');
  world.call('m1', 'HSET', '{b}kept', 'field', 'new');
  world.call('m2', 'DEL', '{a}1');
  const changes = world.service('m2').server.keyspace.dirty;
  const slot = String(keySlot('{b}'));
  expect(await restore(slot, { isDryRun: true })).toMatchObject({ keptKeys: 4, contents: { keys: 7 } });
  expect(world.call('m1', 'DBSIZE')).toBe(4);
  expect(await restore(slot)).toMatchObject({ keptKeys: 4, replacedKeys: 0 });
  expect([valuesAt('m1'), world.call('m1', 'DBSIZE')]).toEqual([['new', 'old', 'old', null], 7]);
  expect(['{b}kept', '{b}lost'].map((key) => world.call('m1', 'HGET', key, 'field'))).toEqual(['new', 'old']);
  expect(world.call('m1', 'FCALL', 'one', 0)).toBe(1);
  expect(world.service('m2').server.keyspace.dirty).toBe(changes);
});

test('with --replace it empties only these slots, also in another layout and while another shard is down', async () => {
  fill();
  await backups.backUp(cluster);
  const slot = keySlot('{b}');
  world.call('m1', 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', slot, slot, 'NODE', world.id('m2'));
  await backups.pass(1000);
  world.call('m2', 'MSET', '{b}1', 'new', '{b}extra', 'new');
  world.call('m2', 'SET', '{a}1', 'new');
  world.kill('m1');
  expect(await restore(String(slot), { replaces: true })).toMatchObject({ keptKeys: 0, replacedKeys: 4 });
  expect(world.call('m2', 'MGET', '{b}1', '{b}extra')).toEqual(['old', null]);
  expect(world.call('m2', 'GET', '{a}1')).toBe('new');
});

test.each([undefined, FIRST_HALF])(
  'a collection above the limits arrives in pieces, with the slots %s',
  async (ranges) => {
    world.call(
      'm1',
      'EVAL',
      "for i = 1, 30 do redis.call('RPUSH', KEYS[1], string.rep('x', 50000)) end",
      1,
      '{b}',
    );
    await backups.backUp(cluster);
    world.call('m1', 'CONFIG', 'SET', 'proto-max-bulk-len', '1mb', 'client-query-buffer-limit', '1mb');
    world.call('m1', 'LPOP', '{b}');
    await backups.restore(cluster, { slots: ranges === undefined ? undefined : parseSlots(ranges) });
    expect([world.call('m1', 'LLEN', '{b}'), world.call('m1', 'DBSIZE')]).toEqual([30, 1]);
  },
);

test.each([undefined, FIRST_HALF])(
  'an element above proto-max-bulk-len arrives in pieces, with the slots %s',
  async (ranges) => {
    const script =
      "local text = string.rep('xy', 600000) redis.call('SET', KEYS[1], text, 'EX', 900) redis.call('HSET', KEYS[2], 'a', text, '', '')";
    world.call('m1', 'EVAL', script, 2, '{b}text', '{b}hash');
    const digests = () => world.call('m1', 'DEBUG', 'DIGEST-VALUE', '{b}text', '{b}hash');
    const before = digests();
    await backups.backUp(cluster);
    world.call('m1', 'CONFIG', 'SET', 'proto-max-bulk-len', '1mb');
    world.call('m1', 'FLUSHALL');
    await backups.restore(cluster, { slots: ranges === undefined ? undefined : parseSlots(ranges) });
    expect([digests(), world.call('m1', 'DBSIZE')]).toEqual([before, 2]);
  },
);

test('a follower that starts while a shard is down archives the others', async () => {
  // A third master keeps the majority.
  world.start('m3', DIRECTIVES);
  await backups.pass(100);
  world.meet('m3', 'm2');
  await backups.pass(2000);
  world.call('m2', 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', 9000, 9001, 'NODE', world.id('m3'));
  await backups.pass(2000);
  fill();
  let follower = backups.follow(cluster);
  await follower.untilCurrent();
  await follower.stop();
  world.kill('m1');
  follower = backups.follow(cluster);
  await backups.pass(6000);
  world.call('m2', 'SET', '{a}1', 'during');
  await backups.pass(1000);
  const untilMs = backups.machine.clock.nowMs();
  await backups.pass(1000);
  world.call('m2', 'SET', '{a}1', 'later');
  await backups.pass(1000);
  await follower.stop();
  expect(await backups.stringsAt(null)).toMatchObject({ '{a}1': 'later', '{b}1': 'old' });
  expect((await restore('8192-16383', { untilMs, replaces: true })).contents.keys).toBe(1);
  expect(world.call('m2', 'GET', '{a}1')).toBe('during');
  world.restart('m1');
  await backups.pass(6000);
  await expect(backups.restore(cluster, { untilMs })).rejects.toThrow('The slots 0-8191 did not answer');
});

test('a whole restore deletes nothing if a shard has become unwritable during the check', async () => {
  fill();
  await backups.backUp(cluster);
  const read = place.read.bind(place);
  place.read = (name, ...rest) => {
    if (name.endsWith('.rdb')) world.call('m2', 'CONFIG', 'SET', 'min-replicas-to-write', 1);
    return read(name, ...rest);
  };
  await expect(backups.restore(cluster)).rejects.toThrow('NOREPLICAS');
  expect(valuesAt('m1')).toEqual(['old', 'old', 'old', 'old']);
});

test('a follower keeps the last restore point of a lost shard, and a restore of its slots chooses it', async () => {
  const follower = backups.follow(cluster, { keepMs: 5000, snapshotIntervalMs: 10_000 });
  await follower.untilCurrent();
  fill();
  await follower.untilCurrent();
  const filledAtMs = backups.machine.clock.nowMs() - 200;
  world.call('m1', 'SET', '{b}3', 'later');
  await follower.untilCurrent();
  await loseFirstShard();
  await backups.pass(60_000);
  await follower.stop();
  const { manifests } = await readCatalog(place);
  expect(manifests.length).toBeLessThan(12);
  expect(await restore(FIRST_HALF)).toMatchObject({ keptKeys: 1 });
  expect(valuesAt('m3')).toEqual(['new', 'old', 'later', 'old']);
  await restore(FIRST_HALF, { replaces: true, untilMs: filledAtMs });
  expect(valuesAt('m3')).toEqual(['old', 'old', 'old', 'old']);
});

test('single backups keep it too, and a restore asks for the time if nothing shows that the keys were lost', async () => {
  fill();
  const backUp = async (): Promise<number[]> => {
    await backups.pass(2000);
    await backups.backUp(cluster, 0);
    const catalog = await readCatalog(place);
    return [catalog.manifests.length, sparedLosses(catalog).length];
  };
  await backUp();
  await loseFirstShard();
  await backUp();
  expect(await backUp()).toEqual([2, 1]);
  const [{ lastMs }] = sparedLosses(await readCatalog(place));
  await expect(restore(FIRST_HALF)).rejects.toThrow(`--until ${new Date(lastMs).toISOString()}`);
  await restore(FIRST_HALF, { untilMs: lastMs });
  expect(valuesAt('m3')).toEqual(['new', 'old', 'old', 'old']);
  expect(await backUp()).toEqual([2, 1]);
  expect((await restore(FIRST_HALF)).timeMs).toBeGreaterThan(lastMs);
});

test('a restore of the empty successor of a cluster is refused, and names the last restore point before the loss', async () => {
  const lostPlace = new MemoryBackupLocation();
  const lost = ClusterWorld.of(5, 0, DIRECTIVES);
  const archive = new SimulatedBackups(lost.virtualWorld, lostPlace);
  const source: Named = { mode: 'cluster', seeds: [{ host: lost.address('m1'), port: PORT }] };
  const keys = Array.from({ length: 40 }, (_, number) => `key:${number}`);
  const countKeys = (): number =>
    lost.names.reduce((sum, name) => sum + Number(lost.call(name, 'DBSIZE')), 0);
  for (const key of keys) lost.call(ownerOf(lost, keySlot(key))!, 'SET', key, 'old');
  await archive.backUp(source);
  const { names } = lost;
  for (const name of names) lost.kill(name);
  for (const name of names) lost.restart(name);
  await archive.pass(6000);
  await archive.backUp(source);
  const refusal = await archive.restore(source).then(String, String);
  expect(refusal).toMatch(/has no keys to restore, .* the source \(40 keys\)/);
  await archive.restore(source, { untilMs: Date.parse(/(\S+)\.$/.exec(refusal)![1]) });
  expect(countKeys()).toBe(keys.length);
});

test.each(['', '5-4', '16384', '1,', 'a', '-1'])('--slots refuses %j', (text) => {
  expect(() => parseSlots(text)).toThrow('Expected slots from 0 to 16383');
});
