/** No step destroys data or lifts a fence without evidence. The rules of invariants.ts hold throughout. */
import { describe, expect, test } from 'vitest';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import { MASTER_NAME, SENTINEL_PORT } from '../../simulator/world/simulated-sentinels.js';
import { PORT } from '../../support/cluster-world.js';
import { migration } from './scripted-migration.js';

const libraryOf = (name: string): string =>
  `#!lua name=${name}\nredis.register_function('${name}', function() return 1 end)`;

describe('the identity of a migration', () => {
  test('tells a detached replica from its source, although they share their history', async () => {
    const { deployments, call, run } = migration();
    await run(null, 'follow');
    call('s2', 'REPLICAOF NO ONE');
    const from = deployments.addressOf('s2');
    expect(await run(2, 'follow', { from })).toContain('another source');
    for (const step of ['verify', 'cutover'] as const)
      expect(await run(1, step, { from })).toContain('is not the source of this migration');
    expect(await run(1, 'cutover')).toContain('is a separate master now');
  });

  test('accepts a promoted replica once its master is gone', async () => {
    const { deployments, world, call, run } = migration();
    await run(null, 'follow');
    world.kill('s1');
    call('s2', 'REPLICAOF NO ONE');
    expect(await run(0, 'cutover', { from: deployments.addressOf('s2') })).toContain('It must stay stopped');
  });

  test('notices another server at the same address, although it has as many keys', async () => {
    const { copy, call, run, restartEmpty } = migration();
    await run(null, 'follow');
    restartEmpty();
    call('s1', 'DEBUG POPULATE 4000 stranger');
    expect(await run(1, 'follow')).toContain('may lack writes that only the target has');
    expect(copy().size).toBe(1500);
    await run(null, 'follow', { replaceCopy: true });
    expect(copy().size).toBe(4000);
  });

  test('keeps a cutover finished when the target is empty, and does not empty the source from it', async () => {
    const { deployments, call, run, addServer } = migration();
    await run(null, 'follow');
    await run(0, 'cutover');
    call('t1', 'FLUSHALL');
    expect(await run(0, 'follow')).toContain('The cutover is complete');
    expect(await run(2, 'copy', { writersStopped: true })).toContain('has completed a cutover');
    expect(await run(2, 'follow', { from: addServer('new') })).toContain('--replace-copy');
    expect(await run(1, 'rollback')).toContain('--replace-source');
    expect([deployments.dataAt(['s1']).size, call('t1', 'DEL a')]).toEqual([1500, 0]);
    await run(0, 'rollback', { replaceSource: true });
    expect(call('s1', 'DBSIZE')).toBe(0);
  });

  test('leaves alone the fence of another target, also after its own cutover was interrupted', async () => {
    const { deployments, call, run, addServer } = migration();
    const to = addServer('second');
    await run(null, 'follow', { to });
    call('second', 'MIGRATION UPDATE {} {"operation":"interrupted"}');
    await run(null, 'follow');
    await run(0, 'cutover');
    expect(await run(1, 'cutover', { to })).toContain('Another migration has fenced');
    await run(0, 'rollback', { to });
    expect([deployments.unfenced(), String(call('second', 'DEL a'))]).toEqual([
      [],
      expect.stringContaining('MIGRATING'),
    ]);
  });

  test('does not open the target for a lost source while a recorded replica answers', async () => {
    const { world, run } = migration();
    await run(null, 'follow');
    world.kill('s1');
    expect(await run(1, 'cutover', { sourceLost: true })).toContain('still answers');
    world.kill('s2');
    await run(0, 'cutover', { sourceLost: true });
  });
});

