/** Runs the script that `vedette status --harden` prints while a client writes, and then checks what it has promised. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import type { Member } from '../../src/apps/topologies/member.js';
import type { Engine } from '../../src/apps/topologies/programs.js';
import { env } from '../support/dashboard.js';
import { addressOf, vedette, WAIT } from '../support/monitoring.js';
import { needs } from '../support/programs.js';
import { SteadyWriter } from '../support/steady-writer.js';
import { AUTH_PASS, Deployment, LOGINS, NAME, PASSWORD, wordsOf } from './mistakes/deployment.js';

/** So long that only a failover without the timeout ends within a test. */
const TIMEOUT_MS = 600_000;
const LONG_TIMEOUT = `sentinel down-after-milliseconds ${NAME} ${TIMEOUT_MS}`;
const QUICK_SYNC = 'repl-diskless-sync-delay 0';
/** The users that the manual of Redis recommends. */
const USERS = [
  'user replica on >replica-secret +psync +replconf +ping',
  'user sentinel on >sentinel-secret allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info +client|setname +client|kill +script|kill',
];
const AS_REPLICA = ['masteruser replica', 'masterauth replica-secret'];
const AS_SENTINEL = [`sentinel auth-user ${NAME} sentinel`, `sentinel auth-pass ${NAME} sentinel-secret`];

function deployed(engine: Engine): Deployment {
  needs('posix');
  const deployment = new Deployment(engine);
  onTestFinished(() => deployment.close());
  return deployment;
}

/** The output of `vedette status` in one line, once all instances know each other. */
async function healthyStatus({ flags, members }: Deployment): Promise<string> {
  let text = '';
  const read = async () => (text = (await vedette('status', ...flags)).output.replace(/\s+/g, ' '));
  await expect.poll(read, WAIT).toMatch(new RegExp(`^HEALTHY(.*?:\\d+ \\w+ up ){${members.length}}`));
  return text;
}

