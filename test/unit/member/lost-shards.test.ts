/** Every loss in a sharded group has a way out, which states its extent and destroys no further copy. The time is virtual. */
import { expect, test } from 'vitest';
import { SET_ASIDE_RETENTION_MS } from '../../../src/member/timeouts.js';
import { hasExpired } from '../../../src/member/decisions/shard-removal.js';
import { ShardDirectories } from '../../../src/member/directory/shard-directories.js';
import { hostsIn } from '../../../src/member/model/shard-layout.js';
import { DIRECTORY, processName, type ServedWorld } from '../../simulator/serve/served-world.js';
import { call, formed, LIMIT_MS, untilReady } from '../../support/served-calls.js';
import {
  changeLayout,
  layoutAt,
  moveSlots,
  TWO_SHARDS,
  untilConverged,
  whileWriting,
} from '../../support/sharded-group.js';
import {
  directoriesAt,
  fill,
  hostsOfShard,
  restartWith,
  untilHealthy,
  vedette,
} from '../../support/sharded-operator.js';

const FIVE = { ...TWO_SHARDS, members: ['a', 'b', 'c', 'd', 'e'] };
const SIX = { ...TWO_SHARDS, members: [...FIVE.members, 'f'] };

function replaceDisks(world: ServedWorld, hosts: readonly string[]): void {
  for (const host of hosts) world.loseDisk(host);
  for (const host of hosts) world.start(host);
  world.advance(10_000);
}

/** The list is shortened while one shard has only an outdated replica. */
function afterShortenedList() {
  const world = formed(FIVE);
  const [master] = world.mastersOf(1);
  const [lagging, other] = hostsOfShard(world, 1)
    .filter((host) => host !== master)
    .sort((a) => (world.serverOf(a, 2) ? -1 : 1));
  fill(world, master, 2);
  world.kill(lagging);
  expect(call(world, master, 'SET', '{b}last', 'acknowledged')).toBe('OK');
  for (const host of [master, other]) world.kill(host);
  const survivors = FIVE.members.filter((host) => host !== master && host !== other);
  restartWith(world, survivors, FIVE);
  world.advance(20_000);
  return { world, master, lagging, survivors };
}

test('a shard without a master keeps its machines, so one that returns brings the last write back', async () => {
  const { world, master, survivors } = afterShortenedList();
  world.start(master);
  expect(call(world, survivors[0], 'GET', '{b}last')).toBe('acknowledged');
  untilConverged(world, survivors);
  await untilHealthy(world, survivors[0]);
  expect(call(world, survivors[0], 'DBSIZE')).toBe(9);
});

test('after accept-loss the shard gets new machines, and one that returns keeps its files', async () => {
  const { world, master, lagging, survivors } = afterShortenedList();
  const { status, output } = await vedette(world, `group accept-loss ${lagging}`);
  expect([status, output]).toEqual([
    0,
    expect.stringMatching(/shard-1: This continues with the 4 keys of .* may lack the last writes/),
  ]);
  untilConverged(world, survivors);
  await untilHealthy(world, lagging);
  world.start(master);
  world.advance(20_000);
  expect(directoriesAt(world, master).join()).toContain('shard-1');
  expect(call(world, lagging, 'DBSIZE')).toBe(8);
});

test('a machine that was replaced in its absence keeps its files for a time', async () => {
  const four = { ...TWO_SHARDS, shardCount: 1, members: ['a', 'b', 'c', 'd'] };
  const world = formed(four);
  fill(world, 'a', 1);
  world.kill('c');
  expect((await vedette(world, 'group rebalance a --members a,b,d')).status).toBe(0);
  world.start('c');
  world.until(() => world.conditionsOf('c').join().includes('keeps the files of a removed server'), LIMIT_MS);
  expect(directoriesAt(world, 'c')).toEqual(['shard-1.removed']);
  const ages = [SET_ASIDE_RETENTION_MS - 1, SET_ASIDE_RETENTION_MS];
  expect([...ages.map((ageMs) => hasExpired(0, ageMs, true)), hasExpired(0, Infinity, false)]).toEqual([
    false,
    true,
    false,
  ]);
});

