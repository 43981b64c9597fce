/** `vedette restore` from plain RDB files into real servers. whole.test.ts restores from places. */
import { execFile } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { startProxy } from '../../../src/index.js';
import type { Source } from '../../../src/operations/backup/restoring/dataset.js';
import { plainFiles } from '../../../src/operations/backup/restoring/rdb-file-source.js';
import { ServerRestore } from '../../../src/operations/backup/restoring/server-restore.js';
import { createNodePlatform } from '../../../src/base/platform/node/index.js';
import { withStorage } from '../../../src/base/platform/node/storage/index.js';
import type { Member } from '../../../src/apps/topologies/member.js';
import type { Engine } from '../../../src/apps/topologies/programs.js';
import { startSentinelTopology } from '../../../src/apps/topologies/sentinel-topology.js';
import { fill } from '../../support/every-type.js';
import { oracleEngine } from '../../support/oracles.js';
import { sendAll } from '../../support/procedures.js';
import { RealCluster } from '../../support/real-cluster.js';
import { digest, RealServers } from '../../support/real-servers.js';
import { dataOf, differences, nameOf, VEDETTE, vedette } from '../../support/restores.js';
import { LATER_MS, writeRound } from '../../support/varied-writer.js';

const LIBRARY = "#!lua name=answers\nredis.register_function('answer', function() return 42 end)";
const LIMIT_MS = 600_000;
const PATIENCE = { timeout: 60_000, interval: 200 };
const platform = createNodePlatform();
const shared = new RealServers();
let fileCount = 0;

afterAll(() => shared.close());

function start(engine: Engine = 'vedette', ...directives: string[]): Promise<Member> {
  const servers = new RealServers();
  onTestFinished(() => servers.close());
  return servers.start(engine, directives);
}

async function saved(server: Member): Promise<string> {
  await server.call('SAVE');
  const path = join(shared.directory, `${++fileCount}.rdb`);
  copyFileSync(join(server.directory, 'dump.rdb'), path);
  return path;
}

async function isStock(target: Member): Promise<boolean> {
  return !String(await target.call('INFO', 'server')).includes('vedette_version');
}

async function restore(file: string, target: Member, ...flags: string[]) {
  const consent = (await isStock(target)) ? ['--serve-incomplete'] : [];
  return await vedette(['restore', '--from', file, '--server', nameOf(target), ...consent, ...flags]);
}

/** Restores in this process, and runs a step once, after the first keys have been sent. Resolves to the warnings. */
async function restoreWith(
  file: string,
  target: Member,
  step: () => Promise<unknown>,
  replaces = false,
): Promise<string[]> {
  const plain = plainFiles(withStorage(platform), [file]);
  const dataset = await plain.open(null);
  let passes = 0;
  async function* read(): AsyncIterable<Buffer> {
    let isDue = ++passes === 2;
    for await (const chunk of dataset.parts[0].read()) {
      yield chunk;
      if (isDue) await step();
      isDue = false;
    }
  }
  const source = {
    ...plain,
    open: () => Promise.resolve({ ...dataset, parts: [{ ...dataset.parts[0], read }] }),
  };
  const logins = { serverCredentials: {}, sentinelCredentials: {} };
  const warnings: string[] = [];
  await new ServerRestore(
    platform,
    { mode: 'server', seeds: [target.address], name: null, timeoutMs: 60_000, ...logins },
    {
      source,
      untilMs: null,
      pattern: null,
      replaces,
      isDryRun: false,
      servesIncomplete: await isStock(target),
    },
    { onProgress: () => undefined, onWarning: (text) => warnings.push(text) },
  ).run();
  return warnings;
}

async function fillEveryType(server: Member): Promise<void> {
  const client = new Redis(server.address);
  try {
    await fill(client, 'restore', 2);
  } finally {
    client.disconnect();
  }
  await server.call('FUNCTION', 'LOAD', LIBRARY);
  // Stock servers disagree on the listpack of an element of this length.
  await server.call('RPUSH', 'border list', 'a', 'b'.repeat(16_378), 'c');
  await server.call('XADD', 'border stream', '1-1', 'field', 'b'.repeat(16_378));
}

