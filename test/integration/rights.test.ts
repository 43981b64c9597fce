/** Each program does its work as a user with exactly the rules of docs/reference/security.md, and no member denies it anything. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { fieldsOf, type Reply } from '../../src/client/reply.js';
import {
  ClusterDiscovery,
  MasterDiscovery,
  startCluster,
  startProxy,
  startSentinelTopology,
  type TopologyMember,
} from '../../src/index.js';
import { startCommand } from '../support/commands.js';
import { GuideProject, textOf } from '../support/documentation.js';
import { freePort } from '../support/ports.js';

const PATIENTLY = { timeout: 60_000 };
const LIMIT = { timeout: 180_000 };
const PASSWORD = 'secret';
/** The names of the table's users in these tests. */
const NAMES: Readonly<Record<string, string>> = {
  'a server (`masteruser`)': 'server',
  'a cluster node (`masteruser`)': 'node',
  'a sentinel (`auth-user`)': 'sentinel',
  'a sentinel (`sentinel-user`)': 'sentinel',
  discovery: 'discovery',
  'the proxy': 'proxy',
  'status, history, watch': 'monitor',
  backup: 'backup',
  '`MIGRATE`': 'migrate',
};
const ROWS = [
  ...textOf('docs/reference/security.md#required-permissions').matchAll(/^\| (.+?) \| (\w+) \| `(.*)` \|$/gm),
].map(([, title, place, rules]) => ({ name: NAMES[title], place, rules: rules.replaceAll('\\|', '|') }));
const project = new GuideProject();

afterAll(() => project.remove());

function usersAt(place: string): string[] {
  return ROWS.filter((row) => row.place === place).map(
    ({ name, rules }) => `user ${name} on >${PASSWORD} ${rules}`,
  );
}

async function denialsAt(members: readonly TopologyMember[]): Promise<string[]> {
  const logs = await Promise.all(members.map((member) => member.call('ACL', 'LOG', '128')));
  const entries = (logs as Reply[][]).flat().map(fieldsOf);
  return [
    ...new Set(entries.map((entry) => `${String(entry?.get('username'))}: ${String(entry?.get('object'))}`)),
  ];
}

/** Starts `vedette watch`, which sends all that `status` and `history` send. Returns a function that reads one of its paths. */
async function watch(option: string, { port }: TopologyMember): Promise<(path: string) => Promise<string>> {
  const pagePort = await freePort();
  const line = `vedette watch ${option} 127.0.0.1:${port} --port ${pagePort} --user monitor --timeout 20000`;
  await startCommand(line, project.environment({ VEDETTE_PASSWORD: PASSWORD }), /page +http/);
  return async (path) => (await fetch(`http://127.0.0.1:${pagePort}/${path}`)).text();
}

async function backUp(option: string, { port }: TopologyMember): Promise<void> {
  const words = [
    'backup',
    option,
    `127.0.0.1:${port}`,
    '--user',
    'backup',
    '--to',
    join(project.directory, option),
  ];
  await promisify(execFile)('vedette', words, { env: project.environment({ VEDETTE_PASSWORD: PASSWORD }) });
}

test('the table has no user that these tests lack', () => {
  expect(ROWS).toHaveLength(
    textOf('docs/reference/security.md#required-permissions').match(/^\| /gm)!.length - 1,
  );
  expect(new Set(ROWS.map(({ name }) => name))).toEqual(new Set(Object.values(NAMES)));
  expect(new Set(ROWS.map(({ place }) => place))).toEqual(new Set(['servers', 'sentinels', 'nodes']));
});