test('saved writes and files of an operator outlast the expiry of a removed server', () => {
  const world = formed({ ...TWO_SHARDS, shardCount: 1 });
  const { disk } = world.virtualWorld.host('a');
  const removed = `${DIRECTORY}/shard-2.removed-19700101T000000.000Z`;
  const lasting = ['damaged-1/dump.rdb', 'lost-writes-1.aof', 'mine.rdb'];
  for (const name of [...lasting, 'appendonlydir/appendonly.aof.1.incr.aof'])
    disk.put(`${removed}/${name}`, 'data');
  const { member, process } = world.machine('a');
  const { config } = member!['settings'];
  new ShardDirectories(
    process,
    member!['components'].memberDirectory,
    DIRECTORY,
    config,
    member!['components'].log,
  ).reconcile(true);
  // The deletion does not block the member.
  expect(disk.status(removed)).not.toBeNull();
  world.until(() => disk.status(removed) === null, LIMIT_MS);
  expect(directoriesAt(world, 'a')).toEqual(['shard-1', 'shard-2.kept']);
  const kept = `${DIRECTORY}/${disk.list(DIRECTORY).at(-1)}`;
  expect(disk.list(kept)).toEqual(lasting.map((name) => name.split('/')[0]));
  expect(disk.text(`${kept}/${lasting[0]}`)).toBe('data');
});

/** The upper half of the slots moves to a new shard. Meanwhile the replica of one shard at a survivor stalls, and then the other disks are lost. */
function afterStalledMove(stalledShards: readonly number[]) {
  const world = formed({ ...TWO_SHARDS, shardCount: 1 });
  fill(world, 'a', 10);
  expect(changeLayout(world, 'a', 2)).toBeNull();
  untilConverged(world, TWO_SHARDS.members);
  const survivor = TWO_SHARDS.members.find(
    (host) => ![...world.mastersOf(1), ...world.mastersOf(2)].includes(host),
  )!;
  const stalled = stalledShards.map((shard) => processName(survivor, 'server', shard));
  const heal = world.virtualWorld.network.partition(
    stalled,
    TWO_SHARDS.members.filter((host) => host !== survivor),
  );
  moveSlots(world, 1, 2, 8192, 16_383);
  world.advance(1000);
  const lost = TWO_SHARDS.members.filter((host) => host !== survivor);
  for (const host of lost) world.loseDisk(host);
  heal();
  replaceDisks(world, lost);
  return { world, survivor };
}

test('status and accept-loss name the slots that the remaining replica never received', async () => {
  const { world, survivor } = afterStalledMove([2]);
  expect((await vedette(world, `status ${survivor}`)).output).toContain('all keys of slots 8192-16383');
  expect((await vedette(world, `group accept-loss ${survivor} --dry-run`)).output).toMatch(
    /all keys of slots 8192-16383 .* Nothing was changed/,
  );
  expect(world.masters).toEqual([]);
  expect(await vedette(world, `group accept-loss ${survivor}`)).toMatchObject({
    status: 0,
    output: expect.stringContaining('--slots 8192-16383'),
  });
  await untilHealthy(world, survivor);
  expect([call(world, survivor, 'DBSIZE'), call(world, survivor, 'SET', 'a', '1')]).toEqual([20, 'OK']);
});

test('slots stay with an outdated replica that still has their keys', async () => {
  const { world, survivor } = afterStalledMove([1, 2]);
  const { status, output } = await vedette(world, `group accept-loss ${survivor}`);
  expect([status, output]).toEqual([0, expect.not.stringContaining('all keys')]);
  untilConverged(world, TWO_SHARDS.members);
  expect([call(world, survivor, 'DBSIZE'), call(world, survivor, 'EXISTS', '{a}1')]).toEqual([40, 1]);
});

