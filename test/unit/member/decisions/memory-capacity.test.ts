/** No change of a layout, a list or a flag makes a server evict. The time is virtual. */
import { expect, test } from 'vitest';
import { memoryLimitBytes } from '../../../../src/base/config/memory-limit.js';
import { memoryBudget } from '../../../../src/member/model/memory-budget.js';
import { ServedWorld, type ServedOptions } from '../../../simulator/serve/served-world.js';
import { call, formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';
import { changeLayout, layoutAt, untilConverged } from '../../../support/sharded-group.js';
import { fill, restartWith, vedette } from '../../../support/sharded-operator.js';

const MB = 1024 * 1024;
const CACHE = { ...THREE, directives: ['maxmemory-policy allkeys-lru'], maxMemoryBytes: 16 * MB };
const SIX = ['a', 'b', 'c', 'd', 'e', 'f'];

/** One shard with 6 MB of data on a, b and c. The other three machines have 5 MB each. */
function withSmallSpares(): ServedWorld {
  const options = { ...CACHE, shardCount: 1 };
  const world = formed(options);
  fill(world, 'a', 15, 100_000);
  for (const host of SIX.slice(3)) world.start(host, { ...options, members: SIX, maxMemoryBytes: 5 * MB });
  for (const host of THREE.members) world.kill(host);
  for (const host of THREE.members) world.start(host, { ...options, members: SIX });
  untilReady(world, SIX);
  return world;
}

test('a move to smaller machines is refused, and members that get such a layout anyway wait', async () => {
  const world = withSmallSpares();
  expect(await vedette(world, 'group rebalance a --members d,e,f')).toMatchObject({
    status: 1,
    output: expect.stringMatching(/shard-1 would need about .* limit of 5 MB on d/),
  });
  expect(changeLayout(world, 'a', 1, SIX.slice(3))).toBeNull();
  world.advance(20_000);
  expect(world.conditionsOf('d').join()).toContain('shard-1 does not move to d:6379');
  expect([layoutAt(world, 'a').shards[0].members.toSorted().join(), call(world, 'a', 'DBSIZE')]).toEqual([
    'a:6379,b:6379,c:6379',
    60,
  ]);
});

test('a replica with too little memory gets no switchover, and loses an election to a larger one', () => {
  const world = new ServedWorld();
  for (const host of THREE.members)
    world.start(host, { ...CACHE, maxMemoryBytes: (host === 'b' ? 5 : 16) * MB });
  untilReady(world, THREE.members);
  fill(world, 'a', 15, 100_000);
  world.until(
    () => world.conditionsOf('b').join().includes('too little memory to become the master'),
    LIMIT_MS,
  );
  world.advance(1000);
  for (const next of ['c', 'a', 'c']) {
    const [master] = world.masters;
    world.kill(master);
    expect([call(world, 'b', 'SET', 'k', '1'), world.masters]).toEqual(['OK', [next]]);
    world.start(master);
    untilReady(world, [master]);
    world.advance(3000);
  }
  expect(call(world, 'b', 'DBSIZE')).toBe(61);
});

test('a small member that has to take over evicts nothing, until all members are small', () => {
  const world = new ServedWorld();
  const small = { ...CACHE, maxMemoryBytes: 5 * MB };
  for (const host of THREE.members) world.start(host, host === 'a' ? CACHE : small);
  untilReady(world, THREE.members);
  fill(world, 'a', 15, 100_000);
  world.advance(3000);
  for (let round = 0; round < 2; round++) {
    const [master] = world.masters;
    world.kill(master);
    expect(call(world, master === 'b' ? 'c' : 'b', 'SET', 'k', '1')).toBe('OK');
    world.advance(3000);
    world.start(master);
    untilReady(world, [master]);
    world.advance(3000);
    expect(call(world, 'b', 'DBSIZE')).toBe(61);
  }
  expect(['b', 'c'].flatMap((host) => world.conditionsOf(host)).join()).toMatch(
    /too little memory|more data than its memory limit/,
  );
  world.kill('a');
  world.start('a', small);
  untilReady(world, ['a']);
  world.advance(3000);
  expect(call(world, 'b', 'DBSIZE')).toBeLessThan(61);
});

test.each([
  ['a group', CACHE],
  ['a shard', { ...CACHE, shardCount: 1 }],
])('small members that restart without the large master evict nothing: %s', (_name, options) => {
  const world = new ServedWorld();
  for (const host of THREE.members)
    world.start(host, { ...options, maxMemoryBytes: (host === 'a' ? 16 : 5) * MB });
  untilReady(world, THREE.members);
  fill(world, 'a', 15, 100_000);
  world.advance(3000);
  for (const host of THREE.members) world.kill(host);
  for (let round = 0; round < 2; round++) {
    for (const host of ['b', 'c']) world.start(host);
    untilReady(world, ['b', 'c']);
    expect(call(world, 'b', 'SET', 'k', '1')).toBe('OK');
    world.advance(3000);
    expect(call(world, 'b', 'DBSIZE')).toBe(61);
    for (const host of ['b', 'c']) world.kill(host);
  }
});

test('a full cache keeps its limit after a restart without one member', () => {
  const world = formed({ ...CACHE, maxMemoryBytes: 5 * MB });
  fill(world, 'a', 15, 100_000);
  world.advance(3000);
  for (const host of THREE.members) world.kill(host);
  for (const host of ['b', 'c']) world.start(host);
  untilReady(world, ['b', 'c']);
  world.advance(3000);
  expect(call(world, 'b', 'CONFIG', 'GET', 'memory-limit-floor')).toEqual(['memory-limit-floor', '0']);
});

test('the default budget follows the layout and not the flags, and idle servers count', async () => {
  const totalMemoryBytes = 500 * MB;
  const options: ServedOptions = { ...THREE, shardCount: 1, totalMemoryBytes };
  const world = formed(options);
  const limitOf = (): number => memoryLimitBytes(world.serverOf('b', 1)!.server.config.values);
  expect(limitOf()).toBe(memoryBudget(totalMemoryBytes, 1).dataBytes);
  expect((await vedette(world, 'group reshard a --shards 6')).output).toMatch(
    /for 6 servers and their data, and has 500 MB/,
  );
  expect((await vedette(world, 'group reshard a --shards 2')).status).toBe(0);
  world.kill('b');
  world.start('b', { ...options, shardCount: 8 });
  untilConverged(world, THREE.members);
  world.advance(1000);
  expect([limitOf(), memoryLimitBytes(world.serverOf('a', 1)!.server.config.values)]).toEqual(
    Array(2).fill(memoryBudget(totalMemoryBytes, 2).dataBytes / 2),
  );
});

test('the members lower no limit below the data, whoever asks', () => {
  const world = formed({ ...CACHE, shardCount: 1 });
  fill(world, 'a', 25, 100_000);
  expect(changeLayout(world, 'a', 2)).toBeNull();
  untilConverged(world, THREE.members);
  world.advance(2000);
  expect(world.adminCommand('a', 'finish-layout')).toMatch(
    /shard-1 does not fit on a:6379: the data need about 1\d.* MB/,
  );
  expect(call(world, 'a', 'DBSIZE')).toBe(100);
});

test('the advice for an interrupted change leads to its goal', async () => {
  const world = formed({ members: SIX.slice(0, 4), shardCount: 1 });
  expect(changeLayout(world, 'a', 1, ['b', 'c', 'd'])).toBeNull();
  untilConverged(world, SIX.slice(0, 4));
  world.advance(2000);
  const [, advice] = /vedette (group rebalance \S+)/.exec((await vedette(world, 'status a')).output)!;
  expect((await vedette(world, advice)).output).toMatch(
    /Continuing the unfinished change.*1 shard on 3 machines\. $/,
  );
  expect(layoutAt(world, 'a').machines).toEqual(['b:6379', 'c:6379', 'd:6379']);
});

test('a shorter list puts no more servers on a machine than its memory holds', () => {
  const options = { members: SIX.slice(0, 4), shardCount: 4, totalMemoryBytes: 400 * MB };
  const world = formed(options);
  restartWith(world, THREE.members, options);
  world.until(
    () => /4 servers and their data need about .* has 400 MB/.test(world.conditionsOf('a').join()),
    LIMIT_MS,
  );
  world.advance(5000);
  expect(world.machine('d').member!.report.servers).toHaveLength(3);
});