async function scriptOf({
  flags,
}: Deployment): Promise<{ commands: string; comments: string; text: string }> {
  const { exit, output: text } = await vedette('status', '--harden', ...flags);
  expect(exit, text).toBe(0);
  expect(text).not.toMatch(/(replica|sentinel)-secret|-a \w|--password /);
  const comments = text.match(/(?<=^# ).*/gm)!.join(' ');
  return { text, comments, commands: text.replace(/^(#.*)?\n/gm, '') };
}

async function runUnder(writer: SteadyWriter, script: string, variables: object = {}): Promise<void> {
  await writer.progress();
  const options = { env: { ...env, VEDETTE_PASSWORD: PASSWORD, ...variables } };
  const { stderr } = await promisify(execFile)('sh', ['-ec', script], options);
  await writer.progress();
  expect([stderr, writer.errors]).toEqual(['', []]);
}

function writerAt(client: Redis | Cluster): SteadyWriter {
  const writer = new SteadyWriter(client);
  onTestFinished(() => writer.close());
  return writer;
}

function writerOf({ sentinels }: Deployment, sentinelPassword?: string): SteadyWriter {
  const addresses = sentinels.map(({ address }) => address);
  const options = { name: NAME, password: PASSWORD, sentinelPassword, maxRetriesPerRequest: null };
  return writerAt(new Redis({ sentinels: addresses, ...options }));
}

function fileOf({ configurationFile }: Member): string {
  return readFileSync(configurationFile, 'latin1');
}

test('a group with the users of Redis loses no write in a crash afterwards, and does not wait for the timeout', async () => {
  const deployment = deployed('vedette');
  await deployment.startGroup({
    servers: (index) => [`requirepass ${PASSWORD}`, QUICK_SYNC, ...USERS, ...(index === 0 ? [] : AS_REPLICA)],
    sentinels: [LONG_TIMEOUT, ...AS_SENTINEL],
  });
  const { servers, sentinels } = deployment;
  const before = await healthyStatus(deployment);
  expect(before).toContain(
    'Exposure: A crash costs about 10 min of downtime and the unreplicated writes, and a partition all writes at the isolated master. --harden',
  );
  expect(before).toMatch(/Access: No password protects the sentinels \S+, \S+ and \S+, so anybody/);
  const { text, comments } = await scriptOf(deployment);
  expect(comments).toContain('add it as requirepass');
  const writer = writerOf(deployment);
  await runUnder(writer, text);

  expect(await healthyStatus(deployment)).not.toContain('Exposure');
  expect((await scriptOf(deployment)).commands).toBe('');
  for (const server of servers)
    for (const line of [
      /^min-replicas-to-acknowledge 1/m,
      /^appendonly yes/m,
      /^masterauth "?replica-secret/m,
      /^user sentinel .*\+failover/m,
    ])
      expect(fileOf(server)).toMatch(line);
  expect(fileOf(sentinels[0])).toContain(`down-when-refused ${NAME} yes`);
  await servers[0].kill();
  expect(await writer.lostWrites()).toEqual([]);
});

test('after an interruption the remaining steps are printed', async () => {
  const deployment = deployed('vedette');
  await deployment.startGroup({ servers: [...LOGINS, QUICK_SYNC], sentinels: [AUTH_PASS] });
  await healthyStatus(deployment);
  const lines = (await scriptOf(deployment)).commands.split('\n');
  const doneCount = lines.findIndex((line) => line.includes('min-replicas-to-acknowledge')) + 1;
  const writer = writerOf(deployment);
  await runUnder(writer, lines.slice(0, doneCount).join('\n'));
  const { commands } = await scriptOf(deployment);
  expect(commands).toBe(lines.slice(doneCount).join('\n'));
  await runUnder(writer, commands);
  expect(await healthyStatus(deployment)).toContain('No acknowledged write would be lost');
});

test('a replica of a replica gets no steps', async () => {
  const deployment = deployed('vedette');
  await deployment.startGroup({ servers: [QUICK_SYNC] });
  await healthyStatus(deployment);
  const [, middle, last] = deployment.servers;
  await last.call('REPLICAOF', ...wordsOf(middle).split(' '));
  await deployment.untilInfo(middle, /state=online/);
  const { exit, output } = await vedette('status', '--harden', ...deployment.flags);
  expect([exit, output]).toEqual([1, expect.stringMatching(/^No steps are safe now\./)]);
});

test('stock servers get only what they support, and sentinels with their own password are not called open', async () => {
  const deployment = deployed('vedette');
  const start = async (name: string, lines: readonly string[]): Promise<Member> => {
    const users = `${deployment.directory}/${name}.acl`;
    writeFileSync(users, [`user default on >${PASSWORD} ~* &* +@all`, ...USERS, ''].join('\n'));
    const directives = [`aclfile ${users}`, QUICK_SYNC, ...AS_REPLICA, ...lines];
    const server = await deployment.start('stock', directives, { password: PASSWORD });
    deployment.servers.push(server);
    return server;
  };
  mkdirSync(deployment.directory, { recursive: true });
  const master = await start('a', []);
  for (const name of ['b', 'c']) await start(name, [`replicaof ${wordsOf(master)}`]);
  await deployment.untilInfo(master, /(state=online[^]*){2}/);
  await deployment.startSentinels({ sentinels: [LONG_TIMEOUT, 'requirepass other', ...AS_SENTINEL] });
  deployment.flags.push('--password', PASSWORD, '--sentinel-password', 'other');
  expect(await healthyStatus(deployment)).not.toContain('Access:');
  const { text, commands, comments } = await scriptOf(deployment);
  expect(commands).not.toMatch(/acknowledge|appendonly/);
  expect(comments).toContain('Lossless failovers need vedette-server');
  const writer = writerOf(deployment, 'other');
  await runUnder(writer, text, { VEDETTE_SENTINEL_PASSWORD: 'other' });

  expect(await healthyStatus(deployment)).toContain('a partition about 10 s of writes');
  expect(readFileSync(`${deployment.directory}/b.acl`, 'latin1')).toMatch(/^user sentinel .*\+failover/m);
  await master.kill();
  await writer.progress();
});

test('a stock group with one replica gets notes and no commands, and a group at risk gets neither', async () => {
  const deployment = deployed('stock');
  const master = await deployment.startServer([...LOGINS, QUICK_SYNC]);
  const replica = await deployment.startServer([...LOGINS, `replicaof ${wordsOf(master)}`]);
  await deployment.untilInfo(master, /state=online/);
  await deployment.startSentinels({ sentinels: [AUTH_PASS] });
  expect(await healthyStatus(deployment)).toContain('No password protects the sentinels');
  const { commands, comments } = await scriptOf(deployment);
  expect(commands).toBe('');
  expect(comments).toContain(`Give ${addressOf(master.address)} at least two replicas`);
  expect(comments).toContain('need vedette-sentinel');

  await replica.kill();
  expect(await vedette('status', '--harden', ...deployment.flags)).toEqual({
    exit: 1,
    output: expect.stringMatching(/^No steps are safe now\./) as string,
  });
});

test('a cluster gets fast failovers and a closed bus, and durable mode where a shard has two replicas', async () => {
  const deployment = deployed('vedette');
  const lines = [`requirepass ${PASSWORD}`, QUICK_SYNC, USERS[0], ...AS_REPLICA];
  await deployment.startCluster(lines);
  const { servers } = deployment;
  const [master] = servers;
  const second = await deployment.startNode(lines);
  await second.call('CLUSTER', 'MEET', ...wordsOf(master).split(' '));
  const id = String(await master.call('CLUSTER', 'MYID'));
  await expect.poll(() => second.call('CLUSTER', 'REPLICATE', id), WAIT).toBe('OK');
  await deployment.untilInfo(master, /(state=online[^]*){2}/);
  for (const node of servers)
    await expect.poll(() => node.call('CLUSTER', 'REPLICAS', id), WAIT).toHaveLength(2);
  expect(await healthyStatus(deployment)).toMatch(
    /a partition about 4 s of writes.*Access: The cluster bus of /,
  );
  const { text, comments } = await scriptOf(deployment);
  expect(comments).toMatch(/Give \S+ and \S+ at least two replicas/);
  const writer = writerAt(new Cluster([servers[1].address], { redisOptions: { password: PASSWORD } }));
  await runUnder(writer, text);

  expect(await healthyStatus(deployment)).not.toContain('Access:');
  expect((await scriptOf(deployment)).commands).toBe('');
  for (const node of servers) await node.call('CONFIG', 'SET', 'cluster-node-timeout', String(TIMEOUT_MS));
  await master.kill();
  expect(await writer.lostWrites()).toEqual([]);
});