test('a shard that has lost all disks is emptied on request, while the other one serves', async () => {
  const world = formed(SIX);
  const [[intact], lost] = [hostsOfShard(world, 1), hostsOfShard(world, 2)];
  fill(world, intact, 1);
  replaceDisks(world, lost.slice(0, 3));
  expect(call(world, intact, 'INCR', '{b}n')).toBe(1);
  expect((await vedette(world, `status ${intact}`)).output).toMatch(
    /DOWN.*all keys of slots 8192-16383.*group accept-loss/,
  );
  const { status, output } = await vedette(world, `group accept-loss ${lost[1]}`);
  expect([status, output]).toEqual([
    0,
    expect.stringMatching(/shard-2, so it begins empty.*all keys of slots 8192-16383/),
  ]);
  await untilHealthy(world, intact);
  expect(whileWriting(world, intact, () => world.kill(world.mastersOf(2)[0]))).toHaveLength(4);
  expect(call(world, intact, 'GET', '{b}n')).toBe('1');
});

test('a shard is not emptied while one of its machines is silent', async () => {
  const world = formed(SIX);
  const [silent, ...lost] = hostsOfShard(world, 2);
  fill(world, silent, 1);
  world.kill(silent);
  replaceDisks(world, lost);
  expect(await vedette(world, `group accept-loss ${lost[0]}`)).toMatchObject({
    status: 1,
    output: expect.stringContaining(`${silent}:6379 may have them`),
  });
  world.start(silent);
  world.advance(10_000);
  expect((await vedette(world, `group accept-loss ${silent}`)).status).toBe(0);
  await untilHealthy(world, silent);
  expect(call(world, silent, 'DBSIZE')).toBe(4);
});

test('a shard of a --cluster that has lost all disks is emptied on request', async () => {
  const world = formed({ members: 'abcdefghi'.split(''), isCluster: true });
  const lost = world.machine('a').member!.report.group!.layout!.shards[1].members.map((name) => name[0]);
  replaceDisks(world, lost);
  expect(await vedette(world, `group accept-loss ${lost[0]}`)).toMatchObject({
    status: 0,
    output: expect.stringContaining('all keys of slots 5461-10922'),
  });
  await untilHealthy(world, 'a');
});

test('the replacement of a lost machine is ready only when the next restart is safe', () => {
  const world = formed(TWO_SHARDS);
  const options = { ...TWO_SHARDS, members: ['a', 'b', 'd'] };
  fill(world, 'a', 1);
  world.loseDisk('c');
  world.start('d', options);
  untilReady(world, ['d']);
  expect(layoutAt(world, 'a').machines).toEqual(['a:6379', 'b:6379', 'd:6379']);
  for (const host of ['a', 'b']) {
    whileWriting(world, 'd', () => world.kill(host));
    world.start(host, options);
    untilReady(world, [host]);
  }
});

test('a replacement also waits for the membership changes of the shards that it does not host', () => {
  const four = { ...FIVE, members: FIVE.members.slice(0, 4), shardCount: 4 };
  const world = formed(four);
  world.loseDisk('d');
  world.start('e', { ...four, members: ['a', 'b', 'c', 'e'] });
  untilReady(world, ['e']);
  expect(hostsIn(layoutAt(world, 'e'))).not.toContain('d:6379');
});

test('a new disk under a shorter list does not wait for a replacement that needs the other restarts', () => {
  const world = formed({ ...FIVE, members: FIVE.members.slice(0, 4), shardCount: 4 });
  world.kill('d');
  world.loseDisk('a');
  world.start('a', { ...TWO_SHARDS, shardCount: 4 });
  world.until(() => world.isReady('a'), LIMIT_MS);
  expect(layoutAt(world, 'a').machines).toContain('d:6379');
});