describe('a complete copy', () => {
  test.each(['servers', 'to-cluster'] as const)(
    'returns with its values and functions if the source is lost at any time of a new full copy (%s)',
    async (layout) => {
      const outcomes = new Set<string>();
      for (let delayMs = 0; !outcomes.has('new'); delayMs += 24) {
        const { deployments, world, operator, call, run, overflowBacklog } = migration(layout);
        call('s1', 'SET key:1 former EX 9000');
        world.call('s1', 'FUNCTION', 'LOAD', libraryOf('former'));
        await run(null, 'follow');
        const former = deployments.dataAt(deployments.masters('target'));
        overflowBacklog();
        for (const line of ['MSET key:1 new added 1', 'DEL key:2', 'FUNCTION FLUSH']) call('s1', line);
        const fresh = deployments.dataAt(['s1']);
        const follower = operator.start('follow');
        await operator.pass(5000, () => follower.output.includes('Copying everything again'));
        await operator.pass(delayMs);
        follower.kill();
        for (const name of ['s1', 's2']) world.kill(name);
        await run(0, 'cutover', { sourceLost: true });
        const owner = deployments.ownerOf('target', 'key:1')!;
        const outcome = String(call(owner, 'GET key:1'));
        expect(deployments.dataAt(deployments.masters('target'))).toEqual(outcome === 'new' ? fresh : former);
        expect([call(owner, 'FCALL former 0') === 1, Number(call(owner, 'TTL key:1')) > 0]).toEqual(
          new Array(2).fill(outcome === 'former'),
        );
        outcomes.add(outcome);
      }
      expect([...outcomes]).toEqual(['former', 'new']);
    },
  );

  test('is not deleted for want of memory, unless the operator consents', async () => {
    const { call, run, overflowBacklog } = migration();
    call('s1', `SET filler ${'x'.repeat(3_000_000)}`);
    await run(null, 'follow');
    const usedBytes = Number(/used_memory:(\d+)/.exec(String(call('t1', 'INFO memory')))?.[1]);
    call('t1', `CONFIG SET maxmemory ${usedBytes + 1_000_000}`);
    overflowBacklog();
    expect(await run(1, 'follow')).toContain('has no room');
    await run(null, 'follow', { replaceCopy: true });
    await run(0, 'verify');
  });

  test('is kept if one small shard of the source loses its keys', async () => {
    const { copy, deployments, world, call, run } = migration('from-cluster');
    for (const [tag, count] of [
      ['b', 300],
      ['a', 5],
    ] as const)
      for (let number = 0; number < count; number++)
        call(deployments.ownerOf('source', tag)!, `SET {${tag}}${number} 1`);
    await run(null, 'follow');
    const owner = deployments.ownerOf('source', 'a')!;
    world.kill(owner);
    deployments.start([owner], 3000);
    expect(await run(1, 'follow')).toContain('writes that only the target has');
    expect(copy().size).toBe(305);
  });

  test('is not deleted by an abort while the source is silent, empty or another one', async () => {
    const { copy, deployments, world, invariants, run, restartEmpty } = migration();
    const recorded = { from: undefined };
    await run(null, 'follow');
    expect(await run(1, 'abort', { from: deployments.addressOf('other') })).toContain('is not the source');
    world.pause('s1');
    expect(await run(1, 'abort', recorded)).toMatch(/cannot be checked.*try again later/);
    restartEmpty();
    expect(await run(1, 'abort', recorded)).toMatch(
      /lacks writes that only the target has, because it is empty.*--discard-copy/,
    );
    expect(copy().size).toBe(1500);
    invariants.isAborting = true;
    await run(0, 'abort', { discardCopy: true });
    expect(copy().size).toBe(0);
  });

  test('is not deleted by an abort that cannot log in at the source', async () => {
    const { copy, deployments, invariants, call, run } = migration();
    await run(null, 'follow');
    call('s1', 'ACL SETUSER reader on >right +@all ~*');
    const loginWith = (password: string) => ({
      from: `redis://reader:${password}@${deployments.addressOf('s1')}`,
    });
    call('s1', 'ACL SETUSER default -info');
    for (const flags of [{ from: undefined }, loginWith('wrong')])
      expect(await run(1, 'abort', flags)).toMatch(/cannot be checked.*--from.*--discard-copy/);
    expect(copy().size).toBe(1500);
    invariants.isAborting = true;
    await run(0, 'abort', loginWith('right'));
  });

  test('is not replaced by an older snapshot with the same keys', async () => {
    const { copy, deployments, world, call, run } = migration();
    await run(null, 'follow');
    for (const line of ['SAVE', 'SET key:1 later']) call('s1', line);
    await run(null, 'follow');
    for (const name of ['s1', 's2']) world.kill(name);
    deployments.start(['s1', 's2'], 1500);
    expect(await run(1, 'follow')).toMatch(/lacks writes that only the target has.*--replace-copy/);
    expect(copy().get('key:1')).toBe('later');
  });

  test('is not opened while the source is only stalled', async () => {
    const { deployments, world, run } = migration();
    await run(null, 'follow');
    for (const name of ['s1', 's2']) world.pause(name);
    for (const login of ['', 'redis://:secret@']) {
      const from = login + deployments.addressOf('s1');
      expect(await run(1, 'cutover', { sourceLost: true, from })).toContain('may only be stalled');
    }
  });

  test('does not replace the later keys of a source that was fenced again', async () => {
    const { deployments, invariants, call, run } = migration();
    await run(null, 'follow');
    await run(0, 'cutover');
    invariants.isAborting = true;
    for (const line of ['CONFIG SET min-replicas-to-write 0', 'SET key:1 later']) call('s1', line);
    await run(0, 'cutover');
    expect(await run(1, 'rollback')).toMatch(/without a complete fence.*--replace-source/);
    expect(deployments.dataAt(['s1']).get('key:1')).toBe('later');
  });

  test('goes to the source again if that has lost it before its fence was removed', async () => {
    const { deployments, operator, call, run, restartEmpty } = migration();
    await run(null, 'follow');
    await run(0, 'cutover');
    const rollback = operator.start('rollback');
    await operator.pass(60_000, () => deployments.record().phase === 'releasing');
    rollback.kill();
    restartEmpty();
    expect(await run(1, 'rollback')).toContain('--replace-source');
    await run(1, 'abort');
    await run(0, 'rollback', { replaceSource: true });
    expect([call('s1', 'DBSIZE'), call('s1', 'DEL a')]).toEqual([1500, 0]);
  });
});

