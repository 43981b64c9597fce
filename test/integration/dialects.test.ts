/** Files, payloads and replication between this server and Redis 8.8 and Valkey 9.1, and the refusal of what a reader cannot hold. */
import { execFile } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Member } from '../../src/apps/topologies/member.js';
import { ROOT } from '../support/documentation.js';
import { CURRENT_ORACLES, oracleEngine, oracleProgram, type Oracle } from '../support/oracles.js';
import { LIMIT_MS, send, sendAll } from '../support/procedures.js';
import { follow, RealServers, settle, syncCounts, until } from '../support/real-servers.js';
import { contentsOf, expectContents, LATER_MS, writeRound } from '../support/varied-writer.js';

const DIALECTS = { redis8: 'redis', valkey9: 'valkey' };
const MAGICS = { redis8: 'REDIS0012', valkey9: 'VALKEY080' };
const OTHER = { redis8: 'valkey9', valkey9: 'redis8' } as const;
const EXPIRING = `HSETEX h PXAT ${LATER_MS} FIELDS 1 f v`;

let servers: RealServers;
beforeEach(() => void (servers = new RealServers()));
afterEach(() => servers.close());

function start(program: Oracle | 'vedette', ...directives: string[]): Promise<Member> {
  return servers.start(program === 'vedette' ? program : oracleEngine(program), directives);
}

function expectSame(copy: Member, original: Member): Promise<void> {
  return expectContents([copy], () => contentsOf(original));
}

function untilLogged(server: Member, text: string): Promise<void> {
  return until(async () => server.readLog().includes(text), server);
}

function magicOf(server: Member): string {
  return readFileSync(`${server.directory}/dump.rdb`, 'latin1').slice(0, 9);
}

/** Starts a server anew from a file or directory of another one. */
async function load(server: Member, from: Member, name: string, ...directives: string[]): Promise<void> {
  await server.kill();
  server.resetDirectory(directives);
  cpSync(`${from.directory}/${name}`, `${server.directory}/${name}`, { recursive: true });
  await server.start(LIMIT_MS);
}

async function rewriteLog(server: Member, ...lines: string[]): Promise<void> {
  await sendAll(server, ...lines);
  const isIdle = async (): Promise<boolean> =>
    !/aof_rewrite_(in_progress|scheduled):1/.test(String(await send(server, 'INFO persistence')));
  await until(isIdle, server);
}

async function check(program: string, path: string): Promise<string> {
  return (await promisify(execFile)(program, [path])).stdout;
}

function migrate(source: Member, { address }: Member, ...keys: string[]): Promise<unknown> {
  return source.call('MIGRATE', address.host, String(address.port), '', '0', '20000', 'KEYS', ...keys);
}

