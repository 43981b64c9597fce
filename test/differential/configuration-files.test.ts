/** This server starts from the redis.conf, sentinel.conf, ACL file and nodes.conf of Redis 8.8 and Valkey 9.1, and they from its. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { CURRENT_ORACLES, oracleProgram } from '../support/oracles.js';
import { freePort } from '../support/ports.js';
import type { TestReply } from '../support/resp.js';
import { OUR_SERVER, RunningServer, type RawClient } from '../support/running-server.js';
import { expectSame } from './differences.js';

let directory: string;
const running: RunningServer[] = [];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-files-'));
});

afterEach(async () => {
  await stopAll();
  rmSync(directory, { recursive: true, force: true });
});

async function stopAll(): Promise<void> {
  await Promise.all(running.splice(0).map((server) => server.stop()));
}

/** Ends the server that runs, so that the next one can take its files. */
async function replaceBy(start: () => Promise<RunningServer>): Promise<RawClient> {
  await stopAll();
  running.push(await start());
  return running[0].connect();
}

function valuesOf(pairs: TestReply): Record<string, TestReply> {
  const list = pairs as TestReply[];
  return Object.fromEntries(list.flatMap((name, at) => (at % 2 === 0 ? [[String(name), list[at + 1]]] : [])));
}

describe.each(CURRENT_ORACLES)('the files of %s', (oracle) => {
  const stock = oracleProgram(oracle);

  test('a redis.conf with every directive gives the same values, and is read again after a rewrite', async () => {
    const settings = 'enable-debug-command yes\nsave ""\nmasterauth secret\nhide-user-data-from-log yes\n';
    const rewritten = (): string =>
      readFileSync(running[0].configurationFile, 'latin1').replace(/^(port|dir|bind) .*$/gm, '');
    const first = await replaceBy(() => RunningServer.startFromFile(stock, settings));
    await first.call('debug', 'config-rewrite-force-all');
    const names = [...rewritten().matchAll(/^[a-z]\S*/gm)].map(([name]) => name);
    expect(names.length).toBeGreaterThan(180);
    const values = valuesOf(await first.call('config', 'get', ...names));
    let client = first;
    for (const program of [OUR_SERVER, stock]) {
      const text = rewritten();
      client = await replaceBy(() => RunningServer.startFromFile(program, text));
      expect(valuesOf(await client.call('config', 'get', ...names))).toEqual(values);
      expect(await client.call('config', 'rewrite')).toBe('OK');
    }
  });

  test('an ACL file that names every command and category is loaded, and saved with all its rules', async () => {
    const path = join(directory, 'users.acl');
    writeFileSync(path, '');
    const start = (program: string) => (): Promise<RunningServer> =>
      RunningServer.startIn(directory, program, '--aclfile', path);
    const first = await replaceBy(start(stock));
    const commands = (await first.call('command', 'list')) as string[];
    const categories = (await first.call('acl', 'cat')) as string[];
    await first.call('acl', 'setuser', 'allowed', ...commands.sort().map((name) => `+${name}`));
    await first.call('acl', 'setuser', 'denied', '+@all', ...commands.map((name) => `-${name}`));
    await first.call('acl', 'setuser', 'grouped', ...categories.map((name) => `+@${name}`), '(+get ~a)');
    if (oracle === 'valkey9') await first.call('acl', 'setuser', 'tenant', 'db=3,5', '(resetdbs +get)');
    const users = String(await first.call('acl', 'list')).toLowerCase();
    expect(await first.call('acl', 'save')).toBe('OK');
    expect(await (await replaceBy(start(OUR_SERVER))).call('acl', 'save')).toBe('OK');
    expect(String(await (await replaceBy(start(stock))).call('acl', 'list')).toLowerCase()).toBe(users);
  });

  test('a sentinel.conf keeps its settings and its identity on the way here and back', async () => {
    const path = join(directory, 'sentinel.conf');
    const reboot = `${oracle === 'valkey9' ? 'primary' : 'master'}-reboot-down-after-period`;
    const lines = [
      `monitor m 127.0.0.1 ${await freePort()} 2`,
      `${reboot} m 7`,
      'auth-pass m secret',
      'parallel-syncs m 3',
    ];
    writeFileSync(path, lines.map((line) => `sentinel ${line}\n`).join(''));
    const states: string[][] = [];
    for (const program of [stock, OUR_SERVER, stock]) {
      const client = await replaceBy(() => RunningServer.startSentinelIn(directory, program));
      expect(await client.call('sentinel', 'flushconfig')).toBe('OK');
      const text = readFileSync(path, 'latin1').replaceAll('primary-', 'master-').replaceAll('"', '');
      // Valkey adds a line with its own name of the period to the one with the older name.
      states.push([...new Set(text.split('\n'))].filter((line) => line.startsWith('sentinel ')).sort());
    }
    expect(states[0]).toContain('sentinel master-reboot-down-after-period m 7');
    expect(states).toEqual([states[0], states[0], states[0]]);
  });

  test('a nodes.conf keeps the id, the name and the slots of the node on the way here and back', async () => {
    const options = ['--cluster-enabled', 'yes', '--cluster-announce-human-nodename', 'blue'];
    if (oracle === 'valkey9') {
      options.push('--availability-zone', 'a', '--cluster-announce-client-ipv4', '127.0.0.1');
      options.push('--cluster-announce-client-ipv6', '::1', '--cluster-announce-client-port', '7');
    }
    const states: unknown[] = [];
    for (const program of [stock, OUR_SERVER, stock]) {
      const busPort = String(await freePort());
      const client = await replaceBy(() =>
        RunningServer.startIn(directory, program, ...options, '--cluster-port', busPort),
      );
      if (states.length === 0) await client.call('cluster', 'addslotsrange', 5, 99);
      expect(await client.call('cluster', 'saveconfig')).toBe('OK');
      const text = readFileSync(join(directory, 'nodes.conf'), 'latin1');
      states.push(
        [/^\w{40}/, /nodename=\w+/, /shard-id=\w+/, / connected .*/].map((part) => part.exec(text)?.[0]),
      );
    }
    expect(states[0]).toContain(' connected 5-99');
    expectSame(oracle, 'nodes.conf', states.slice(1), [states[0], states[0]]);
  });
});
