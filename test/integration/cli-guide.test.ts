/** Runs every command of docs/reference/programs.md as written, except for the port and the directory, while another client writes. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parseCommandLine } from '../../src/apps/vedette-cli/options.js';
import { shellBlocks, textOf } from '../support/documentation.js';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';
import { SteadyWriter } from '../support/steady-writer.js';

const ROOT = resolve(import.meta.dirname, '../..');
const PAGE = 'docs/reference/programs.md#vedette-cli';
const [START, ...BLOCKS] = shellBlocks(PAGE) as [string, ...string[]];
const directory = mkdtempSync(join(tmpdir(), 'vedette-cli-guide-'));
let server: RunningServer;
let writer: SteadyWriter;

beforeAll(async () => {
  const options = ['--maxmemory-policy', 'allkeys-lfu', '--repl-diskless-sync-delay', '0'];
  server = await RunningServer.start(OUR_SERVER, ...options);
  // In a database of its own, so that the page's commands see only their own keys.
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

const OUTPUTS: Readonly<Record<string, RegExp>> = {
  'vedette-cli GET greeting': /^hello\n$/,
  'vedette-cli -r 3 -i 0.01 INCR counter': /^1\n2\n3\n$/,
  'vedette-cli --json HELLO 3': /^\{"server":"redis"/,
  'vedette-cli -n 1 --no-raw LRANGE nothing 0 -1': /^\(empty array\)\n$/,
  'vedette-cli -t 5 PING': /^PONG\n$/,
  'vedette-cli -- ECHO --env-file': /^--env-file\n$/,
  'vedette-cli help set': /SET.*key value \[NX\|XX\|/,
  "vedette-cli --scan --pattern 'count*'": /^counter\n$/,
  'vedette-cli --bigkeys': /Sampled 3 keys in the keyspace!/,
  'vedette-cli --hotkeys': /keyname: "counter"/,
  'vedette-cli --stat -i 0.1 | head -3': /^-+ data .*\nkeys .*\n7 .*\n$/,
  'vedette-cli --eval script.lua key , argument': /^key\nargument\n$/,
};

test("the page's command for starting a server is correct", () => {
  expect(START).toBe('vedette-server --port 6379 --maxmemory-policy allkeys-lfu &\n');
});

const LINES = BLOCKS.flatMap((block) => block.trim().split('\n'));

test('the page has the commands that are tested here', () => {
  expect(Object.keys(OUTPUTS).filter((line) => !LINES.includes(line))).toEqual([]);
});

// The order matters, because later commands read the data of earlier ones.
test.each(LINES)('%s', async (line) => {
  expect(await shell(line)).toMatch(OUTPUTS[line] ?? /(?:)/);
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

test('every option on the page exists', () => {
  const page = textOf(PAGE);
  const named = new Set([...page.matchAll(/(?<![\w-])--[a-z][a-z-]*/g)].map(([name]) => name));
  for (const name of ['--port', '--maxmemory-policy', '--env-file']) named.delete(name);
  expect(named.size).toBeGreaterThan(15);
  for (const name of named) expect(() => parseCommandLine([name, '1', 'PING'])).not.toThrow(/Unrecognized/);
});