describe('between the servers of all makers', { timeout: LIMIT_MS }, () => {
  const [redis8, valkey9] = [oracleEngine('redis8'), oracleEngine('valkey9')];
  const cases: [string, Engine, hasFieldExpiry: boolean, targets: Engine[]][] = [
    ['Vedette', 'vedette', true, [redis8, valkey9]],
    ['Redis 7.0', 'stock', false, [valkey9]],
    ['Redis 8.8', redis8, true, ['vedette', valkey9]],
    ['Redis 8.8 without expiring fields', redis8, false, ['stock']],
    ['Valkey 9.1', valkey9, true, [redis8]],
  ];
  test.each(cases)(
    'a file of %s gives each target the same data',
    async (_name, engine, hasFieldExpiry, targets) => {
      const source = await start(engine);
      await fillEveryType(source);
      if (hasFieldExpiry) {
        await writeRound(source, 1);
        await expect.poll(() => source.call('HLEN', '{1}expiring'), PATIENCE).toBe(4);
      }
      const [file, wanted] = [await saved(source), await dataOf([source])];
      for (const targetEngine of targets) {
        const target = await start(targetEngine);
        expect(await restore(file, target)).toMatchObject({ status: 0, errors: '' });
        expect(differences(await dataOf([target]), wanted)).toEqual([]);
      }
    },
  );

  test('data that the target cannot hold are named before anything changes', async () => {
    const [source, old, own, same] = [
      await start(redis8),
      await start('stock'),
      await start(),
      await start(redis8),
    ];
    await sendAll(source, 'HSET h a 1', `HPEXPIREAT h ${LATER_MS} FIELDS 1 a`, 'ARSET sparse 5 a 7 1.5');
    for (const target of [old, own]) await target.call('SET', 'kept', '1');
    const file = await saved(source);
    expect((await restore(file, old, '--replace')).errors).toContain(
      '"h" of database 0 is a hash with fields that expire',
    );
    expect((await restore(file, own, '--replace')).errors).toContain('"sparse" has the type array');
    for (const target of [old, own]) expect(await target.call('KEYS', '*')).toEqual(['kept']);
    await source.call('VADD', 'vectors', 'VALUES', '2', '1', '2', 'point');
    expect((await restore(await saved(source), same)).status).toBe(0);
    expect([await same.call('ARGET', 'sparse', '6'), await same.call('VCARD', 'vectors')]).toEqual(['7', 1]);
  });
});

