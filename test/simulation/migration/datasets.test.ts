/** No step takes an older or a cloned dataset for the real one. */
import { describe, expect, test } from 'vitest';
import { migration } from './scripted-migration.js';

const SOURCE = ['s1', 's2'];

describe('a source that returns', () => {
  test.each([
    ['an older value', 'SET key:1 later'],
    ['a deleted key', 'DEL key:1'],
  ])('from an earlier copy of its AOF with %s replaces and deletes nothing', async (_, write) => {
    const { deployments, world, call, run } = migration();
    for (const name of SOURCE)
      for (const line of ['CONFIG SET appendonly yes', 'CONFIG REWRITE']) call(name, line);
    world.advance(2000);
    const volumes = SOURCE.map((name) => deployments.volumeOf(name));
    call('s1', write);
    await run(null, 'follow');
    const copy = deployments.dataAt(['t1']);
    for (const [index, name] of SOURCE.entries()) deployments.replaceVolume(name, volumes[index]);
    deployments.startSources(SOURCE);
    expect(await run(1, 'follow')).toMatch(/writes that only the target has.*--replace-copy/);
    expect(await run(2, 'copy', { writersStopped: true })).toContain('--replace-copy');
    expect(await run(1, 'abort')).toMatch(/writes that only the target has.*--discard-copy/);
    await run(1, 'cutover');
    expect(deployments.dataAt(['t1'])).toEqual(copy);
  });

  test('from a snapshot that lacks only heartbeats is copied again, with its later writes', async () => {
    const { deployments, world, operator, call, run } = migration();
    const follower = await operator.finish(operator.start('follow'));
    for (const line of ['SET key:1 last', 'SAVE', 'PUBLISH news 1']) call('s1', line);
    await operator.pass(500);
    follower.kill();
    for (const name of SOURCE) world.kill(name);
    deployments.startSources(['s1']);
    call('s1', 'SET key:2 later');
    await run(null, 'follow');
    expect(['key:1', 'key:2'].map((key) => deployments.dataAt(['t1']).get(key))).toEqual(['last', 'later']);
  });

  test('without its history, but with exactly the same data, needs no consent', async () => {
    const { deployments, world, invariants, call, run } = migration();
    await run(null, 'follow');
    for (const line of ['DEBUG CHANGE-REPL-ID', 'SAVE']) call('s1', line);
    for (const name of SOURCE) world.kill(name);
    deployments.startSources(['s1']);
    invariants.isAborting = true;
    await run(0, 'abort');
  });

  test('empty during the first full copy does not replace the keys that have arrived', async () => {
    const { copy, deployments, operator, call, run, restartEmpty } = migration();
    call('s1', 'DEBUG POPULATE 30000 filler 100');
    const follower = operator.start('follow');
    await operator.pass(60_000, () => copy().size > 0);
    follower.kill();
    await operator.pass(100);
    expect(deployments.record()['position:0']).toBeUndefined();
    await run(0, 'check');
    restartEmpty();
    expect(await run(1, 'follow')).toContain('--replace-copy');
    expect(await run(1, 'abort')).toContain('--discard-copy');
  });

  test('older after a copy by SCAN is noticed, although it has no backlog that counts offsets', async () => {
    const { deployments, world, call, run, addServer } = migration();
    const flags = { from: addServer('single'), writersStopped: true } as const;
    for (const line of ['SET a old', 'SAVE', 'SET a new']) call('single', line);
    await run(0, 'copy', flags);
    world.kill('single');
    deployments.start(['single']);
    expect(await run(1, 'abort', flags)).toContain('writes that only the target has');
  });

  test('older after a rollback keeps an abort from deleting the target', async () => {
    const { copy, deployments, world, call, run } = migration();
    call('s1', 'SAVE');
    const snapshot = deployments.snapshotOf('s1')!;
    await run(null, 'follow');
    await run(0, 'cutover');
    call('t1', 'SET key:1 later');
    await run(0, 'rollback');
    for (const name of SOURCE) world.kill(name);
    deployments.replaceSnapshot('s1', snapshot);
    deployments.startSources(['s1']);
    expect(await run(1, 'abort')).toContain('--discard-copy');
    expect(copy().get('key:1')).toBe('later');
  });

  test('after it was given up is not overwritten by a rollback', async () => {
    const { deployments, world, invariants, call, run } = migration();
    await run(null, 'follow');
    for (const line of ['SET key:1 later', 'SAVE']) call('s1', line);
    for (const name of SOURCE) world.kill(name);
    await run(0, 'cutover', { sourceLost: true });
    invariants.isAborting = true;
    deployments.startSources(SOURCE);
    expect(await run(1, 'rollback')).toMatch(
      /writes since the cutover that the target lacks.*--replace-source/,
    );
  });
});

describe('a source without a fence', () => {
  test.each([
    ['no write', 'GET key:1', 0],
    ['one write', 'SET key:1 stray', 1],
  ] as const)('is replaced by a rollback only without writes of its own (%s)', async (_, line, status) => {
    const { invariants, call, run } = migration();
    const flags = { writersStopped: true } as const;
    invariants.isAborting = true;
    await run(0, 'copy', flags);
    await run(0, 'cutover', flags);
    call('t1', 'SET key:2 later');
    call('s1', line);
    await run(status, 'rollback', flags);
    expect(call('s1', 'GET key:2')).toBe(status === 0 ? 'later' : '2');
  });
});

describe('a clone of the target', () => {
  test('takes no part in the migration, and can leave it', async () => {
    const { deployments, call, run } = migration();
    await run(null, 'follow');
    const to = deployments.clone('t1');
    for (const step of ['follow', 'cutover', 'rollback'] as const)
      expect(await run(1, step, { to })).toContain('is a clone of the target');
    await run(0, 'cutover', { to, sourceLost: true });
    expect([call('clone', 'INCR key:1'), deployments.unfenced(), deployments.writable('target')]).toEqual([
      2,
      SOURCE,
      [],
    ]);
    expect(await run(1, 'rollback', { to })).toContain('No migration');
    await run(0, 'cutover');
  });

  test('does not overwrite or open the source after the cutover, also if the target has failed over', async () => {
    const { deployments, world, run } = migration();
    await run(null, 'follow');
    await run(0, 'cutover');
    world.advance(1500);
    const to = deployments.clone('t1');
    deployments.failOver('target', false);
    expect(await run(1, 'rollback', { to, replaceSource: true })).toContain('is a clone of the target');
    expect(deployments.unfenced()).toEqual([]);
    await run(0, 'rollback');
  });
});

test('a source that may evict is only read with consent', async () => {
  const { call, run } = migration();
  await run(null, 'follow');
  const usedBytes = Number(/used_memory:(\d+)/.exec(String(call('s1', 'INFO memory')))?.[1]);
  call('s1', `CONFIG SET maxmemory ${usedBytes + 500_000} maxmemory-policy allkeys-lru`);
  for (const step of ['verify', 'copy'] as const)
    expect(await run(1, step, { writersStopped: true })).toContain('--allow-eviction');
  await run(0, 'copy', { writersStopped: true, allowEviction: true });
});
