/** Elements at every border of a length, and streams with emptied nodes, between this server and stock servers. */
import { cpSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Member } from '../../src/apps/topologies/member.js';
import { oracleEngine, ORACLES } from '../support/oracles.js';
import { LIMIT_MS, send, sendAll } from '../support/procedures.js';
import { follow, RealServers, settle, until } from '../support/real-servers.js';

/** The last lengths before a longer header, a longer back length, a plain node and a longer length of the RDB format. */
const BORDERS = [63, 125, 4095, 8192, 16_378, 16_383];
const LENGTHS = [...BORDERS.flatMap((length) => [length - 1, length, length + 1]), 2_097_146];
const KEYS = LENGTHS.flatMap((length) =>
  ['list', 'hash', 'set', 'zset', 'stream'].map((type) => `${type}:${length}`),
);
const ROOMY = [
  'enable-debug-command yes',
  'sanitize-dump-payload yes',
  'rdbcompression yes',
  'list-max-listpack-size -5',
  'hash-max-listpack-value 3000000',
  'zset-max-listpack-value 3000000',
];
const WRITE = `for _, length in ipairs(ARGV) do
  local text = string.rep('x', length)
  redis.call('RPUSH', 'list:' .. length, 'a', text, 'b')
  redis.call('HSET', 'hash:' .. length, 'a', text, 'b', 'c')
  redis.call('SADD', 'set:' .. length, 'a', text, 'b')
  redis.call('ZADD', 'zset:' .. length, 1, 'a', 2, text, 3, 'b')
  redis.call('XADD', 'stream:' .. length, '1-1', 'a', text, 'b', 'c')
  redis.call('XADD', 'stream:' .. length, '2-1', text, 'a')
end`;
/** Payloads are bytes, so they stay inside the servers' own MIGRATE. */
const migrate = (source: Member, { address }: Member): Promise<unknown> =>
  source.call(
    'MIGRATE',
    address.host,
    String(address.port),
    '',
    '0',
    '20000',
    'COPY',
    'REPLACE',
    'KEYS',
    ...KEYS,
  );

let servers: RealServers;
beforeEach(() => void (servers = new RealServers()));
afterEach(() => servers.close());

async function expectSame(copy: Member, original: Member): Promise<void> {
  expect(await send(copy, 'DBSIZE')).toBeGreaterThan(0);
  expect(await send(copy, 'DEBUG DIGEST')).toBe(await send(original, 'DEBUG DIGEST'));
}

async function load(reader: Member, writer: Member, name: string, ...directives: string[]): Promise<void> {
  await reader.kill();
  reader.resetDirectory([...ROOMY, ...directives]);
  cpSync(`${writer.directory}/${name}`, `${reader.directory}/${name}`, { recursive: true });
  await reader.start(LIMIT_MS);
}

describe.each(ORACLES)('this server and %s', (oracle) => {
  const form = { redis: [], redis8: ['rdb-back-lengths short'], valkey9: ['rdb-dialect valkey'] }[oracle];
  const sets = oracle === 'redis' ? [] : ['set-max-listpack-value 3000000'];

  test.each(['theirs', 'ours'])(
    'exchange elements at every border of a length from %s, by payloads, files and replication',
    async (from) => {
      const ours = await servers.start('vedette', [
        ...ROOMY,
        ...sets,
        `rdb-version ${oracle === 'redis' ? 10 : 11}`,
      ]);
      const theirs = await servers.start(oracleEngine(oracle), [...ROOMY, ...sets]);
      const [writer, reader] = from === 'ours' ? [ours, theirs] : [theirs, ours];
      await writer.call('EVAL', WRITE, '0', ...LENGTHS.map(String));
      await follow(reader, writer);
      await expectSame(reader, writer);

      await sendAll(reader, 'REPLICAOF NO ONE', 'FLUSHALL');
      await sendAll(ours, ...form.map((directive) => `CONFIG SET ${directive}`));
      expect(await migrate(writer, reader)).toBe('OK');
      await expectSame(reader, writer);

      await send(writer, 'SAVE');
      await load(reader, writer, 'dump.rdb');
      await expectSame(reader, writer);

      await send(writer, 'CONFIG SET appendonly yes');
      await until(
        async () =>
          !/aof_rewrite_(in_progress|scheduled):1/.test(String(await send(writer, 'INFO persistence'))),
        writer,
      );
      await load(reader, writer, 'appendonlydir', 'appendonly yes');
      await expectSame(reader, writer);
    },
  );

  test('a restored payload reaches a replica that reads the other form', async () => {
    const source = await servers.start('vedette', [
      ...ROOMY,
      `rdb-back-lengths ${oracle === 'redis' ? 'short' : 'long'}`,
    ]);
    const [master, replica] = [
      await servers.start('vedette', ROOMY),
      await servers.start(oracleEngine(oracle), ROOMY),
    ];
    await follow(replica, master);
    await source.call('EVAL', WRITE, '0', '16378');
    expect(await migrate(source, master)).toBe('OK');
    await settle(master, replica);
    await expectSame(replica, source);
  });

  test('a stream with a node of deleted entries is loaded, and takes further entries', async () => {
    const [theirs, ours] = [
      await servers.start(oracleEngine(oracle), ROOMY),
      await servers.start('vedette', ROOMY),
    ];
    await sendAll(theirs, 'CONFIG SET stream-node-max-entries 2');
    for (const key of ['empty', 'longer'])
      await sendAll(theirs, `XADD ${key} 1-0 f v`, `XADD ${key} 2-0 f v`);
    await send(theirs, 'XADD longer 3-0 f v');
    for (const key of ['empty', 'longer']) await sendAll(theirs, `XDEL ${key} 2-0`, `XTRIM ${key} MINID 2-0`);
    await follow(ours, theirs);
    expect([await send(ours, 'XLEN empty'), await send(ours, 'XLEN longer')]).toEqual([0, 1]);
    await sendAll(theirs, 'XADD empty 4-0 f v', 'XADD longer 4-0 f v');
    await settle(theirs, ours);
    await expectSame(ours, theirs);
  });
});