describe('with a file of plain keys', { timeout: LIMIT_MS }, () => {
  let source: Member;
  let file: string;
  let wanted: string[];

  beforeAll(async () => {
    source = await shared.start('vedette', ['rdbcompression no']);
    await source.call('DEBUG', 'POPULATE', '4000', 'key', '300');
    await sendAll(source, `SET user:1 ann PXAT ${LATER_MS}`, 'HSET user:2 name bob', 'RPUSH queue a b');
    await source.call('FUNCTION', 'LOAD', LIBRARY);
    [file, wanted] = [await saved(source), await dataOf([source])];
  });

  test('a target with data is refused, shown by a dry run, and replaced on request', async () => {
    const target = await start();
    await sendAll(target, 'SELECT 9', 'SET other 1', 'SELECT 0');
    const refused = await restore(file, target);
    expect(refused).toMatchObject({
      status: 1,
      errors: expect.stringMatching(/has 1 key\. Add --replace.*\n.*unchanged/),
    });
    const dry = await restore(file, target, '--replace', '--dry-run', '--json');
    expect(JSON.parse(dry.output)).toMatchObject({
      dryRun: true,
      keys: 4003,
      replacedKeys: 1,
      libraries: 1,
    });
    expect(await target.call('INFO', 'keyspace')).toMatch(/Keyspace\s+db9:keys=1,\S+\s*$/);
    expect((await restore(file, target, '--replace')).output).toMatch(/^Restored 4003 keys/);
    expect(differences(await dataOf([target]), wanted)).toEqual([]);
  });

  test('a pattern limits the restore, the refusal and the deletion to its keys', async () => {
    const target = await start();
    await target.call('SET', 'queue', 'newer');
    expect((await restore(file, target, '--match', 'user:*')).status).toBe(0);
    await sendAll(target, 'SET user:1 changed', 'SET user:3 added');
    expect((await restore(file, target, '--match', 'user:*')).errors).toContain('3 keys of this pattern');
    expect((await restore(file, target, '--match', 'user:*', '--replace')).status).toBe(0);
    expect(await target.call('MGET', 'user:1', 'user:3', 'queue')).toEqual(['ann', null, 'newer']);
    expect([await target.call('DBSIZE'), await target.call('FUNCTION', 'LIST')]).toEqual([3, []]);
  });

  test('damaged, cut, foreign and missing files leave the target unchanged', async () => {
    const target = await start();
    await target.call('SET', 'kept', '1');
    const [before, bytes] = [await dataOf([target]), readFileSync(file)];
    const flipped = Buffer.from(bytes);
    flipped[bytes.lastIndexOf('value:') + 2] ^= 1;
    const files: [Buffer | null, RegExp][] = [
      [flipped, /is corrupt: RDB CRC error/],
      [bytes.subarray(0, bytes.length - 3000), /is corrupt: Unexpected end/],
      [Buffer.from('This is a text file.'), /cannot be read: Wrong signature/],
      [null, /bad-3\.rdb/],
    ];
    for (const [index, [content, message]] of files.entries()) {
      const path = join(shared.directory, `bad-${index}.rdb`);
      if (content !== null) writeFileSync(path, content);
      expect(await restore(path, target, '--replace')).toMatchObject({
        status: 1,
        errors: expect.stringMatching(message),
      });
    }
    expect(await dataOf([target])).toEqual(before);
  });

  test('an interrupted restore can be repeated, and its remains do not admit another one', async () => {
    const target = await start();
    const interrupting = restoreWith(file, target, () => Promise.reject(new Error('interrupted')));
    await expect(interrupting).rejects.toThrow('interrupted');
    await expect(target.call('GET', 'any')).rejects.toThrow('RESTORING');
    expect((await restore(await saved(source), target)).errors).toContain('Add --replace');
    expect((await restore(file, target)).output).toContain('interrupted');
    expect(differences(await dataOf([target]), wanted)).toEqual([]);
  });

  test('a target that denies FLUSHALL keeps its functions, and a dry run tells it', async () => {
    const target = await start();
    await target.call('FUNCTION', 'LOAD', LIBRARY);
    await target.call('ACL', 'SETUSER', 'default', '-flushall');
    for (const flags of [['--dry-run'], []])
      expect(await restore(file, target, '--replace', ...flags)).toMatchObject({
        errors: expect.stringMatching(/refuses FLUSHALL.*\nThe target is unchanged/),
      });
    expect(await target.call('FCALL', 'answer', '0')).toBe(42);
  });

  test.each<[string, string[], RegExp]>([
    ['too little memory', ['CONFIG SET maxmemory 2mb'], /need about 2\.\d+ MB.*maxmemory there is 2 MB/],
    [
      'a user with patterns',
      ['ACL SETUSER default resetkeys ~key:* ~user:* ~vedette:* ~kept'],
      /the key "queue": NOPERM/,
    ],
    ['a user without MSET', ['ACL SETUSER default -mset'], /refuses MSET/],
    ['a user without MSET and MULTI', ['ACL SETUSER default -mset -multi'], /refuses MSET/],
    ['a user without FUNCTION', ['ACL SETUSER default -function'], /refuses FUNCTION/],
  ])('a target with %s keeps its keys, and a dry run tells it', async (_name, settings, message) => {
    const target = await start('stock');
    await sendAll(target, 'SET kept 1', ...settings);
    for (const flags of [['--dry-run'], []])
      expect(await restore(file, target, '--replace', ...flags)).toMatchObject({
        status: 1,
        errors: expect.stringMatching(message),
      });
    expect(await target.call('KEYS', '*')).toEqual(['kept']);
  });

  test('a target that is full is replaced', async () => {
    const target = await start('stock');
    await sendAll(target, 'DEBUG POPULATE 9000 old 1000', 'CONFIG SET maxmemory 4mb');
    expect(await restore(file, target, '--replace')).toMatchObject({ status: 0, errors: '' });
    expect(differences(await dataOf([target]), wanted)).toEqual([]);
  });

  test.each([
    ['evicts keys', 'CONFIG SET maxmemory 2mb maxmemory-policy allkeys-random', 'has evicted'],
    ['is emptied', 'FLUSHALL', 'another client has deleted'],
  ])('a target that %s meanwhile fails the restore', async (_name, command, message) => {
    const target = await start('stock');
    await expect(restoreWith(file, target, () => sendAll(target, command))).rejects.toThrow(message);
  });

  test('a restore begins again when its connection outlasts the history of the master, as at a proxy', async () => {
    const [target, other] = [await start('stock'), await start('stock')];
    const { host, port } = other.address;
    // One transaction, so that no write is refused. The other server is never reached.
    const fork = () => sendAll(target, 'MULTI', `REPLICAOF ${host} ${port}`, 'REPLICAOF NO ONE', 'EXEC');
    expect(await restoreWith(file, target, fork)).toEqual([
      expect.stringContaining('has changed, and may lack writes'),
    ]);
    expect(differences(await dataOf([target]), wanted)).toEqual([]);
    await expect(restoreWith(file, target, fork, true)).rejects.toThrow(
      'would delete what clients have written',
    );
  });

  test.each<[string, Engine]>([
    ['Redis', oracleEngine('redis8')],
    ['Valkey', oracleEngine('valkey9')],
  ])('%s is restored only with consent, and then keeps what its clients write', async (_name, engine) => {
    const target = await start(engine);
    for (const flags of [[], ['--replace'], ['--match', 'user:*'], ['--slots', '0-99'], ['--dry-run']])
      expect(await vedette(['restore', '--from', file, '--server', nameOf(target), ...flags])).toMatchObject({
        status: 1,
        errors: expect.stringMatching(/--serve-incomplete[^]*unchanged/),
      });
    expect(await target.call('DBSIZE')).toBe(0);
    await expect(restoreWith(file, target, () => Promise.reject(new Error('lost')))).rejects.toThrow('lost');
    const keys = ((await source.call('KEYS', '*')) as string[]).filter((_key, index) => index % 20 === 0);
    await target.call('MSET', ...keys.flatMap((key) => [key, 'written']));
    await target.call('FUNCTION', 'LOAD', 'REPLACE', LIBRARY.replace('42', '43'));
    expect((await restore(file, target, '--replace')).errors).toMatch(/without --replace[^]*unchanged/);
    expect(await restore(file, target)).toMatchObject({ status: 0, output: expect.stringContaining('kept') });
    expect(await target.call('MGET', ...keys)).toEqual(keys.map(() => 'written'));
    expect([await target.call('DBSIZE'), await target.call('FCALL', 'answer', '0')]).toEqual([
      await source.call('DBSIZE'),
      43,
    ]);
  });

  test('files are merged, also from gzip and from a pipe, unless they share a key', async () => {
    const [other, target] = [await start('stock'), await start()];
    await sendAll(other, 'SET extra 1', 'SELECT 1', 'SET queue 1');
    const packed = join(shared.directory, 'piped.gz');
    writeFileSync(
      packed,
      gzipSync(Buffer.concat([readFileSync(await saved(other)), Buffer.from('0a'.repeat(20))])),
    );
    const words = [VEDETTE, 'restore', '--from', file, '--from', '-', '--server', nameOf(target)];
    const piping = promisify(execFile)(process.execPath, words);
    piping.child.stdin?.end(readFileSync(packed));
    expect((await piping).stdout).toMatch(/^Restored 4005 keys/);
    await sendAll(other, 'SELECT 0', 'SET queue 1');
    expect((await restore(file, target, '--from', await saved(other), '--replace')).errors).toMatch(
      /"queue" of database 0 is in both[^]*unchanged/,
    );
    writeFileSync(packed, readFileSync(packed).subarray(0, -9));
    expect((await restore(packed, target, '--replace')).errors).toMatch(/piped\.gz is corrupt[^]*unchanged/);
    expect((await restore(file, target, '--match', 'a', '--match', 'b')).errors).toContain(
      '--match takes one value',
    );
  });

  test('a cluster gets each key at its master and the functions everywhere, and refuses other databases', async () => {
    const cluster = await RealCluster.start({ engines: ['vedette', 'stock', 'vedette'], password: 'secret' });
    onTestFinished(() => cluster.close());
    await cluster.form(3);
    const into = (from: string, flag: string, consent = ['--serve-incomplete']) =>
      vedette(['restore', '--from', from, flag, nameOf(cluster.nodes[1]), '--replace', ...consent], {
        VEDETTE_PASSWORD: 'secret',
      });
    expect((await into(file, '--server')).errors).toContain('Specify it with --cluster');
    expect((await into(file, '--cluster', [])).errors).toMatch(/--serve-incomplete[^]*unchanged/);
    expect(await into(file, '--cluster')).toMatchObject({ status: 0, errors: '' });
    const proxy = await startProxy({ cluster: [nameOf(cluster.nodes[0])], masterPassword: 'secret' });
    onTestFinished(() => proxy.stop());
    const atProxy = ['restore', '--from', file, '--server', `127.0.0.1:${proxy.port}`, '--replace'];
    expect((await vedette(atProxy, { VEDETTE_PASSWORD: 'secret' })).errors).toMatch(
      /is a proxy in front of shards[^]*unchanged/,
    );
    const other = await start();
    await sendAll(other, 'SELECT 3', 'SET a 1');
    expect((await into(await saved(other), '--cluster')).errors).toContain('keys in database 3');
    expect(differences(await dataOf(cluster.nodes), wanted)).toEqual([]);
  });

  test('a durable group has all keys although its master dies in the middle', async () => {
    const group = await startSentinelTopology(platform, {
      isDurable: true,
      sentinels: ['vedette'],
      quorum: 1,
      downAfterMs: LIMIT_MS,
      startTimeoutMs: LIMIT_MS,
      serverDirectives: ['enable-debug-command yes'],
    });
    onTestFinished(() => group.close());
    const plain = plainFiles(withStorage(platform), [file]);
    const dataset = await plain.open(null);
    const [part] = dataset.parts;
    const first = await group.master();
    let passes = 0;
    async function* read(): AsyncIterable<Buffer> {
      const isFirstWrite = ++passes === 2;
      for await (const chunk of part.read()) {
        yield chunk;
        if (!isFirstWrite || first.pid === null) continue;
        await first.kill();
        await vi.waitFor(() => group.sentinels[0].call('SENTINEL', 'FAILOVER', group.masterName), PATIENCE);
      }
    }
    const dying: Source = {
      ...plain,
      open: () => Promise.resolve({ ...dataset, parts: [{ ...part, read }] }),
    };
    const warnings: string[] = [];
    await new ServerRestore(
      platform,
      {
        mode: 'sentinel',
        seeds: group.sentinelAddresses,
        name: null,
        timeoutMs: 10_000,
        serverCredentials: {},
        sentinelCredentials: {},
      },
      { source: dying, untilMs: null, pattern: null, replaces: false, isDryRun: false },
      { onProgress: () => undefined, onWarning: (text) => warnings.push(text) },
    ).run();
    expect(warnings[0]).toContain('Restarting the restore');
    for (const server of group.servers.filter((other) => other !== first))
      await expect.poll(() => digest(server), PATIENCE).toEqual(await digest(source));
  });

  test('--to-file writes through a link, and refuses what is no file, also in a dry run', async () => {
    const [real, link] = ['real.rdb', 'link.rdb'].map((name) => join(shared.directory, name));
    const write = (path: string, ...flags: string[]) =>
      vedette(['restore', '--from', file, '--replace', '--to-file', path, ...flags]);
    writeFileSync(real, 'old');
    symlinkSync(real, link);
    await write(link);
    expect(readFileSync(real, 'latin1')).toMatch(/^REDIS/);
    expect((await write(shared.directory, '--dry-run')).errors).toContain('not a regular file');
    expect((await write(join(shared.directory, 'absent', 'dump.rdb'), '--dry-run')).status).toBe(1);
  });

  test('--to-file writes a file that Redis 7.0 loads, overwrites only on request, and is as private as a place', async () => {
    const directory = join(shared.directory, 'written');
    mkdirSync(directory);
    const path = join(directory, 'dump.rdb');
    const write = (...flags: string[]) => vedette(['restore', '--from', file, '--to-file', path, ...flags]);
    expect([(await write('--dry-run')).status, existsSync(path)]).toEqual([0, false]);
    expect((await write('--match', 'user:*')).output).toMatch(/^Restored 2 keys/);
    expect((await write()).errors).toContain('exists');
    expect([(await write('--replace')).status, readdirSync(directory)]).toEqual([0, ['dump.rdb']]);
    const place = join(directory, 'place');
    await vedette(['backup', '--server', nameOf(source), '--to', place]);
    const written = [
      path,
      place,
      ...readdirSync(place, { recursive: true }).map((name) => join(place, String(name))),
    ];
    expect(written.filter((name) => (statSync(name).mode & 0o077) !== 0)).toEqual([]);
    const loaded = await start('stock', `dir ${directory}`);
    await expect.poll(async () => differences(await dataOf([loaded]), wanted), PATIENCE).toEqual([]);
  });
});