describe.each(CURRENT_ORACLES)('this server and %s', (oracle) => {
  test.each(['theirs', 'ours'])(
    'the snapshot and the logs of %s load in the other, and pass its checks',
    async (from) => {
      const dialect = `rdb-dialect ${DIALECTS[oracle]}`;
      const [writer, reader] =
        from === 'ours'
          ? [await start('vedette', dialect), await start(oracle)]
          : [await start(oracle), await start('vedette')];
      const checker = (tool: 'check-rdb' | 'check-aof'): string =>
        from === 'ours' ? oracleProgram(oracle, tool) : `${ROOT}/bin/vedette-${tool}`;
      await writeRound(writer, 0);
      await send(writer, 'SAVE');
      if (from === 'ours') expect(magicOf(writer)).toBe(MAGICS[oracle]);
      expect(await check(checker('check-rdb'), `${writer.directory}/dump.rdb`)).toContain('RDB looks OK');
      await load(reader, writer, 'dump.rdb');
      await expectSame(reader, writer);

      const rewrites = [
        ['CONFIG SET appendonly yes'],
        ['CONFIG SET aof-use-rdb-preamble no', 'BGREWRITEAOF'],
      ];
      for (const [index, lines] of rewrites.entries()) {
        await rewriteLog(writer, ...lines);
        await writeRound(writer, index + 1);
        // The log must not grow while it is checked and copied.
        await until(async () => (await send(writer, `HLEN {${index + 1}}expiring`)) === 4, writer);
        const manifest = `${writer.directory}/appendonlydir/appendonly.aof.manifest`;
        // valkey-check-aof takes a base in Valkey's own format for commands.
        const canCheck = from === 'theirs' || oracle !== 'valkey9' || index > 0;
        if (canCheck)
          expect(await check(checker('check-aof'), manifest)).toContain(
            'All AOF files and manifest are valid',
          );
        await load(reader, writer, 'appendonlydir', 'appendonly yes');
        await expectSame(reader, writer);
      }
    },
  );

  test('MIGRATE moves every type in both directions, and a replica of the other kind follows', async () => {
    const [theirs, ours, replica] = [await start(oracle), await start('vedette'), await start(OTHER[oracle])];
    await follow(replica, ours);
    await writeRound(theirs, 0);
    const fields = Array.from({ length: 5000 }, (_, index) => [`field ${index}`, 'value']).flat();
    await theirs.call('HSETEX', 'many', 'PXAT', String(LATER_MS), 'FIELDS', '5000', ...fields);
    await until(async () => (await send(theirs, 'HLEN {0}expiring')) === 4, theirs);
    const keys = (await send(theirs, 'KEYS *')) as string[];
    // MIGRATE sends the time that a key has left, so its expire time shifts.
    for (const key of keys) await theirs.call('PERSIST', key);
    const persistent = await contentsOf(theirs);

    await migrate(theirs, ours, ...keys);
    for (const server of [ours, replica]) await expectContents([server], async () => persistent);
    expect(await syncCounts(ours)).toEqual({ full: 1, partial: 0 });
    await migrate(ours, theirs, ...keys);
    expect(await contentsOf(theirs)).toEqual(persistent);
    expect(await send(ours, 'DBSIZE')).toBe(0);
  });

  test.each(['yes', 'no'])(
    'each follows the other, in full and in part (repl-diskless-sync %s)',
    async (isDiskless) => {
      const directive = `repl-diskless-sync ${isDiskless}`;
      const [theirs, ours] = [await start(oracle, directive), await start('vedette', directive)];
      await writeRound(theirs, 0);
      await follow(ours, theirs);
      await writeRound(theirs, 1);
      await send(ours, 'CLIENT KILL TYPE master');
      await writeRound(theirs, 2);
      await expectSame(ours, theirs);
      expect(await syncCounts(theirs)).toEqual({ full: 1, partial: 1 });

      await send(theirs, `FAILOVER TO ${ours.address.host} ${ours.address.port}`);
      await until(async () => (await ours.info('role', 'replication')) === 'master', ours);
      const second = await start(oracle);
      await follow(second, ours);
      await writeRound(ours, 3);
      for (const replica of [theirs, second]) await expectSame(replica, ours);
      expect(await syncCounts(ours)).toEqual({ full: 1, partial: 1 });
    },
  );

  test('this server is a bridge to a replica of the other kind', async () => {
    const [master, bridge, last] = [await start(oracle), await start('vedette'), await start(OTHER[oracle])];
    await follow(bridge, master);
    await follow(last, bridge);
    await writeRound(master, 0);
    await expectSame(last, master);
    await writeRound(master, 1);
    await send(last, 'CLIENT KILL TYPE master');
    await writeRound(master, 2);
    await expectSame(last, master);
    expect(await syncCounts(bridge)).toEqual({ full: 2, partial: 1 });

    await send(bridge, 'REPLICAOF NO ONE');
    await writeRound(bridge, 3);
    await expectSame(last, bridge);
    expect(last.readLog()).not.toContain('CRITICAL');
  });

  test('a replica of the other kind does not resume over commands of the former master that it does not know', async () => {
    const [theirs, ours, other] = [await start(oracle), await start('vedette'), await start(OTHER[oracle])];
    await follow(ours, theirs);
    await follow(other, ours);
    await settle(theirs, ours, other);
    await send(other, 'REPLICAOF 127.0.0.1 0');
    await writeRound(theirs, 0);
    await settle(theirs, ours);
    await send(ours, 'REPLICAOF NO ONE');
    await follow(other, ours);
    await expectSame(other, ours);
    expect(ours.readLog()).toContain('Partial resynchronization not accepted: the replica cannot execute');
  });
});

test('a replica of Redis 7.0 follows the new writes that have an older form, without another synchronization', async () => {
  const [master, replica] = [await start('vedette'), await start('redis')];
  await follow(replica, master);
  await sendAll(
    master,
    ...[
      'SET a 1 IFNE 2',
      'SET a 2 IFEQ 1',
      'INCREX a BYINT 3 UBOUND 4 SATURATE',
      `MSETEX 1 b 1 PXAT ${LATER_MS}`,
    ],
    ...['BITOP DIFF c a b', 'DELEX b', 'MSET d 1 e 1', 'DELEX d IFEQ 1', 'DELIFEQ e 1'],
    ...['HSETEX h FIELDS 2 f 1 g 2', 'HGETDEL h FIELDS 1 g', 'HINCRBYFLOAT h f 0.5'],
    ...[
      'GEOADD g 1 1 m',
      'GEOSEARCHSTORE p g BYPOLYGON 4 0 0 0 2 2 2 2 0',
      'ZINTERSTORE z 2 g p AGGREGATE COUNT',
    ],
    ...[1, 2, 3, 4].map((id) => `XADD {0}stream ${id}-0 f v`),
    ...[
      'XGROUP CREATE {0}stream readers 0',
      'XREADGROUP GROUP readers c COUNT 3 CLAIM 0 STREAMS {0}stream >',
    ],
    ...[
      'XACKDEL {0}stream readers IDS 1 2-0',
      'XADD {0}stream DELREF MAXLEN 3 5-0 f v',
      'XTRIM {0}stream MAXLEN 0 ACKED',
    ],
  );
  await expectSame(replica, master);
  expect(await syncCounts(master)).toEqual({ full: 1, partial: 0 });
  expect(replica.readLog()).not.toContain('CRITICAL');
});