test.each([
  ['a whole shard', SIX, 3, 4],
  ['two of three', TWO_SHARDS, 2, 8],
])('half of the machines or more get new names: %s', async (_name, options, lostCount, keyCount) => {
  const world = formed(options);
  fill(world, 'a', 2);
  const lost = hostsOfShard(world, 2).slice(-lostCount);
  for (const host of lost) world.kill(host);
  const members = [
    ...options.members.filter((host) => !lost.includes(host)),
    ...lost.map((host) => `new-${host}`),
  ];
  restartWith(world, members, options);
  world.advance(15_000);
  const [, advice] = /vedette (group accept-loss \S+)/.exec(
    (await vedette(world, `status ${members[0]}`)).output,
  )!;
  expect(await vedette(world, advice)).toMatchObject({
    status: 0,
    output: expect.stringContaining('out of the layout'),
  });
  untilConverged(world, members);
  await untilHealthy(world, members[0]);
  expect(call(world, members[0], 'DBSIZE')).toBe(keyCount);
});

test('new members whose list has lost all old ones say so, and name a list that works', async () => {
  const world = formed(TWO_SHARDS);
  fill(world, 'a', 2);
  const added = ['d', 'e', 'f'];
  for (const host of ['a', 'b']) world.kill(host);
  for (const host of added) world.start(host, { ...TWO_SHARDS, members: ['c', ...added] });
  world.advance(1000);
  restartWith(world, added, TWO_SHARDS);
  world.advance(1000);
  for (const host of ['a', 'b']) world.start(host);
  world.advance(10_000);
  const { output } = await vedette(world, 'status d');
  const members = /give all members the list (\S+)\./.exec(output)![1].replaceAll(':6379', '').split(',');
  restartWith(world, members, TWO_SHARDS);
  untilReady(world, members);
  expect((await vedette(world, 'group rebalance d --members d,e,f')).status).toBe(0);
  expect([hostsOfShard(world, 1), call(world, 'd', 'DBSIZE')]).toEqual([added, 8]);
});

test('empty members form no new group while an unlisted one has the data', async () => {
  const world = formed(TWO_SHARDS);
  fill(world, 'a', 2);
  world.advance(3000);
  for (const host of ['b', 'c']) world.loseDisk(host);
  world.advance(1000);
  restartWith(world, ['b', 'c', 'd'], TWO_SHARDS);
  world.advance(10_000);
  const { output } = await vedette(world, 'status b');
  expect(output).toMatch(/give all members the list a\S*,b\S*,c\S*,d/);
  restartWith(world, ['a', 'b', 'c', 'd'], TWO_SHARDS);
  world.advance(15_000);
  expect((await vedette(world, 'group accept-loss a')).status).toBe(0);
  expect(call(world, 'd', 'DBSIZE')).toBe(8);
});

test('a master without its vote continues its group, so replicas without data follow it', async () => {
  const world = formed(TWO_SHARDS);
  fill(world, 'a', 2);
  const [master] = world.mastersOf(1);
  const hosts = hostsOfShard(world, 1);
  world.advance(3000);
  for (const host of hosts) world.kill(host);
  for (const host of hosts) {
    const { disk } = world.virtualWorld.host(host);
    const log = `${DIRECTORY}/shard-1/appendonlydir`;
    if (host === master) disk.unlink(`${DIRECTORY}/shard-1/durable-group.json`);
    else for (const name of disk.list(log)) disk.unlink(`${log}/${name}`);
    world.start(host);
  }
  world.advance(15_000);
  expect((await vedette(world, `group accept-loss ${master}`)).status).toBe(0);
  await untilHealthy(world, master);
  expect(call(world, master, 'DBSIZE')).toBe(8);
});

test('disks that return after accept-loss do not bring their layout back', async () => {
  const world = formed(TWO_SHARDS);
  fill(world, 'a', 2);
  world.kill('c');
  expect(changeLayout(world, 'a', 3)).toBeNull();
  world.advance(3000);
  const { version } = layoutAt(world, 'a');
  for (const host of ['a', 'b']) world.loseDisk(host);
  world.start('c');
  replaceDisks(world, ['a', 'b']);
  expect((await vedette(world, 'group accept-loss c')).status).toBe(0);
  expect(layoutAt(world, 'c').version).toBeGreaterThan(version + 1000);
});
