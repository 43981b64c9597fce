/** Discovery in a cluster of real processes, by `ClusterDiscovery` and by `vedette discover`, while a master hangs. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { formatAddress } from '../../src/client/address.js';
import { ClusterDiscovery } from '../../src/client/cluster-discovery.js';
import {
  startClusterTopology,
  type ClusterTopology,
} from '../../src/apps/topologies/cluster/cluster-topology.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';
import { needs } from '../support/programs.js';

const LIMIT_MS = 45_000;
const START_LIMIT_MS = 90_000;
const TEST_LIMIT_MS = 240_000;
/** A key in slot 0. */
const KEY = '{06S}';
const platform = createNodePlatform();
let topology: ClusterTopology;

/** Three masters. The first one has a replica. */
beforeAll(async () => {
  topology = await startClusterTopology(platform, {
    replicas: ['vedette'],
    nodeTimeoutMs: 2000,
    startTimeoutMs: START_LIMIT_MS,
  });
}, START_LIMIT_MS);
afterAll(() => topology.close());

async function run(...flags: string[]): Promise<string> {
  const terminal = new ScriptedTerminal(false);
  expect(await runVedette(platform, terminal, ['discover', ...flags])).toBe(0);
  return terminal.output;
}

test('the command prints all masters with their slots, or the master of one slot or key', async () => {
  const flags = ['--cluster', formatAddress(topology.nodes[3]!.address)];
  const lines = (await run(...flags)).trimEnd().split('\n');
  expect(lines.map((line) => line.split('  ')[1])).toEqual(['0-5460', '5461-10922', '10923-16383']);
  const third = formatAddress(topology.nodes[2]!.address);
  expect(await run(...flags, '--key', 'foo')).toBe(`${third}\n`);
  expect(JSON.parse(await run(...flags, '--slot', '12182', '--json'))).toMatchObject({
    name: '10923-16383',
    port: topology.nodes[2]!.address.port,
    slots: [{ first: 10923, last: 16383 }],
  });
});

test(
  'a failover is reported without a periodic query, with the rights that the guide names',
  async () => {
    const rights = ['+cluster|nodes', '+role', '+subscribe', '+ping', '&+switch-master', '&+promoted-slave'];
    for (const node of topology.nodes)
      await node.call('ACL', 'SETUSER', 'finder', 'on', '>secret', ...rights);
    const discovery = new ClusterDiscovery(platform, {
      nodes: [topology.nodes[1]!.address],
      username: 'finder',
      password: 'secret',
      pollIntervalMs: 3_600_000,
      nodeTimeoutMs: LIMIT_MS,
    });
    onTestFinished(() => discovery.stop());
    discovery.start();
    await waitUntil(platform, LIMIT_MS, async () => {
      const channels = await Promise.all(
        topology.nodes.map((node) => node.call('PUBSUB', 'CHANNELS', '+switch-master')),
      );
      return channels.flat().length === 2 && discovery.masters.length === 3 ? null : 'not subscribed';
    });
    const replica = topology.nodes[3]!;
    await replica.call('CLUSTER', 'FAILOVER');
    await waitUntil(platform, LIMIT_MS, () =>
      Promise.resolve(discovery.masterOf(0)?.address.port === replica.address.port ? null : 'not reported'),
    );
    await topology.waitReady(LIMIT_MS);
  },
  TEST_LIMIT_MS,
);

test(
  'the class and the command report that a hanging master is lost and replaced',
  async () => {
    needs('posix');
    const [, seed] = topology.nodes.map(({ address }) => address);
    const discovery = new ClusterDiscovery(platform, {
      nodes: [seed!],
      livenessPing: { intervalMs: 100, deadlineMs: 2000 },
      // A long timeout, because a busy machine must not make the test fail. The cluster replaces the hanging master.
      masterTimeoutMs: LIMIT_MS,
      nodeTimeoutMs: 5000,
    });
    const terminal = new ScriptedTerminal(false);
    const flags = ['--cluster', formatAddress(seed!), '--slot', '0', '--watch', '--json'];
    const ended = runVedette(platform, terminal, ['discover', ...flags]);
    try {
      const lost: number[] = [];
      discovery.on('lost', ({ address }) => lost.push(address.port));
      discovery.start();
      await waitUntil(platform, LIMIT_MS, () =>
        Promise.resolve(discovery.masterOf(0) === null ? 'slot 0 has no master' : null),
      );
      await terminal.shows(/"master"/);
      const before = discovery.masterOf(0)!.address.port;
      topology.nodes.find(({ address }) => address.port === before)!.pause();
      await waitUntil(platform, LIMIT_MS, () => {
        const after = discovery.masterOf(0);
        return Promise.resolve(
          after === null || after.address.port === before ? 'no replica has taken over' : null,
        );
      });
      expect(lost).toContain(before);
      await terminal.shows(new RegExp(`"master".*"port":(?!${before},)`));
      // The cluster refuses writes until its nodes know the new master.
      await waitUntil(platform, LIMIT_MS, async () => {
        const connection = await discovery.connect(KEY);
        const reply = await connection.call('SET', KEY, 'written').finally(() => connection.close());
        return reply === 'OK' ? null : String(reply);
      });
    } finally {
      discovery.stop();
      process.emit('SIGINT');
    }
    expect(await ended).toBe(0);
    expect(terminal.output).toContain('"event":"lost"');
  },
  TEST_LIMIT_MS,
);
