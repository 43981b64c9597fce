/** `vedette migrate` from a Redis before 7.0. */
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { OLD_REDIS } from '../../../scripts/oracles.ts';
import { MemberPool } from '../../../src/apps/topologies/member-pool.js';
import type { Member } from '../../../src/apps/topologies/member.js';
import { createNodePlatform } from '../../../src/base/platform/node/index.js';
import { keepWriting, LIBRARY, newPool, stepsBetween } from '../../support/migrations.js';
import { send, sendAll, waitFor } from '../../support/procedures.js';
import { needs } from '../../support/programs.js';
import { follow } from '../../support/real-servers.js';
import { nameOf } from '../../support/restores.js';

needs('old-redis');

/** Small and large values of every type. The large ones are read in pieces. */
const FILL = `redis.replicate_commands()
for _, count in ipairs({3, 3000}) do for n = 1, count do
  local value, tag = n .. string.rep(redis.sha1hex(n), count > 3 and 50 or 0), '{a}' .. count
  redis.call('HSET', tag .. 'hash', n, value) redis.call('RPUSH', tag .. 'list', value) redis.call('SADD', tag .. 'set', value)
  redis.call('ZADD', tag .. 'zset', n / 7, value) redis.call('XADD', tag .. 'stream', n .. '-1', 'f', value)
  if n < 10 then redis.call('APPEND', tag .. 'string', value) end
end end`;
const GROUPS = ['{a}3stream', '{a}3000stream'].flatMap((key) => [
  `XGROUP CREATE ${key} g 0`,
  `XREADGROUP GROUP g c COUNT 2 STREAMS ${key} >`,
]);

async function startSides(...lines: string[]) {
  const pool = new MemberPool(createNodePlatform());
  onTestFinished(() => pool.close());
  const startOld = (): Promise<Member> => pool.start({ server: OLD_REDIS, sentinel: OLD_REDIS }, lines);
  const [source, target] = [await startOld(), await newPool().start('vedette')];
  const hasAcl = !(await source.info('redis_version', 'server'))?.startsWith('5.');
  return { source, target, startOld, hasAcl, step: stepsBetween(nameOf(source), nameOf(target)) };
}

async function fill(source: Member): Promise<void> {
  await source.call('EVAL', FILL, '1', '{a}');
  await sendAll(source, ...GROUPS, 'SET {a}lease 1 EX 9000', 'PEXPIRE {a}3000list 9000000');
}

describe('vedette migrate from an old Redis', { timeout: 180_000 }, () => {
  test('follows it under writes, fences it with its scripts, and rolls back', async () => {
    const { source, target, startOld, hasAcl, step } = await startSides();
    const replica = await startOld();
    await follow(replica, source);
    await fill(source);
    await sendAll(source, 'SET moved 1', 'MOVE moved 3');
    expect(await step('check').exits()).not.toMatch(/source refuses|could not be read/);
    expect(await source.info('sync_full', 'stats')).toBe('1');
    const stopWriting = keepWriting([source]);
    const follower = await step('follow').prints('Following');
    await source.call('SCRIPT', 'LOAD', 'return 1');
    await step('verify').exits();
    await stopWriting();
    if (!hasAcl) expect(await step('cutover').exits(1)).toMatch(/has no ACL.*--allow-weak-fence/);
    await step('cutover', '--verify', ...(hasAcl ? [] : ['--allow-weak-fence'])).exits();
    await follower.exits();
    await expect(send(source, 'SET a 1')).rejects.toThrow('NOREPLICAS');
    for (const line of hasAcl ? ['GET {a}lease', "EVAL return(redis.call('incr','a')) 0"] : [])
      for (const server of [source, replica]) await expect(send(server, line)).rejects.toThrow('NOPERM');

    await sendAll(target, 'SET later 1 EX 9000', 'XGROUP CREATECONSUMER {a}3stream g idle');
    await target.call('FUNCTION', 'LOAD', LIBRARY);
    expect(await step('rollback', '--yes').exits(1)).toContain('cannot hold functions');
    await send(target, 'FUNCTION FLUSH');
    await step('rollback', '--yes').exits();
    expect([await send(source, 'INCR later'), await send(replica, 'LLEN {a}3000list')]).toEqual([2, 3000]);
    expect(await send(source, 'TTL later')).toBeGreaterThan(8000);
    await step('abort', '--yes').exits();
  });

  test('copies a cluster by SCAN, with its expiry times', async () => {
    const { source, target, step } = await startSides('cluster-enabled yes');
    const client = new Redis(source.address);
    onTestFinished(() => client.disconnect());
    await client.call('CLUSTER', ['ADDSLOTS', ...new Array(16384).keys()]);
    await waitFor(async () => String(await send(source, 'CLUSTER INFO')).includes('state:ok'));
    await fill(source);
    expect(await step('copy', '--writers-stopped').exits()).toContain('Compared 13 keys: no differences');
    await send(source, 'EXPIRE {a}lease 5000');
    expect(await step('verify').exits(2)).toContain('"{a}lease"');
    await step('follow').prints('Following');
    await step('cutover', '--allow-weak-fence').exits();
    expect(Math.round(Number(await send(target, 'TTL {a}lease')) / 1000)).toBe(5);
  });
});