describe('the verification and the cutover', () => {
  test.each(['spare', 'm2'])('notice the keys that an abandoned move has left at %s', async (receiver) => {
    const { world, call, run } = migration('from-cluster');
    const slot = keySlot('b');
    for (let number = 0; number < 100; number++) call('m1', `SET {b}${number} 1`);
    if (receiver === 'spare') await run(null, 'follow');
    call(receiver, `CLUSTER SETSLOT ${slot} IMPORTING ${world.id('m1')}`);
    call('m1', `CLUSTER SETSLOT ${slot} MIGRATING ${world.id(receiver)}`);
    call('m1', `MIGRATE ${world.address(receiver)} ${PORT} {b}7 0 1000`);
    for (const name of ['m1', receiver]) call(name, `CLUSTER SETSLOT ${slot} STABLE`);
    if (receiver !== 'spare') await run(null, 'follow');
    expect(await run(2, 'verify')).toContain(
      '"{b}7" is on a master of the source that does not own its slot',
    );
    expect(await run(receiver === 'spare' ? 3 : 2, 'cutover')).toContain('--cluster fix');
    expect(call('m1', 'DEL {b}1')).toBe(1);
  });

  test('apply the last writes and the present settings without a follower', async () => {
    const { call, run } = migration();
    call('s1', 'CONFIG SET maxmemory-policy allkeys-lru notify-keyspace-events Ex');
    await run(null, 'follow');
    for (const line of ['SET late 1', 'CONFIG SET maxmemory-policy noeviction notify-keyspace-events '])
      call('s1', line);
    await run(0, 'cutover', { verify: true });
    expect(
      ['GET late', 'CONFIG GET maxmemory-policy', 'CONFIG GET notify-keyspace-events'].map((line) =>
        call('t1', line),
      ),
    ).toEqual(['1', ['maxmemory-policy', 'noeviction'], ['notify-keyspace-events', '']]);
  });
});

