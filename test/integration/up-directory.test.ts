/** `vedette up --dir`: the next run continues with the topology of the previous one. */
import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { runVedette } from '../../src/apps/vedette/program.js';
import { platformInOneSession } from '../support/one-session.js';
import { freeFirstPort } from '../support/ports.js';
import { needsEngines } from '../support/programs.js';
import { RunningServer } from '../support/running-server.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';

const platform = platformInOneSession();
const ENGINES = ['vedette', 'stock'] as const;
/** The timeout is shortened only after the crash, because a busy machine would cause a failover before it. */
const SMALL = ['--replicas', '1', '--sentinels', '3', '--down-after', '30000'];
/** For tests without a failover. A single sentinel does not wait for hello messages. */
const SMALLEST = ['--replicas', '1', '--sentinels', '1'];

let root = '';
let directory = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'vedette-up-'));
  directory = join(root, 'kept');
});
afterEach(() => rmSync(root, { recursive: true }));

/**
 * Runs a shell command against the topology in the directory. Resolves to its output; rejects with the errors of
 * `vedette up`.
 */
async function up(kind: string, command: string, ...flags: readonly string[]): Promise<string> {
  const terminal = new ScriptedTerminal(false);
  const file = join(root, 'output');
  const all = ['up', kind, '--dir', directory, ...flags, '--exec', `(${command}) > ${file}`];
  const status = await runVedette(platform, terminal, all);
  if (terminal.errors !== '') throw new Error(terminal.errors);
  expect(status).toBe(0);
  return readFileSync(file, 'utf8');
}

const CLI = 'bin/vedette-cli -p';
/** A command that kills the server at this port. */
const crash = (port: string): string =>
  `kill -9 $(${CLI} ${port} info server | tr -d '\\r' | sed -n s/^process_id://p)`;
/** Outlasts the 30 s for which a sentinel rests after a stall, and then fails. */
const until = (condition: string): string =>
  `i=0; until ${condition}; do [ $((i += 1)) -lt 300 ] || exit 1; sleep 0.3; done`;

describe.each(ENGINES)('with %s servers', (engine) => {
  needsEngines(engine);
  test('the next run has the data, ports and roles after a failover, even if the directory was moved', async () => {
    const port = await freeFirstPort(2, 20_000);
    const start = [...SMALL, '--engine', engine, '--port', String(port)];
    const failOver = [
      `${CLI} ${port} set before 1`,
      until(`[ "$(${CLI} ${port + 1} get before)" = 1 ]`),
      crash(String(port)),
      ...[0, 1, 2].map(
        (index) => `${CLI} ${port + 20_000 + index} sentinel set mymaster down-after-milliseconds 2000`,
      ),
      until(`${CLI} ${port + 1} set after 2 | grep -q OK`),
    ].join('; ');
    await up('sentinel', failOver, ...start);

    const moved = join(root, 'moved');
    cpSync(directory, moved, { recursive: true, filter: (path) => !path.endsWith('.lock') });
    rmSync(directory, { recursive: true });
    directory = moved;
    const look = `echo $VEDETTE_MASTER $VEDETTE_SERVERS $VEDETTE_SENTINELS; ${CLI} $VEDETTE_MASTER_PORT mget before after`;
    const servers = `127.0.0.1:${port},127.0.0.1:${port + 1}`;
    const sentinels = [0, 1, 2].map((index) => `127.0.0.1:${port + 20_000 + index}`).join();
    // With the short timeout a slow start would cause another failover.
    expect(await up('sentinel', look, '--engine', engine, '--down-after', '30000')).toBe(
      `127.0.0.1:${port + 1} ${servers} ${sentinels}\n1\n2\n`,
    );
  });

  test('the next run of a cluster has the data after a failover', async () => {
    const port = await freeFirstPort(6, 10_000);
    const start = ['--engine', engine, '--port', String(port), '--node-timeout', '500'];
    const get = 'for key in a b c; do bin/vedette-cli -c -p $VEDETTE_PORT get $key; done';
    // The keys belong to slots of different masters: c to 7365, b to 3300, a to 15495.
    const failOver = [
      `for key in a b c; do bin/vedette-cli -c -p ${port} set $key 1; done`,
      until(`[ "$(${CLI} ${port + 3} dbsize)" = 1 ]`),
      crash(String(port)),
      until(`bin/vedette-cli -c -p ${port + 1} set b 2 | grep -q OK`),
    ].join('; ');
    await up('cluster', failOver, ...start);
    expect(await up('cluster', get, '--engine', engine)).toBe('1\n2\n1\n');
  });
});

