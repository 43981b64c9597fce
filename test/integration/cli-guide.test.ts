/** Runs the usual command lines of vedette-cli in a shell, while another client writes. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';
import { SteadyWriter } from '../support/steady-writer.js';

const ROOT = resolve(import.meta.dirname, '../..');
const directory = mkdtempSync(join(tmpdir(), 'vedette-cli-guide-'));
let server: RunningServer;
let writer: SteadyWriter;

beforeAll(async () => {
  const options = ['--maxmemory-policy', 'allkeys-lfu', '--repl-diskless-sync-delay', '0'];
  server = await RunningServer.start(OUR_SERVER, ...options);
  // In a database of its own, so that the commands see only their own keys.
  writer = new SteadyWriter(new Redis({ host: '127.0.0.1', port: server.port, db: 9 }));
  await writer.progress();
});

afterAll(async () => {
  writer.close();
  await server.stop();
  rmSync(directory, { recursive: true });
});

/** Runs a line in a shell that stops at the first error. Resolves to the output. */
function shell(line: string): Promise<string> {
  const command = line
    .replaceAll('6379', String(server.port))
    .replaceAll('vedette-cli ', `vedette-cli -p ${server.port} `);
  const environment = { ...process.env, PATH: `${join(ROOT, 'bin')}:${process.env.PATH}`, HOME: directory };
  return new Promise((done, fail) => {
    const child = execFile(
      'sh',
      ['-ec', command],
      { cwd: directory, env: environment },
      (error, output, errors) => {
        if (error === null) done(output);
        else fail(new Error(`${command}\n${output}${errors}`));
      },
    );
    child.stdin?.end();
  });
}

/** Each line, and its output if that is checked. */
const LINES: [line: string, output?: RegExp][] = [
  ["vedette-cli SET greeting 'hello'"],
  ['vedette-cli GET greeting', /^hello\n$/],
  ['vedette-cli -r 3 -i 0.01 INCR counter', /^1\n2\n3\n$/],
  ['vedette-cli --json HELLO 3', /^\{"server":"redis"/],
  ['vedette-cli -n 1 --no-raw LRANGE nothing 0 -1', /^\(empty array\)\n$/],
  ["echo 'from a pipe' | vedette-cli -x SET text"],
  ["printf 'PING\\nGET greeting\\n' | vedette-cli"],
  ['vedette-cli -u redis://127.0.0.1:6379/1 DBSIZE'],
  ['vedette-cli help set', /SET.*key value \[NX\|XX\|/],
  ['vedette-cli help @hyperloglog'],
  ['vedette-cli -t 5 PING', /^PONG\n$/],
  ["vedette-cli --scan --pattern 'count*'", /^counter\n$/],
  ['vedette-cli --bigkeys', /Sampled 3 keys in the keyspace!/],
  ['vedette-cli --memkeys'],
  ['vedette-cli --hotkeys', /keyname: "counter"/],
  ['vedette-cli --latency --csv -i 0.2'],
  ['vedette-cli --intrinsic-latency 1'],
  ['vedette-cli --stat -i 0.1 | head -3', /^-+ data .*\nkeys .*\n7 .*\n$/],
  ["printf 'SET a 1\\r\\nSET b 2\\r\\n' | vedette-cli --pipe"],
  ['vedette-cli --rdb copy.rdb'],
  ['vedette-cli --functions-rdb functions.rdb'],
  ["echo 'return {KEYS[1], ARGV[1]}' > script.lua"],
  ['vedette-cli --eval script.lua key , argument', /^key\nargument\n$/],
  ['vedette-cli --quoted-input ECHO \'"\\xff\\xe9"\''],
  ['vedette-cli -- ECHO --env-file', /^--env-file\n$/],
];

// The order matters, because later commands read the data of earlier ones.
test.each(LINES)('%s', async (line, output = /(?:)/) => {
  expect(await shell(line)).toMatch(output);
});

test('the commands have not disturbed the other client', async () => {
  expect(await writer.lostWrites()).toEqual([]);
  expect(writer.errors).toEqual([]);
});

test('a server starts from the saved snapshot', async () => {
  const restored = await RunningServer.startIn(directory, OUR_SERVER, '--dbfilename', 'copy.rdb');
  onTestFinished(() => restored.stop());
  const client = restored.connectRedis();
  expect(await client.get('greeting')).toBe('hello');
  expect(await client.info('keyspace')).toContain('db9:keys=4');
});