test('a string above proto-max-bulk-len arrives in pieces', async () => {
  const [source, target] = [
    await start('stock', 'rdbcompression no'),
    await start('stock', 'proto-max-bulk-len 1mb'),
  ];
  await source.call('SETRANGE', 'long', '2000000', 'x');
  expect(await restore(await saved(source), target)).toMatchObject({ status: 0 });
  expect([await target.call('STRLEN', 'long'), await target.call('GETRANGE', 'long', '-1', '-1')]).toEqual([
    2_000_001,
    'x',
  ]);
});

test.each([[['client-query-buffer-limit 1mb']], [['rename-command CONFIG ""']]])(
  'a value that is too long for the target is found before its keys are deleted, with %j',
  async (directives) => {
    const [source, target] = [
      await start('stock', 'rdbcompression no'),
      await start('stock', 'proto-max-bulk-len 1mb', ...directives),
    ];
    await Promise.all([source.call('SETRANGE', 'long', '2000000', 'x'), target.call('SET', 'kept', '1')]);
    expect((await restore(await saved(source), target, '--replace')).errors).toMatch(
      /has a value of 1.9\d* MB[^]*unchanged/,
    );
    expect(await target.call('KEYS', '*')).toEqual(['kept']);
  },
);

test('a value that is too large for one command arrives whole, and an expired key is left out', async () => {
  const [source, target] = [await start('vedette', 'rdbcompression no'), await start()];
  await source.call(
    'EVAL',
    "for i = 1, 2000 do redis.call('rpush', 'large', string.rep(i % 10, 9000)) end",
    '0',
  );
  await sendAll(source, `PEXPIREAT large ${LATER_MS}`, 'DEBUG SET-ACTIVE-EXPIRE 0', 'SET brief 1 PX 1');
  const { output } = await restore(await saved(source), target, '--json');
  expect(JSON.parse(output)).toMatchObject({ keys: 1, expiredKeys: 1 });
  expect(await target.call('DEBUG', 'DIGEST-VALUE', 'large')).toEqual(
    await source.call('DEBUG', 'DIGEST-VALUE', 'large'),
  );
  expect(await target.call('INFO', 'commandstats')).toContain('cmdstat_rpush');
});

