/** `vedette status`: each finding appears when a running group is broken in that way, and the verdict comes true. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startCluster, startSentinelTopology } from '../../src/index.js';
import type { FindingCode, Status } from '../../src/operations/monitoring/model/status.js';
import { makeLocalCertificates } from '../../src/base/platform/node/certificates/local-certificates.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { startSentinelTopology as startProcesses } from '../../src/apps/topologies/sentinel-topology.js';
import { addressOf, stopped, vedette, WAIT } from '../support/monitoring.js';
import { oracleEngine } from '../support/oracles.js';
import { freePort } from '../support/ports.js';
import { needs } from '../support/programs.js';

async function statusOf(args: readonly string[]): Promise<Status & { exit: number }> {
  const { output, exit } = await vedette('status', '--json', ...args);
  return { ...(JSON.parse(output) as Status), exit };
}

/** Waits for a finding, and checks the exit status that comes with it. */
async function finds(args: readonly string[], code: FindingCode, exit: number, fix: RegExp): Promise<void> {
  const look = async () => {
    const status = await statusOf(args);
    const found = status.findings.filter((finding) => finding.code === code);
    return { exit: status.exit, fix: found.flatMap(({ commands }) => commands).join('\n') };
  };
  await expect.poll(look, WAIT).toEqual({ exit, fix: expect.stringMatching(fix) as string });
}

async function group(options: Parameters<typeof startSentinelTopology>[0] = {}, ...more: string[]) {
  const topology = stopped(await startSentinelTopology({ downAfterMs: 60_000, ...options }));
  const [master, ...replicas] = topology.servers;
  const args = ['--sentinel', addressOf(topology.sentinels[0]), ...more];
  return { topology, master, replicas, sentinels: topology.sentinels, args };
}

test('a healthy group gets advice and status 0, and the named replica takes over', async () => {
  const { topology, master, replicas, args } = await group({ downAfterMs: 1000 });
  await replicas[1].call('CONFIG', 'SET', 'replica-priority', 1);
  await finds(args, 'one-host', 0, /vedette-sentinel/);
  await finds(args, 'no-persistence', 0, /data-loss-guards yes/);
  const { output } = await vedette('status', ...args);
  expect(output.replace(/\s+/g, ' ')).toContain(`${addressOf(replicas[1])} would take over in about 1.1 s`);
  expect(output.split('\n').filter((line) => line.length > 80)).toEqual([]);
  await master.kill();
  expect((await topology.waitForFailover()).port).toBe(replicas[1].port);
  await finds(args, 'member-down', 0, /vedette-server/);
  await master.restart();
  expect(await statusOf(args)).toMatchObject({
    exit: 1,
    findings: expect.arrayContaining([
      expect.objectContaining({ code: 'split-brain', title: expect.stringContaining('is being demoted') }),
    ]),
  });
});

test('settings, passwords, the backlog and announced addresses', async () => {
  const { master, replicas, sentinels, args } = await group({ password: 'secret' }, '--password', 'secret');
  await replicas[0].call('CONFIG', 'SET', 'maxmemory', '1gb', 'repl-backlog-size', '16kb');
  await master.call('CONFIG', 'SET', 'masterauth', 'other');
  await sentinels[1].call('SENTINEL', 'SET', 'mymaster', 'down-after-milliseconds', 70_000);
  await finds(args, 'settings-differ', 0, /maxmemory 0\n.*down-after-milliseconds 60000/);
  await finds(args, 'small-backlog', 0, /repl-backlog-size 1mb/);
  await finds(args, 'passwords-differ', 0, /masterauth PASSWORD/);
  expect(JSON.stringify(await statusOf(args))).not.toContain('secret');
  const { exit, causes } = await statusOf(args.slice(0, 2));
  expect([exit, causes.find(({ codes }) => codes.includes('no-access'))]).toMatchObject([
    1,
    { advice: [expect.stringContaining('--password')], commands: [] },
  ]);
  await replicas[1].call('CONFIG', 'SET', 'requirepass', 'odd');
  await expect.poll(async () => JSON.stringify(await statusOf(args)), WAIT).toMatch(/SET requirepass/);
  await replicas[1].call('CONFIG', 'SET', 'requirepass', 'secret');
  await replicas[1].call('CONFIG', 'SET', 'replica-announce-port', await freePort());
  await replicas[1].call('CLIENT', 'KILL', 'TYPE', 'master');
  await finds(args, 'unreachable-address', 0, /replica-announce-ip/);
  await replicas[0].call('CONFIG', 'SET', 'masterauth', 'wrong');
  await replicas[0].call('CLIENT', 'KILL', 'TYPE', 'master');
  await finds(args, 'broken-replication', 0, /INFO replication/);
});

