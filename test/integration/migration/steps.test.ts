/** `vedette migrate` from real Redis and Valkey servers. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { startClusterTopology } from '../../../src/apps/topologies/cluster/cluster-topology.js';
import type { Member } from '../../../src/apps/topologies/member.js';
import type { Engine } from '../../../src/apps/topologies/programs.js';
import { startSentinelTopology } from '../../../src/apps/topologies/sentinel-topology.js';
import { createNodePlatform } from '../../../src/base/platform/node/index.js';
import { fieldsOfValue } from '../../../src/client/info.js';
import { fill } from '../../support/every-type.js';
import {
  keepWriting,
  LIBRARY,
  newPool,
  PATIENTLY,
  QUICK_SYNC,
  readCopy,
  stepsBetween,
} from '../../support/migrations.js';
import { oracleEngine, ORACLES } from '../../support/oracles.js';
import { send, sendAll } from '../../support/procedures.js';
import { needs } from '../../support/programs.js';
import { follow } from '../../support/real-servers.js';
import { dataOf, differences, nameOf } from '../../support/restores.js';
import { certificates } from '../../support/tls-settings.js';

const platform = createNodePlatform();

async function pair(engine: Engine, sourceLines: string[] = [], targetLines: string[] = []) {
  const pool = newPool();
  const source = await pool.start(engine, [...QUICK_SYNC, ...sourceLines]);
  const target = await pool.start('vedette', [...QUICK_SYNC, ...targetLines]);
  return { pool, source, target, step: stepsBetween(nameOf(source), nameOf(target)) };
}

async function clusterOf(engine: Engine, count: number): Promise<readonly Member[]> {
  const masters = new Array<Engine>(count).fill(engine);
  const cluster = await startClusterTopology(platform, {
    masters,
    replicas: [],
    serverDirectives: QUICK_SYNC,
    nodeTimeoutMs: 30_000,
  });
  onTestFinished(() => cluster.close());
  return cluster.nodes;
}

async function fillEveryType(server: Member): Promise<void> {
  const client = new Redis(server.address);
  await fill(client, 'migration', 3).finally(() => client.disconnect());
  await server.call('FUNCTION', 'LOAD', LIBRARY);
}

async function expectSame(found: readonly Member[], wanted: readonly Member[]): Promise<void> {
  expect(differences(await dataOf(found), await dataOf(wanted))).toEqual([]);
}

const allowReads = (fenced: Member) => send(fenced, 'ACL SETUSER default +@read +@scripting');

const acceptsWrites = (server: Member): Promise<boolean> =>
  send(server, 'DEL nothing').then(
    () => true,
    (error: unknown) => (expect(String(error)).toMatch(/NOREPLICAS|MIGRATING/), false),
  );

describe('vedette migrate', { timeout: 180_000 }, () => {
  test.each(ORACLES)(
    'goes from %s and back under writes of every type, with a kill in each step',
    async (oracle) => {
      const { pool, source, target, step } = await pair(
        oracleEngine(oracle),
        ['min-replicas-max-lag 7'],
        ['appendonly yes'],
      );
      const replica = await pool.start(oracleEngine(oracle), QUICK_SYNC);
      await follow(replica, source);
      await fillEveryType(source);
      await sendAll(source, 'ACL SETUSER shop on >word ~* +@all', 'ACL SETUSER gone on');
      const callsOf = (name: string) => () => source.info(`cmdstat_${name}`, 'commandstats');
      const stopWriting = keepWriting([source]);

      await step('check').killAtChangeOf(callsOf('scan'));
      expect(await step('check').exits()).toContain('1 master, 1 replica');
      expect([await source.info('sync_full', 'stats'), await acceptsWrites(target)]).toEqual(['1', true]);
      await step('follow').killAtChangeOf(() => readCopy(target, 'DBSIZE'));
      await (await step('follow').prints('Following')).kill();
      const follower = await step('follow').prints('Following');
      await target.restart();
      await step('verify').killAtChangeOf(callsOf('dump'));
      await step('verify').exits();
      await send(source, 'ACL DELUSER gone');

      await step('cutover').killAtChangeOf(() => acceptsWrites(source));
      expect([await acceptsWrites(source), await acceptsWrites(target)]).toContain(false);
      await step('cutover', '--verify').exits();
      expect(await follower.exits()).not.toContain('Copied');
      expect(await stopWriting()).toBeGreaterThan(100);
      await expect(send(source, 'GET {0}counter')).rejects.toThrow('NOPERM');
      await allowReads(source);
      await expectSame([target], [source]);
      expect(await send(target, 'ACL USERS')).toEqual(['default', 'shop']);
      await replica.restart();
      expect(await send(replica, 'CONFIG GET min-replicas-to-write')).toContain('1000000');
      await follow(replica, source);

      await sendAll(target, 'DEL bits {1}list', 'SET later 1 EX 9000', 'FUNCTION DELETE shop');
      expect(await step('rollback').exits(1)).toContain('add --yes');
      // The fence rejects the probe of FLUSHDB, which changes only the other numbers.
      const flushes = async (): Promise<string> =>
        fieldsOfValue((await callsOf('flushdb')()) ?? '').get('calls') ?? '0';
      await step('rollback', '--yes').killAtChangeOf(flushes);
      expect(await acceptsWrites(target)).toBe(false);
      await step('rollback', '--yes').exits();
      await expectSame([source], [target]);
      expect([await acceptsWrites(source), await acceptsWrites(target)]).toEqual([true, false]);
      await replica.restart();
      expect(await send(source, 'CONFIG GET min-replicas-max-lag')).toContain('7');
      expect(await send(replica, 'CONFIG GET min-replicas-to-write')).toContain('0');
    },
  );

  test.each(ORACLES)(
    'keeps the users of %s fenced in its ACL file, and restores them exactly',
    async (oracle) => {
      const path = join(newPool().directory, 'users.acl');
      const shop = 'user shop on >word ~shop:* &news +@read -keys +publish (%R~other:* +get)';
      writeFileSync(path, `user default on nopass ~* &* +@all\n${shop}\nuser gone on >word ~* +@all\n`);
      const { source, target, step } = await pair(oracleEngine(oracle), [`aclfile ${path}`]);
      const users = (await send(source, 'ACL LIST')) as string[];
      await send(source, 'SET shop:1 1');
      await step('follow').prints('Following');
      expect(await step('cutover').exits()).not.toMatch(/Warning: (?!these clients)/);
      await source.restart();
      for (const line of ['GET shop:1', 'GET other:1', 'PUBLISH news 1'])
        expect(await send(source, `ACL DRYRUN shop ${line}`)).not.toBe('OK');
      await send(target, 'ACL DELUSER gone');
      await step('rollback', '--yes').exits();
      await source.restart();
      // Redis 7.0 lists the rules of commands in another order after each start.
      const rulesOf = (lines: string[]): string[][] => lines.map((line) => line.split(' ').sort());
      expect(rulesOf((await send(source, 'ACL LIST')) as string[])).toEqual(
        rulesOf(users.filter((line) => !line.startsWith('user gone'))),
      );
    },
  );

  test('keeps the last copy of a source that restarts empty, and can open it', async () => {
    needs('redis8');
    const { source, target, step } = await pair(oracleEngine('redis8'));
    await sendAll(source, 'SET a 1', 'SET b 2 PXAT 9009000000000001');
    const follower = await step('follow').prints('Following');
    await step('verify').exits();
    await source.kill();
    await source.restart();
    expect(await follower.exits(1)).toContain('--source-lost');
    expect(await step('check').exits(2)).toContain('--source-lost');
    expect(await step('copy', '--writers-stopped').exits(2)).toContain('--source-lost');
    await source.kill();
    await step('cutover', '--source-lost').exits();
    expect(await send(target, 'INCR b')).toBe(3);
  });

  test('finds the sentinels from the master, survives its failover, and fences every server', async () => {
    needs('redis8');
    const engine = oracleEngine('redis8');
    const group = await startSentinelTopology(platform, {
      servers: [engine, engine, engine],
      sentinels: [engine],
      quorum: 1,
      downAfterMs: 2000,
      serverDirectives: QUICK_SYNC,
    });
    onTestFinished(() => group.close());
    const target = await newPool().start('vedette');
    const step = stepsBetween(nameOf(group.firstMaster), nameOf(target));
    keepWriting(group.servers);
    const follower = await step('follow').prints('Following');
    // A replica that cannot be reconfigured keeps the failover from ending.
    const stubborn = group.servers.findLast((each) => each !== group.firstMaster)!;
    await sendAll(stubborn, 'CONFIG SET replica-priority 0', 'ACL SETUSER default -slaveof -replicaof');
    await group.firstMaster.kill();
    await follower.prints('Retrying');
    await expect.poll(async () => (await group.master()) !== group.firstMaster, PATIENTLY).toBe(true);
    await send(await group.master(), 'SET promoted 1');
    await expect.poll(() => readCopy(target, 'GET promoted'), PATIENTLY).toBe('1');
    await step('verify').exits();
    expect(await step('cutover').exits(1)).toContain('--ignore-unreachable');
    await step('cutover', '--ignore-unreachable').exits();
    await allowReads(await group.master());
    await expectSame([target], [await group.master()]);
    for (const server of group.servers.filter((each) => each !== group.firstMaster))
      expect(await send(server, 'CONFIG GET min-replicas-to-write')).toContain('1000000');
  });

  test.each(ORACLES)('goes from three shards of %s to two, and back', async (oracle) => {
    needs(oracle);
    const [sources, targets] = await Promise.all([
      clusterOf(oracleEngine(oracle), 3),
      clusterOf('vedette', 2),
    ]);
    const step = stepsBetween(nameOf(sources[1]), nameOf(targets[1]));
    const stopWriting = keepWriting(sources);
    const follower = await step('follow').prints('Following');
    for (const source of sources) await source.call('FUNCTION', 'LOAD', LIBRARY);
    await follower.kill();
    await step('cutover').exits();
    expect(await stopWriting()).toBeGreaterThan(100);
    for (const source of sources) await allowReads(source);
    await expectSame(targets, sources);
    await Promise.any(targets.map((target) => send(target, 'SET later 1')));
    await step('rollback', '--yes').exits();
    await expectSame(sources, targets);
  });

  test('reports what a sharded target cannot take, and stops at a write across slots', async () => {
    const source = await newPool().start(oracleEngine('redis8'), QUICK_SYNC);
    const targets = await clusterOf('vedette', 2);
    const step = stepsBetween(nameOf(source), nameOf(targets[0]), '--json');
    await sendAll(
      source,
      'SET x 1',
      'MOVE x 3',
      'HSET bull:mail:meta a 1',
      'HSET bull:{fine}:meta a 1',
      'ARSET array 0 a',
      'DEBUG SLEEP 0.11',
    );
    const report = await step('check').exits(2);
    for (const text of [
      'database 3',
      'bull:mail',
      'the type array',
      'ARSET (1 call)',
      'Slow commands: DEBUG',
    ])
      expect(report).toContain(text);
    expect(report).not.toContain('fine');
    await send(source, 'FLUSHALL');
    const follower = await step('follow').prints('"following"');
    await sendAll(source, 'MSET a 1 b 2 c 3 d 4', 'DEL c d');
    await step('verify').exits();
    await send(source, 'RENAME a b');
    expect(await follower.exits(1)).toContain('RENAME of the key "a": its keys are in different slots');
    expect(await step('cutover').exits(1)).toContain('The migration has failed');
  });

  test('stops at maxmemory instead of evicting', async () => {
    const { source, target, step } = await pair(
      'stock',
      [],
      ['maxmemory 8mb', 'maxmemory-policy allkeys-lru'],
    );
    const follower = await step('follow').prints('Following');
    for (let i = 0; i < 200; i++) await source.call('SET', `key${i}`, 'x'.repeat(100_000));
    expect(await follower.exits(1)).toMatch(/SET of the key "key\d+": OOM/);
    expect(await target.info('evicted_keys', 'stats')).toBe('0');
    expect(await step('follow').exits(2)).toContain('maxmemory');
  });

  test('copies a managed service by SCAN over TLS, and names the differences', async () => {
    const pool = newPool();
    const files = {
      'ca-cert': certificates.ca,
      cert: certificates.server.certificate,
      key: certificates.server.key,
    };
    const tls = Object.entries(files).map(([name, text]) => {
      writeFileSync(join(pool.directory, name), text);
      return `tls-${name}-file ${join(pool.directory, name)}`;
    });
    const ports = [await pool.freePort(), await pool.freePort()];
    const linesOf = (port: number): string[] => [
      ...tls,
      ...QUICK_SYNC,
      `tls-port ${port}`,
      'tls-auth-clients no',
    ];
    const source = await pool.start(oracleEngine('valkey9'), [
      ...linesOf(ports[0]),
      'rename-command CONFIG ""',
      'user app on >word ~* +@all -psync',
    ]);
    const target = await pool.start('vedette', linesOf(ports[1]));
    const step = stepsBetween(
      `rediss://app:word@127.0.0.1:${ports[0]}`,
      `rediss://127.0.0.1:${ports[1]}`,
      '--cacert',
      join(pool.directory, 'ca-cert'),
    );
    await fillEveryType(source);
    await sendAll(source, 'MSET extra 1 value 1 type 1 expiry 1', 'HSET field a 1');
    expect(await step('follow', '--json').exits(2)).toContain('vedette migrate copy --writers-stopped');
    await step('copy', '--writers-stopped').killAtChangeOf(() => readCopy(target, 'DBSIZE'));
    await step('copy', '--writers-stopped').exits();
    await sendAll(
      source,
      'DEL extra type',
      'SADD type 1',
      'MSET value 2 missing 1',
      'EXPIRE expiry 9000',
      'HEXPIRE field 9000 FIELDS 1 a',
    );
    const lines = (await step('verify', '--json').exits(2)).trim().split('\n');
    const found = (JSON.parse(lines.at(-1)!) as { differences: { key: string; kind: string }[] }).differences;
    expect(found.map(({ key, kind }) => `${key} ${kind}`).sort()).toEqual([
      'expiry expiry',
      'extra extra',
      'field value',
      'missing missing',
      'type type',
      'value value',
    ]);
    await step('cutover', '--writers-stopped').exits(2);
    await step('copy', '--writers-stopped').exits();
    await step('cutover', '--writers-stopped').exits();
    await send(target, 'SET later 1');
    await step('rollback', '--writers-stopped', '--yes').exits();
    await expectSame([source], [target]);
  });

  test('refuses a rollback of data that the source cannot hold, and feeds no blocked client of the source', async () => {
    const { source, target, step } = await pair('stock');
    await send(source, 'SET old 1');
    const worker = await source.openConnection(120_000);
    onTestFinished(() => worker.close());
    const popped = worker.call('BLPOP', 'jobs', '0').catch(String);
    await step('follow').prints('Following');
    await step('cutover').exits();
    await sendAll(target, 'HSETEX fields EX 9000 FIELDS 1 a 1', 'RPUSH jobs one');
    expect(await step('rollback', '--yes').exits(1)).toContain('"fields"');
    await allowReads(source);
    expect([await send(source, 'GET old'), await send(target, 'DEL fields')]).toEqual(['1', 1]);
    await step('rollback', '--yes').exits();
    expect([await popped, await send(source, 'LPOP jobs')]).toEqual([
      expect.stringContaining('UNBLOCKED'),
      'one',
    ]);
  });
});