test('a durable group with sentinels and a proxy hands over, and replaces a dead master', LIMIT, async () => {
  await using topology = await startSentinelTopology({
    durable: true,
    fast: true,
    downAfterMs: 10_000,
    directives: [...usersAt('servers'), 'masteruser server', `masterauth ${PASSWORD}`],
    sentinelDirectives: [
      ...usersAt('sentinels'),
      'sentinel auth-user mymaster sentinel',
      `sentinel auth-pass mymaster ${PASSWORD}`,
      'sentinel sentinel-user sentinel',
      `sentinel sentinel-pass ${PASSWORD}`,
    ],
  });
  const as = (user: string) => ({
    name: 'mymaster',
    sentinels: topology.sentinels.map(({ host, port }) => ({ host, port })),
    ...{ masterUsername: user, masterPassword: PASSWORD, sentinelUsername: user, sentinelPassword: PASSWORD },
  });
  const discovery = new MasterDiscovery({
    ...as('discovery'),
    livenessPing: { intervalMs: 100, deadlineMs: 10_000 },
  });
  onTestFinished(() => discovery.stop());
  let discoveredPort = 0;
  discovery.on('master', ({ address }) => (discoveredPort = address.port));
  discovery.start();
  const proxy = await startProxy({ ...as('proxy'), replicaPort: 0 });
  onTestFinished(() => proxy.stop());
  const [client, worker] = [0, 1].map(() => new Redis({ port: proxy.port, retryStrategy: null }));
  onTestFinished(() => [client, worker].forEach((each) => each.disconnect()));
  const read = await watch('--sentinel', topology.sentinels[0]);
  const script = String(await client.script('LOAD', "return redis.call('INCR', 'counter')"));
  const job = worker.blpop('jobs', 0);
  await expect.poll(() => client.info('clients'), PATIENTLY).toContain('blocked_clients:1');

  await topology.sentinels[0].call('SENTINEL', 'FAILOVER', 'mymaster', 'COORDINATED');
  const second = await topology.waitForFailover(PATIENTLY.timeout);
  await topology.settled(PATIENTLY.timeout);
  expect(await client.evalsha(script, 0)).toBe(1);
  await client.rpush('jobs', 'one');
  expect(await job).toEqual(['jobs', 'one']);
  await expect.poll(() => read('metrics'), PATIENTLY).toMatch(/^vedette_health\S* 0$/m);
  await backUp('--sentinel', topology.sentinels[0]);
  expect(await denialsAt(topology.members)).toEqual([]);

  await second.kill();
  const third = await topology.waitForFailover(PATIENTLY.timeout);
  expect(await client.evalsha(script, 0)).toBe(2);
  await expect.poll(() => discoveredPort, PATIENTLY).toBe(third.port);
  await expect.poll(() => read('metrics'), PATIENTLY).toMatch(/^vedette_failovers_total\S* 2$/m);
  expect(await denialsAt(topology.members.filter((member) => member !== second))).toEqual([]);
});

test('a cluster moves keys and whole slots, and replaces a dead master', LIMIT, async () => {
  await using cluster = await startCluster({
    fast: true,
    nodeTimeoutMs: 10_000,
    directives: [...usersAt('nodes'), 'masteruser node', `masterauth ${PASSWORD}`],
  });
  const nodes = cluster.nodes.map(({ host, port }) => ({ host, port }));
  const livenessPing = { intervalMs: 100, deadlineMs: 10_000 };
  const discovery = new ClusterDiscovery({ nodes, username: 'discovery', password: PASSWORD, livenessPing });
  onTestFinished(() => discovery.stop());
  discovery.start();
  const read = await watch('--cluster', cluster.nodes[2]);
  const [source, target] = await Promise.all([cluster.master('b'), cluster.master('c')]);
  const [sourceId, targetId] = await Promise.all(
    [source, target].map(async (node) => String(await node.call('CLUSTER', 'MYID'))),
  );
  const slotOf = async (key: string) => String(await source.call('CLUSTER', 'KEYSLOT', key));
  const [whole, open] = await Promise.all([slotOf('b'), slotOf('f')]);
  await source.call('SET', 'b', 'whole');
  await source.call('SET', 'f', 'single');

  await target.call('CLUSTER', 'SETSLOT', open, 'IMPORTING', sourceId);
  await source.call('CLUSTER', 'SETSLOT', open, 'MIGRATING', targetId);
  const login = ['AUTH2', 'migrate', PASSWORD];
  expect(await source.call('MIGRATE', target.host, String(target.port), 'f', '0', '60000', ...login)).toBe(
    'OK',
  );
  await backUp('--cluster', source);
  for (const node of [target, source]) await node.call('CLUSTER', 'SETSLOT', open, 'NODE', targetId);
  await source.call('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', whole, whole, 'NODE', targetId);
  await expect.poll(() => target.call('GET', 'b'), PATIENTLY).toBe('whole');
  await cluster.settled(PATIENTLY.timeout);
  await expect.poll(() => read('metrics'), PATIENTLY).toMatch(/^vedette_health\S* 0$/m);
  expect(await denialsAt(cluster.members)).toEqual([]);

  await target.kill();
  const successor = await cluster.waitForFailover(PATIENTLY.timeout);
  await expect.poll(() => successor.call('GET', 'f'), PATIENTLY).toBe('single');
  await expect.poll(() => discovery.masterOf('b')?.address.port, PATIENTLY).toBe(successor.port);
  await expect.poll(() => read('metrics'), PATIENTLY).toMatch(/^vedette_failovers_total\S* 1$/m);
  expect(await denialsAt(cluster.members.filter((member) => member !== target))).toEqual([]);
});
