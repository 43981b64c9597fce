/** The tests of `vedette migrate` whose outcome depends on a stock source. They share one target, which each leaves empty. */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Member } from '../../../src/apps/topologies/member.js';
import { startSentinelTopology } from '../../../src/apps/topologies/sentinel-topology.js';
import { runVedette } from '../../../src/apps/vedette/program.js';
import { createNodePlatform } from '../../../src/base/platform/node/index.js';
import {
  cleared,
  updateCommand,
  type MigrationRecord,
} from '../../../src/instance/migration/migration-record.js';
import { SAVED_PREFIX } from '../../../src/operations/migration/source/read-fence.js';
import { newPool, PATIENTLY, QUICK_SYNC, readCopy, stepsBetween } from '../../support/migrations.js';
import { oracleEngine, type Oracle } from '../../support/oracles.js';
import { send, sendAll, waitFor } from '../../support/procedures.js';
import { needs } from '../../support/programs.js';
import { follow, RealServers, settle } from '../../support/real-servers.js';
import { dataOf, differences, nameOf } from '../../support/restores.js';
import { ScriptedTerminal } from '../../support/scripted-terminal.js';

const platform = createNodePlatform();
/** Gives each type about 1.3 MB that do not compress. */
const FILL = `local function text(n) local parts = {} for i = 1, 15 do parts[i] = redis.sha1hex(n .. ':' .. i) end return table.concat(parts) end
for n = 1, 2200 do
  local value = text(n)
  redis.call('HSET', 'hash', n, value) redis.call('RPUSH', 'list', value) redis.call('SADD', 'set', value)
  redis.call('ZADD', 'zset', n / 7, value) redis.call('XADD', 'stream', n .. '-1', 'f', value)
  redis.call('APPEND', 'string', value) redis.call('SET', 'key' .. n, n)
end`;
/** Small elements, and then 5 MB in large ones. @param add the command that adds `value` as element `n` */
const skewed = (add: string): string => `local function add(n, value) redis.call(${add}) end
for n = 1, 12000 do add(n, n) end
for n = 12001, 12500 do add(n, n .. string.rep('x', 10000)) end`;
const SKEWED = [
  "'RPUSH', 'list', value",
  "'HSET', 'hash', n, value",
  "'SADD', 'set', value",
  "'ZADD', 'zset', n, value",
  "'XADD', 'stream', n .. '-1', 'f', value",
].map(skewed);
const LIMITS = ['proto-max-bulk-len 1mb', 'client-query-buffer-limit 1mb'];