describe('the fence', () => {
  test('needs the real address of a replica behind NAT', async () => {
    const { deployments, run } = migration('nat');
    await run(null, 'follow');
    expect(await run(1, 'cutover')).toContain('add its real address');
    await run(0, 'cutover', { from: ['s1', 's2'].map((name) => deployments.addressOf(name)).join() });
  });

  test('reports sentinels that have gone silent at every step, and uses them again when they return', async () => {
    const { deployments, world, run } = migration('sentinel');
    await run(null, 'follow');
    world.kill('sentinel');
    for (const [status, step] of [
      [0, 'check'],
      [null, 'follow'],
      [0, 'verify'],
      [1, 'cutover'],
    ] as const)
      expect(await run(status, step)).toContain('disconnected replicas are unknown');
    deployments.start(['sentinel'], 2500);
    expect(await run(0, 'cutover')).not.toContain('sentinel');
  });

  test.each(['s1', 'sentinel'])(
    'sends nothing to an address from a forged hello, given %s',
    async (given) => {
      const { deployments, world, operator, call, run } = migration('sentinel');
      const realId = String(call('sentinel', 'SENTINEL MYID'));
      const peers: string[] = [];
      const forged = [
        ['stranger', 'a'.repeat(40)],
        ['sentinel', realId],
      ].map(([host, id]) => {
        const { network } = world.virtualWorld.createProcess(`listener-${host}`, { host });
        const address = { host: world.address(host), port: SENTINEL_PORT + 1 };
        network.listen(
          address,
          {},
          ({ remoteAddress }) => void peers.push(remoteAddress),
          () => undefined,
        );
        return `${address.host},${address.port},${id},0,${MASTER_NAME},${world.address('s1')},${PORT},0`;
      });
      operator.onTick = () => {
        for (const hello of forged)
          world.send('s1', ['PUBLISH', '__sentinel__:hello', hello], () => undefined);
      };
      const from = given === 's1' ? deployments.addressOf(given) : `${world.address(given)}:${SENTINEL_PORT}`;
      const output = await run(null, 'follow', { from });
      expect(output.includes('confirms none')).toBe(given === 's1');
      await run(0, 'verify', { from });
      if (given === 's1') {
        const both = `${from},${world.address('sentinel')}:${SENTINEL_PORT}`;
        expect(await run(1, 'cutover')).toContain('the sentinels cannot be asked');
        expect(await run(0, 'check', { from: both })).toContain('group, 1 master');
      }
      expect(peers).not.toContain(world.address('operator'));
    },
  );
});

test('the check warns of a source that refuses EVAL_RO only if it can evict', async () => {
  const { call, run } = migration();
  const usedBytes = Number(/used_memory:(\d+)/.exec(String(call('s1', 'INFO memory')))?.[1]);
  call('s1', `CONFIG SET maxmemory ${2 * usedBytes}`);
  call('s1', 'ACL SETUSER default -eval_ro');
  expect(await run(0, 'check', { allowWiderDefault: true })).not.toContain('EVAL_RO');
  call('s1', 'CONFIG SET maxmemory-policy allkeys-lru');
  expect(await run(0, 'check', { allowWiderDefault: true })).toMatch(
    /can evict keys, and the source refuses EVAL_RO/,
  );
  call('s1', 'ACL SETUSER default +eval_ro');
  expect(await run(0, 'check', { allowWiderDefault: true })).not.toContain('EVAL_RO');
});