test('voters that are missing, and frozen members', async () => {
  const { master, sentinels, args } = await group({ sentinels: 4, quorum: 2 }, '--timeout', '500');
  await finds(args, 'even-voters', 0, /vedette-sentinel/);
  await sentinels[3].kill();
  await finds(args, 'left-over-sentinels', 0, /SENTINEL RESET mymaster/);
  sentinels[2].pause();
  await finds(args, 'no-quorum', 1, /vedette-sentinel/);
  master.pause();
  // A master that hangs still has its port, so it cannot be started.
  await finds(args, 'master-down', 2, /^$/);
  await sentinels[0].kill();
  await finds(args, 'no-answer', 2, /PING/);
});

test('a durable group loses nothing, and is at risk without one server', async () => {
  const { replicas, args } = await group({ durable: true });
  const loss = async () => (await statusOf(args)).groups[0].verdict.loss;
  await expect.poll(loss, WAIT).toBe('No acknowledged write would be lost.');
  await replicas[0].kill();
  await finds(args, 'no-successor', 1, /vedette-server/);
});

test('a certificate near its end, and one beyond it', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-status-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { server } = makeLocalCertificates({ validFromMs: 0, validUntilMs: Date.now() + 86_400_000 });
  const file = join(directory, 'server.pem');
  writeFileSync(file, server.certificate + server.key);
  const { master, args } = await group({ sentinels: 1, dir: directory });
  const files = ['tls-cert-file', file, 'tls-key-file', file, 'tls-auth-clients', 'no'];
  await master.call('CONFIG', 'SET', ...files, 'tls-port', await freePort());
  await finds(args, 'certificate', 0, /tls-cert-file/);
  const expired = makeLocalCertificates({ validFromMs: 0, validUntilMs: 86_400_000 }).server;
  writeFileSync(file, expired.certificate + expired.key);
  await master.call('CONFIG', 'SET', ...files);
  await finds(args, 'certificate', 1, /tls-cert-file/);
});

test('text from members stays text', async () => {
  const { master, sentinels, args } = await group({ sentinels: 1 });
  await sentinels[0].call('SENTINEL', 'MONITOR', "a\x1b[2J';b", master.host, await freePort(), 2);
  const { output } = await vedette('status', '--all', ...args);
  expect(output).not.toContain('\x1b');
  expect(output).toContain(`'a\\x1b[2J'\\'';b'`);
});

test('a cluster with an open slot, a shard without a replica, and slots without a master', async () => {
  const cluster = stopped(await startCluster({ nodeTimeoutMs: 60_000 }));
  const [first, second] = cluster.nodes;
  const args = ['--cluster', addressOf(first)];
  await first.call('CLUSTER', 'SETSLOT', 5, 'MIGRATING', String(await second.call('CLUSTER', 'MYID')));
  await finds(args, 'open-slot', 0, /--cluster fix/);
  const [replica] = await cluster.replicasOf(second);
  await replica.call('CONFIG', 'SET', 'cluster-replica-no-failover', 'yes');
  await finds(args, 'no-successor', 1, /cluster-replica-no-failover no/);
  await replica.call('CLUSTER', 'REPLICATE', String(await first.call('CLUSTER', 'MYID')));
  await finds(args, 'no-replica', 1, /add-node/);
  await first.call('CLUSTER', 'DELSLOTS', 7);
  await finds(args, 'uncovered-slots', 2, /--cluster fix/);
  await second.kill();
  await finds(args, 'no-quorum', 2, /vedette-server/);
});

test('a cluster node is recognized by its address alone', async () => {
  const cluster = stopped(await startCluster());
  const { mode, members } = await statusOf([addressOf(cluster.nodes[0])]);
  expect([mode, members.length]).toEqual(['cluster', cluster.nodes.length]);
});

test.each([
  ["the servers' password", ['--password', 'secret']],
  ['a password of its own', ['--password', 'other', '--sentinel-password', 'secret']],
])('a Valkey sentinel with %s is recognized by its address alone', async (_, login) => {
  needs('valkey9');
  const valkey = [oracleEngine('valkey9')];
  const topology = await startProcesses(createNodePlatform(), { servers: valkey, sentinels: valkey });
  onTestFinished(() => topology.close());
  const [sentinel] = topology.sentinels;
  await sentinel.call('ACL', 'SETUSER', 'default', 'resetpass', '>secret');
  const { mode } = await statusOf([addressOf(sentinel.address), ...login]);
  expect(mode).toBe('sentinel');
});

test('a group of stock Redis', async () => {
  needs('redis');
  const stock = ['stock', 'stock', 'stock'] as const;
  const topology = await startProcesses(createNodePlatform(), { servers: stock, sentinels: stock });
  onTestFinished(() => topology.close());
  const args = ['--sentinel', addressOf(topology.sentinels[0].address)];
  await finds(args, 'no-persistence', 0, /appendonly yes/);
  for (const replica of topology.servers.slice(1))
    await replica.call('CONFIG', 'SET', 'replica-priority', '0');
  await finds(args, 'no-successor', 1, /replica-priority 100/);
});