test('data that were saved during an incomplete restore are refused, unless they are wanted', async () => {
  const [source, target] = [await start(), await start()];
  await sendAll(source, 'SET half 1', 'SET vedette:restore unfinished');
  const file = await saved(source);
  const refusal = { status: 1, errors: expect.stringMatching(/during an incomplete restore[^]*unchanged/) };
  expect(await restore(file, target, '--match', 'h*')).toMatchObject(refusal);
  expect(await vedette(['restore', '--from', file, '--to-file', `${file}.new`])).toMatchObject(refusal);
  expect(await vedette(['backup', '--server', nameOf(source), '--to', `${file}.place`])).toMatchObject({
    status: 1,
    errors: expect.stringContaining('during an incomplete restore'),
  });
  expect(await vedette(['backups', `${file}.place`])).toMatchObject({
    status: 1,
    output: expect.stringContaining('incomplete, taken during a restore'),
  });
  expect(await restore(file, target, '--allow-incomplete')).toMatchObject({
    status: 0,
    errors: expect.stringContaining('during an incomplete restore'),
  });
  expect(await target.call('KEYS', '*')).toEqual(['half']);
});

test('a mistaken place or file is refused with a hint', async () => {
  const [server, folder] = [await start(), join(shared.directory, 'one-backup')];
  mkdirSync(folder);
  writeFileSync(join(folder, 'manifest.json'), '{}');
  const refusal = (text: string) => ({ status: 1, errors: expect.stringContaining(text) });
  expect(await restore(folder, server)).toMatchObject(refusal('is a single backup inside a backup location'));
  expect(await vedette(['restore', '--from', folder, '--to-file', '-'])).toMatchObject(
    refusal('needs a file'),
  );
  expect(await vedette(['backups', 's3:/bucket/prefix'])).toMatchObject(refusal('s3://BUCKET/PREFIX'));
});