test('a second run in the same directory is refused, and a run after a killed one continues', async () => {
  const port = await freeFirstPort(2, 20_000);
  const flags = ['up', 'sentinel', '--dir', directory, ...SMALLEST, '--port', String(port), '--json'];
  const running = spawn('bin/vedette', flags, { stdio: ['ignore', 'pipe', 'inherit'] });
  await new Promise((resolve) => running.stdout.once('data', resolve));
  await expect(up('sentinel', 'true')).rejects.toThrow(`${directory} is in use by another vedette up`);
  const client = spawn('bin/vedette-cli', ['-p', String(port), 'set', 'key', 'value'], { stdio: 'ignore' });
  expect(await new Promise((resolve) => client.once('exit', resolve))).toBe(0);
  running.kill('SIGKILL');
  await new Promise((resolve) => running.once('exit', resolve));
  expect(await up('sentinel', `${CLI} $VEDETTE_MASTER_PORT get key`)).toBe('value\n');
});

test('options that contradict the topology in the directory are refused', async () => {
  const port = await freeFirstPort(2, 20_000);
  await up('sentinel', 'true', ...SMALLEST, '--port', String(port));
  await expect(up('sentinel', 'true', '--replicas', '2')).rejects.toThrow(
    /holds a master, 1 replica, 1 sentinel with --replicas 1\.\nOmit these options/,
  );
  await expect(up('sentinel', 'true', '--port', '7000')).rejects.toThrow(`with --port ${port}.`);
  // Options with the same numbers are accepted.
  expect(await up('sentinel', 'echo yes', ...SMALLEST, '--port', String(port))).toBe('yes\n');
});

test('an interrupted first start begins again', async () => {
  const port = await freeFirstPort(3, 10_000);
  mkdirSync(join(directory, 'node-1'), { recursive: true });
  writeFileSync(join(directory, 'node-1', 'member.conf'), 'port 1\n');
  writeFileSync(join(directory, 'unfinished-node'), '');
  await up('cluster', 'true', '--replicas', '0', '--port', String(port));
  expect(existsSync(join(directory, 'unfinished-node'))).toBe(false);
  expect(readFileSync(join(directory, 'node-1', 'member.conf'), 'utf8')).toContain(`port ${port}\n`);
});

test("a directory without logs is opened with its newest snapshot, even if it is a replica's", async () => {
  needsEngines('stock');
  const port = await freeFirstPort(2, 20_000);
  await up('sentinel', 'true', ...SMALLEST, '--port', String(port));
  // Earlier versions wrote no log. They left a snapshot that the replica had received from its master.
  for (const server of ['server-1', 'server-2']) {
    const place = join(directory, server);
    const configuration = readFileSync(join(place, 'member.conf'), 'utf8');
    writeFileSync(join(place, 'member.conf'), configuration.replace(/appendonly yes/g, 'appendonly no'));
    rmSync(join(place, 'appendonlydir'), { recursive: true });
    rmSync(join(place, 'dump.rdb'), { force: true });
  }
  const source = await RunningServer.start('redis-server');
  const client = source.connectRedis();
  await client.set('key', 'value');
  await client.save();
  cpSync(join(source.directory, 'dump.rdb'), join(directory, 'server-2', 'dump.rdb'));

  await source.stop();
  const get = `${CLI} $VEDETTE_MASTER_PORT get key`;
  expect(await up('sentinel', get)).toBe('value\n');
  expect(await up('sentinel', get)).toBe('value\n');
});

test.each(['sentinel', 'cluster'])(
  'a durable %s topology stays durable in the next run, and a plain one becomes durable with the option',
  async (kind) => {
    const port = await freeFirstPort(9, 20_000);
    // After the restart another node may lead the shard that has the key, so the client follows redirections.
    const shell = `${CLI} ${port} -c`;
    const ask = `${shell} info replication | tr -d '\\r' | grep -E '^(durable_members|min_replicas)'`;
    const inMode = 'min_replicas_to_acknowledge:1\ndurable_members:3\ndurable_members_changing:0\n';
    const start = [
      '--port',
      String(port),
      ...(kind === 'cluster' ? ['--replicas', '2'] : ['--sentinels', '1']),
    ];
    expect(await up(kind, `${shell} set {06S}key 1`, ...start)).toBe('OK\n');
    expect(await up(kind, ask, '--durable')).toContain(inMode);
    // A node that leads tells more than a replica does.
    expect(await up(kind, `${ask}; ${shell} get {06S}key`)).toMatch(new RegExp(`^${inMode}(.*\\n)*1\\n$`));
  },
);
