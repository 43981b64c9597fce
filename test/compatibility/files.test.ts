/** The files that a released version wrote open whole: data, logs, users, and the memory of sentinels and cluster nodes. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';
import { moveToFreePorts, nodesWithSlots } from './recorded-ports.js';
import { contentsOf, filesOf, releasesWith } from './release-archives.ts';

interface Contents {
  readonly data: {
    readonly digest: string;
    readonly keyCounts: readonly string[];
    readonly functions: unknown;
    readonly users: readonly string[];
  };
  readonly sentinel: { readonly id: string; readonly epoch: string; readonly address: readonly string[] };
  readonly cluster: { readonly id: string; readonly nodes: string };
}

let directory = '';
let server: RunningServer | undefined;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-released-'));
});
afterEach(async () => {
  await server?.stop();
  server = undefined;
  rmSync(directory, { recursive: true, force: true });
});

describe.each(releasesWith('dump.rdb'))('a file of release %s', (release) => {
  const files = filesOf(release);
  const { data, sentinel, cluster } = contentsOf<Contents>(release);
  const copy = (name: string): void => cpSync(join(files, name), join(directory, name), { recursive: true });

  async function expectDataset(): Promise<void> {
    const client = server!.connectRedis();
    expect(await client.call('DEBUG', 'DIGEST')).toBe(data.digest);
    expect((await client.info('keyspace')).match(/^db\d+:keys=\d+/gm)).toEqual(data.keyCounts);
    expect(await client.pexpiretime('base:expiring')).toBe(4_102_444_800_000);
    expect(await client.call('FUNCTION', 'LIST', 'WITHCODE')).toEqual(data.functions);
  }

  test('that is a snapshot gives the same dataset', async () => {
    copy('dump.rdb');
    server = await RunningServer.startIn(directory, OUR_SERVER, '--enable-debug-command', 'yes');
    await expectDataset();
  });

  test('that is an append-only log gives the same dataset', async () => {
    copy('appendonlydir');
    const options = ['--enable-debug-command', 'yes', '--appendonly', 'yes'];
    server = await RunningServer.startIn(directory, OUR_SERVER, ...options);
    await expectDataset();
  });

  test('that is an ACL file gives the same users', async () => {
    copy('users.acl');
    server = await RunningServer.startIn(directory, OUR_SERVER, '--aclfile', join(directory, 'users.acl'));
    expect(await server.connectRedis().acl('LIST')).toEqual(data.users);
  });

  test('that is a sentinel.conf gives the same identity, epochs, servers and sentinels', async () => {
    const lines = readFileSync(join(files, 'sentinel.conf'), 'utf8').split('\n');
    const places = /^(port|dir|logfile|bind|bind-source-addr) /;
    const text = lines.filter((line) => !places.test(line)).join('\n');
    writeFileSync(join(directory, 'sentinel.conf'), text);
    const ports = await moveToFreePorts(directory);
    server = await RunningServer.startSentinelIn(directory);
    const client = server.connectRedis();
    expect(await client.call('SENTINEL', 'MYID')).toBe(sentinel.id);
    expect(await client.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster')).toEqual([
      '127.0.0.1',
      String(ports.get(Number(sentinel.address[1]))),
    ]);
    const [master] = (await client.call('SENTINEL', 'MASTERS')) as string[][];
    const field = (name: string): string => master[master.indexOf(name) + 1];
    expect(field('config-epoch')).toBe(sentinel.epoch);
    expect([field('num-slaves'), field('num-other-sentinels')]).toEqual(['2', '2']);
  });

  test('that is a nodes.conf gives the same view of the cluster', async () => {
    copy('nodes.conf');
    await moveToFreePorts(directory);
    server = await RunningServer.startIn(directory, OUR_SERVER, '--cluster-enabled', 'yes');
    const nodes = (await server.connectRedis().call('CLUSTER', 'NODES')) as string;
    expect(nodesWithSlots(nodes)).toEqual(nodesWithSlots(cluster.nodes));
  });
});