export function testStockSource(oracle: Oracle): void {
  const shared = new RealServers();
  let target: Member;
  beforeAll(async () => void (target = await shared.start('vedette', [...QUICK_SYNC, 'appendonly yes'])));
  afterAll(() => shared.close());

  async function emptyTarget(): Promise<void> {
    const record = JSON.parse(String(await send(target, 'MIGRATION STATE'))) as MigrationRecord;
    await target.call(...updateCommand({}, cleared(record, /^/)));
    await sendAll(
      target,
      'FLUSHALL',
      'FUNCTION FLUSH',
      'CONFIG SET timeout 0 maxmemory-policy noeviction proto-max-bulk-len 512mb client-query-buffer-limit 1gb',
    );
  }

  function stepsFrom(source: Member) {
    onTestFinished(emptyTarget);
    const sides = ['--from', nameOf(source), '--to', nameOf(target)];
    /** Runs in this process, which saves its start. Resolves to the output. */
    const run = async (status: number, line: string): Promise<string> => {
      const terminal = new ScriptedTerminal(false);
      const found = await runVedette(platform, terminal, ['migrate', ...line.split(' '), ...sides]);
      const output = (terminal.output + terminal.errors).replaceAll(/\s+/g, ' ');
      expect(found, output).toBe(status);
      return output;
    };
    return {
      source,
      run,
      following: (...flags: string[]) =>
        stepsBetween(sides[1], sides[3])('follow', ...flags).prints('Following'),
    };
  }

  async function sourceWith(...lines: string[]) {
    return stepsFrom(await newPool().start(oracleEngine(oracle), [...QUICK_SYNC, ...lines]));
  }

  async function expectSame(source: Member, copy = target): Promise<void> {
    expect(differences(await dataOf([copy]), await dataOf([source]))).toEqual([]);
  }

  async function leaveLittleRoom(source: Member): Promise<void> {
    const usedBytes = Number(await source.info('used_memory', 'memory'));
    await send(source, `CONFIG SET maxmemory ${usedBytes + 1_250_000}`);
  }

  describe(`vedette migrate from ${oracle}`, { timeout: 180_000 }, () => {
    test('copies and verifies large values of every type in pieces, and a nearly full source evicts nothing', async () => {
      const { source, run } = await sourceWith('maxmemory-policy allkeys-lru');
      await source.call('EVAL', FILL, '0');
      await sendAll(source, 'XGROUP CREATE stream g 0', 'XREADGROUP GROUP g c COUNT 300 STREAMS stream >');
      await sendAll(source, 'ZADD zset inf top', 'PEXPIRE list 9000000');
      if (oracle !== 'redis') await send(source, 'HEXPIRE hash 9000 FIELDS 1 7');
      await leaveLittleRoom(source);
      expect(await run(0, 'copy --writers-stopped')).toContain('Compared 2206 keys: no differences');
      expect(await source.info('evicted_keys', 'stats')).toBe('0');
      await send(source, 'CONFIG SET maxmemory 0');
      await expectSame(source);
      await sendAll(
        source,
        'HSET hash 9 x',
        'LSET list 900 x',
        'SPOP set',
        'ZINCRBY zset -1 x',
        'SETRANGE string 99 !',
      );
      await sendAll(source, 'XACK stream g 5-1', 'ACL SETUSER default -memory');
      await leaveLittleRoom(source);
      expect(await run(2, 'verify')).toContain('6 differences');
      expect(await source.info('evicted_keys', 'stats')).toBe('0');
    });

    test('reads skewed collections of every type from a nearly full source in pieces that fit', async () => {
      const { source, run } = await sourceWith('maxmemory-policy allkeys-lru');
      // The SELECT 0 that follows each read makes the server evict while the reply is unsent, as a concurrent client would.
      for (const script of SKEWED) await source.call('EVAL', `redis.call('SELECT', 1) ${script}`, '0');
      await leaveLittleRoom(source);
      expect(await run(0, 'copy --writers-stopped')).toContain('Compared 5 keys: no differences');
      expect(await source.info('evicted_keys', 'stats')).toBe('0');
      await send(source, 'CONFIG SET maxmemory 0');
      await expectSame(source);
    });

    test('stops at an element that does not fit, or that it cannot measure, until the source has room', async () => {
      const { source, run } = await sourceWith('maxmemory-policy allkeys-lru', 'rdbcompression no');
      await source.call('EVAL', "redis.call('HSET', 'hash', 'large', string.rep('x', 2000000))", '0');
      await source.call('EVAL', "for n = 1, 200 do redis.call('HSET', 'hash', n, n) end", '0');
      for (const [rules, reason] of [
        ['+@all', 'cannot be split'],
        ['-memory', 'cannot be split'],
        ['-eval_ro', 'refuses EVAL_RO'],
        ['+memory', 'refuses EVAL_RO'],
      ]) {
        await send(source, `ACL SETUSER default ${rules}`);
        await leaveLittleRoom(source);
        expect(await run(1, 'verify')).toMatch(new RegExp(`key "hash" .*${reason}.* Raise maxmemory`));
      }
      expect(await source.info('evicted_keys', 'stats')).toBe('0');
      await send(source, 'CONFIG SET maxmemory 100mb');
      expect(await run(0, 'copy --writers-stopped --allow-wider-default')).toContain(
        'Compared 1 key: no differences',
      );
    });

    test('stops at a name that does not fit, before the source evicts', async () => {
      const { source, run } = await sourceWith('maxmemory-policy allkeys-lru');
      await source.call('EVAL', "redis.call('SET', string.rep('k', 3000000), 1)", '0');
      await leaveLittleRoom(source);
      expect(await run(1, 'verify')).toMatch(/the name of a key .* Raise maxmemory/);
      expect(await source.info('evicted_keys', 'stats')).toBe('0');
      // Without scripts nothing measures names, and the requests that repeat this one exceed the free memory.
      await send(source, 'ACL SETUSER default -eval_ro');
      await leaveLittleRoom(source);
      expect(await run(1, 'verify')).toMatch(/has evicted 1 key while it was read.* Raise maxmemory/);
    });

    test('copies values above the limits for requests, also to a replica and the AOF, and back', async () => {
      const { source, run, following } = await sourceWith();
      const replica = await newPool().start('vedette', LIMITS);
      await follow(replica, target);
      await source.call('EVAL', FILL, '0');
      for (const line of LIMITS) await send(source, `CONFIG SET ${line}`);
      await following();
      await send(source, 'COPY hash copy');
      await run(0, 'cutover --verify');
      await settle(target, replica);
      expect(await target.info('sync_full', 'stats')).toBe('1');
      await replica.kill();
      await target.restart();
      await run(0, 'verify');
      await send(target, 'DEL string');
      await run(0, 'rollback --yes');
      await expectSame(source);
    });

    test('takes one snapshot although both sides close idle connections', async () => {
      const { source, following } = await sourceWith(
        'timeout 1',
        'repl-diskless-sync no',
        'rdb-key-save-delay 300000',
      );
      await send(source, 'DEBUG POPULATE 10');
      await following();
      expect([await send(target, 'CONFIG GET timeout'), await source.info('sync_full', 'stats')]).toEqual([
        ['timeout', '1'],
        '1',
      ]);
    });

    test.each([
      ['FLUSHDB', []],
      ['FLUSHALL', ['rename-command FLUSHDB ""']],
    ])('leaves a complete snapshot after a rollback with %s', async (_, lines) => {
      const { source, run, following } = await sourceWith('save 3600 1', ...lines);
      await sendAll(source, 'MSET a 1 b 2 moved 3', 'MOVE moved 2', 'SAVE');
      await following();
      expect(await run(0, 'cutover')).not.toContain('survives a restart');
      await sendAll(target, 'SET later 1', 'SWAPDB 2 3');
      await run(0, 'rollback --yes');
      await source.kill();
      await source.restart();
      await expectSame(source);
    });

    test('names the commands and the library that would stop a rollback, before it changes anything', async () => {
      const { source, run, following } = await sourceWith();
      await send(source, 'SET old 1');
      expect(await run(0, 'check')).not.toContain('refuses');
      await send(source, 'ACL SETUSER default -flushdb -flushall -restore -exec -sadd -config|rewrite');
      const report = await run(0, 'check --allow-wider-default');
      for (const name of ['FLUSHALL', 'RESTORE', 'EXEC', 'SADD', 'CONFIG REWRITE'])
        expect(report).toContain(`${name} (`);
      await following('--allow-wider-default');
      await run(0, 'cutover --allow-weak-fence --allow-wider-default');
      expect(await run(1, 'rollback --yes')).toContain('The source refuses RESTORE');
      for (const user of ['default', `${SAVED_PREFIX}default`])
        await send(source, `ACL SETUSER ${user} +@all`);
      await target.call(
        'FUNCTION',
        'LOAD',
        "#!lua name=shop\nserver.register_function('one', function() return 1 end)",
      );
      // Only Valkey has the name `server`.
      if (oracle !== 'valkey9') {
        expect(await run(1, 'rollback --yes')).toContain('cannot load the function library "shop"');
        expect([await send(source, 'GET old'), await send(target, 'FUNCTION DELETE shop')]).toEqual([
          '1',
          'OK',
        ]);
        await target.call(
          'FUNCTION',
          'LOAD',
          "#!lua name=shop\nredis.register_function('one', function() return 1 end)",
        );
      }
      await run(0, 'rollback --yes');
      expect(await send(source, 'FCALL one 0')).toBe(1);
    });

    test('keeps the permissions that were revoked at the fenced source revoked', async () => {
      const { source, run, following } = await sourceWith('user shop on nopass ~* &* +@all');
      await following();
      await run(0, 'cutover');
      await send(source, 'ACL SETUSER shop -flushall -@write');
      await run(0, 'rollback --yes');
      const lines = ['GET a', 'EVAL 1 0', 'PUBLISH news 1', 'SET a 1', 'FLUSHALL'];
      const replies = await Promise.all(lines.map((line) => send(source, `ACL DRYRUN shop ${line}`)));
      expect(replies.map((reply) => reply === 'OK')).toEqual([true, true, true, false, false]);
    });

    test('keeps the copy if the source restarts from an old snapshot of the same history', async () => {
      const { source, following } = await sourceWith();
      const follower = await following();
      await sendAll(source, 'SET old 1', 'SAVE', 'MSET a 1 b 1 c 1 d 1');
      await expect.poll(() => readCopy(target, 'DBSIZE'), PATIENTLY).toBe(5);
      await source.kill();
      await source.restart();
      expect(await follower.exits(1)).toContain('lacks writes that only the target has');
      expect(await readCopy(target, 'DBSIZE')).toBe(5);
    });

    test("refuses a cutover while a replica is listed with its master's address", async () => {
      const { source, run, following } = await sourceWith();
      await follow(
        await newPool().start(oracleEngine(oracle), [`replica-announce-port ${source.address.port}`]),
        source,
      );
      await following();
      expect(await run(1, 'cutover')).toContain('cannot be fenced');
      expect(await run(0, 'cutover --ignore-unreachable')).toContain('is not fenced');
    });

    test('uses the sentinel that the master confirms, and not the one of a forged hello', async () => {
      needs(oracle);
      const engine = oracleEngine(oracle);
      const group = await startSentinelTopology(platform, {
        servers: [engine, engine],
        sentinels: [engine],
        quorum: 1,
        downAfterMs: 20_000,
        serverDirectives: QUICK_SYNC,
      });
      onTestFinished(() => group.close());
      const { source, run } = stepsFrom(group.firstMaster);
      let connectionCount = 0;
      const listener = createServer((socket) => (connectionCount++, socket.destroy())).listen(0, '127.0.0.1');
      onTestFinished(() => void listener.close());
      await once(listener, 'listening');
      // The sentinel ignores the hello of another master, so any connection comes from the migration.
      const hello = `127.0.0.1,${(listener.address() as AddressInfo).port},${'a'.repeat(40)},0,other,127.0.0.1,1,0`;
      let isChecked = false;
      const checking = run(0, 'check').finally(() => (isChecked = true));
      await waitFor(async () => (await source.call('PUBLISH', '__sentinel__:hello', hello), isChecked));
      expect([await checking, connectionCount]).toEqual([expect.stringContaining(' group, 1 master'), 0]);
    });

    test('keeps the keys of a slot that is half moved to a master without slots, and waits for the move', async () => {
      const pool = newPool();
      const start = async (): Promise<Member> =>
        pool.start(oracleEngine(oracle), [
          ...QUICK_SYNC,
          'cluster-enabled yes',
          `cluster-port ${await pool.freePort()}`,
        ]);
      const [owner, receiver] = [await start(), await start()];
      const { run, following } = stepsFrom(owner);
      const [, busPort] = (await send(receiver, 'CONFIG GET cluster-port')) as string[];
      await sendAll(
        owner,
        'CLUSTER ADDSLOTSRANGE 0 16383',
        `CLUSTER MEET 127.0.0.1 ${receiver.address.port} ${busPort}`,
      );
      for (const node of [owner, receiver])
        await waitFor(async () => /state:ok[^]*known_nodes:2/.test(String(await send(node, 'CLUSTER INFO'))));
      const [ownerId, receiverId] = await Promise.all(
        [owner, receiver].map(async (node) => String(await send(node, 'CLUSTER MYID'))),
      );
      await waitFor(async () => String(await send(owner, 'CLUSTER NODES')).includes(receiverId));
      await send(owner, 'MSET {b}1 1 {b}2 2');
      const follower = await following();
      const move = (key: string) =>
        owner.call('MIGRATE', '127.0.0.1', String(receiver.address.port), key, '0', '9000');
      await send(receiver, `CLUSTER SETSLOT 3300 IMPORTING ${ownerId}`);
      await send(owner, `CLUSTER SETSLOT 3300 MIGRATING ${receiverId}`);
      await move('{b}1');
      await follower.prints('slot 3300 is moving');
      for (const step of ['verify', 'cutover'])
        expect(await run(3, `${step} --wait 1ms`)).toContain('open slot');
      expect(await readCopy(target, 'DBSIZE')).toBe(2);
      await move('{b}2');
      for (const node of [receiver, owner]) await send(node, `CLUSTER SETSLOT 3300 NODE ${receiverId}`);
      await expect.poll(() => follower.output, PATIENTLY).toMatch(/again[^]*Following/);
      await run(0, 'cutover --verify');
      expect(await send(target, 'MGET {b}1 {b}2')).toEqual(['1', '2']);
    });
  });
}