describe('data that a reader cannot hold', () => {
  test.each([
    ['redis', [EXPIRING], 'the key "h" of database 0 is a hash with fields that expire'],
    ['valkey9', ['XADD h IDMP p m * f v'], 'the key "h" of database 0 is a stream with idempotent producers'],
  ] as const)(
    'stop a replica of %s with the key and the reason, and MIGRATE too',
    async (oracle, lines, reason) => {
      const [master, replica, target] = [await start('vedette'), await start(oracle), await start(oracle)];
      await follow(replica, master);
      await send(master, 'SET before 1');
      await settle(master, replica);
      await sendAll(master, ...lines, 'SET after 1');
      expect(await send(master, 'WAIT 1 100')).toBe(0);
      for (const server of [master, replica]) await untilLogged(server, reason);
      expect(await send(replica, 'KEYS *')).toEqual(['before']);

      await expect(migrate(master, target, 'h', 'after')).rejects.toThrow(reason);
      expect(await send(target, 'KEYS *')).toEqual(['after']);
      expect(await send(master, 'DEL h')).toBe(1);
      await expectSame(replica, master);
    },
  );

  test('a file has the oldest version that holds its data, or is not written', async () => {
    const server = await start('vedette');
    const savedAfter = async (...lines: string[]): Promise<string> => {
      await sendAll(server, ...lines, 'SAVE');
      return magicOf(server);
    };
    expect(await savedAfter('HSET h f v', 'XADD s 1-1 f v')).toBe('REDIS0010');
    expect(await savedAfter(EXPIRING, 'MOVE h 1')).toBe('REDIS0012');
    expect(await savedAfter('XADD p IDMP p m * f v')).toBe('REDIS0013');
    const release = ['XGROUP CREATE s g 0', 'XREADGROUP GROUP g c STREAMS s >', 'XNACK s g FAIL IDS 1 1-1'];
    expect(await savedAfter(...release)).toBe('REDIS0014');
    const redis = await start('redis8');
    await load(redis, server, 'dump.rdb');
    await expectSame(redis, server);

    await send(server, 'CONFIG SET rdb-dialect valkey');
    const reason = 'the key "s" of database 0 is a stream with entries that XNACK has released';
    for (const line of ['SAVE', 'BGSAVE', 'DUMP s']) await expect(send(server, line)).rejects.toThrow(reason);
    await rewriteLog(server, 'BGREWRITEAOF');
    expect(await server.info('aof_last_bgrewrite_status', 'persistence')).toBe('err');
    expect(magicOf(server)).toBe('REDIS0014');
    expect(await savedAfter('DEL s p')).toBe('VALKEY080');
    expect(await savedAfter('SWAPDB 0 1', 'HPERSIST h FIELDS 1 f')).toBe('REDIS0010');
  });

  test('a library that uses the name server reaches Valkey, and stops Redis', async () => {
    const [master, redis, valkey] = [await start('vedette'), await start('redis8'), await start('valkey9')];
    for (const replica of [redis, valkey]) await follow(replica, master);
    await master.call(
      'FUNCTION',
      'LOAD',
      "#!lua name=mine\nserver.register_function('f', function() return 1 end)",
    );
    await untilLogged(redis, 'the function library "mine" uses the name "server"');
    await settle(master, valkey);
    expect(await send(valkey, 'FUNCTION LIST')).toHaveLength(1);
  });

  test.each([
    ['ARSET k 0 v', 'no arrays', 'an array of Redis 8'],
    ['VADD k VALUES 2 1 2 element', 'no vector sets', 'a vector set of Redis 8'],
  ])('this server refuses what %s makes, and keeps its data', async (line, inCommands, inValues) => {
    const [redis, replica, target] = [await start('redis8'), await start('vedette'), await start('vedette')];
    await send(redis, 'SET before 1');
    await follow(replica, redis);
    await sendAll(redis, line, 'SET after 1');
    await untilLogged(replica, inCommands);
    await send(replica, `REPLICAOF ${redis.address.host} ${redis.address.port}`);
    await untilLogged(
      replica,
      `${inValues}, which this server cannot hold. At the source, delete or convert it (key 'k')`,
    );
    expect(await send(replica, 'KEYS *')).toEqual(['before']);
    await expect(migrate(redis, target, 'k')).rejects.toThrow(inValues);
    expect(await send(redis, 'EXISTS k')).toBe(1);
  });
});
