import { afterEach, describe, expect, test } from 'vitest';
import { ReplyError } from '../../src/client/reply.js';
import { LocalFailoverObserver } from '../../src/operations/monitoring/live/local-failover-observer.js';
import { delay } from '../../src/base/platform/delay.js';
import { clusterInfo } from '../../src/apps/topologies/cluster/cluster-readiness.js';
import {
  startClusterTopology,
  type ClusterTopology,
  type ClusterTopologySettings,
} from '../../src/apps/topologies/cluster/cluster-topology.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { isPortFree } from '../../src/apps/topologies/ports/port-availability.js';
import { repeatEngine } from '../../src/apps/topologies/topology.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { clusterEngines } from '../support/cluster-engines.js';
import { needsEngines } from '../support/programs.js';

const platform = createNodePlatform();
const started: ClusterTopology[] = [];
const NODE_TIMEOUT_MS = 500;

async function start(options: ClusterTopologySettings): Promise<ClusterTopology> {
  needsEngines(...(options.masters ?? []));
  const topology = await startClusterTopology(platform, { nodeTimeoutMs: NODE_TIMEOUT_MS, ...options });
  started.push(topology);
  return topology;
}

afterEach(async () => {
  await Promise.all(started.splice(0).map((topology) => topology.close()));
});

/** Writes the key `k`, which is in slot 7629. */
async function writesTo(node: Member): Promise<unknown> {
  return node.call('SET', 'k', 'v').catch((error: unknown) => error);
}

describe.each(clusterEngines)('a cluster of %s nodes', (engine) => {
  const engines = repeatEngine(engine, 3);

  test('serves as soon as it is started, and leaves no files and no open ports when closed', async () => {
    const topology = await start({ masters: engines, replicas: engines, password: 'secret' });
    for (const node of topology.nodes) {
      expect(await clusterInfo(node, 'cluster_state')).toBe('ok');
      expect(await clusterInfo(node, 'cluster_slots_ok')).toBe('16384');
      expect(await clusterInfo(node, 'cluster_known_nodes')).toBe('6');
    }
    const owner = await topology.ownerOf(7629);
    expect(owner).toBe(topology.nodes[1]);
    expect(await writesTo(owner!)).toBe('OK');
    expect(await writesTo(topology.nodes[0]!)).toBeInstanceOf(ReplyError);
    expect(await topology.replicasOf(owner!)).toEqual([topology.nodes[4]]);
    await topology.close();
    expect(platform.disk.statusSync(topology.directory)).toBeNull();
    for (const { address } of topology.nodes) {
      expect(await isPortFree(platform, '127.0.0.1', address.port)).toBe(true);
      expect(await isPortFree(platform, '127.0.0.1', address.port + 10_000)).toBe(true);
    }
  });

  test('replaces a killed master by its replica, reports each step, and accepts the old master as a replica', async () => {
    // With a shorter timeout, nodes of a busy machine may suspect the master before it is killed. The replica then keeps
    // the delay of that election, as in Redis, and logs no second one.
    const topology = await start({ masters: engines, replicas: engines, nodeTimeoutMs: 2000 });
    const [master, , , replica] = topology.nodes as [Member, Member, Member, Member];
    const events: string[] = [];
    const observer = new LocalFailoverObserver(platform, topology);
    observer.on('step', (step) => {
      const sighting = observer.observedStepOf(step);
      if (sighting !== null) events.push(`${sighting.observer} ${sighting.event}`);
    });
    await observer.start();
    await master.kill();
    await waitUntil(platform, 20_000, async () =>
      (await topology.ownerOf(0)) === replica ? null : 'still the old one',
    );
    // The events of different nodes come from their logs, in no particular order.
    const steps = ['fail', 'election-scheduled', 'election-started', 'promoted'];
    const expected = ['client master', ...steps.map((step) => `node-4 ${step}`)];
    // A second election on a busy machine has the same voters.
    const voters = (): number => new Set(events.filter((event) => event.endsWith(' vote'))).size;
    await waitUntil(platform, 20_000, () => {
      const missing = expected.filter((event) => !events.includes(event));
      // A node that learns of the failure from another one before its own timeout has no suspicion of its own.
      const isSuspected = events.some((event) => event.endsWith(' pfail'));
      const isComplete = missing.length === 0 && isSuspected && voters() >= 2;
      return Promise.resolve(
        isComplete ? null : `${voters()} voters, without ${missing.join()}: ${events.join()}`,
      );
    });
    expect(voters()).toBe(2);
    await master.restart();
    await topology.waitReady();
    expect(await topology.replicasOf(replica)).toEqual([master]);
    observer.stop();
  });

  test('of three masters replaces one that dies', async () => {
    const topology = await start({ masters: engines, replicas: repeatEngine(engine, 1) });
    await topology.nodes[0]!.kill();
    await waitUntil(platform, 20_000, async () =>
      (await topology.ownerOf(0)) === topology.nodes[3] ? null : 'no new master',
    );
  });

  test('of two masters cannot replace one that dies, because one is not a majority of two', async () => {
    const topology = await start({ masters: repeatEngine(engine, 2), replicas: repeatEngine(engine, 2) });
    const [dead, alive, replica] = topology.nodes as [Member, Member, Member];
    await dead.kill();
    // The other master is in the minority. It cannot mark the dead one as failed, and refuses its own slots as well.
    await waitUntil(platform, 20_000, async () => {
      const state = await clusterInfo(alive, 'cluster_state');
      return state === 'fail' ? null : `state ${state}`;
    });
    // Longer than a failover with three masters takes, even with a second election.
    await delay(platform.timers, 8 * NODE_TIMEOUT_MS);
    expect(await replica.info('role', 'replication')).toBe('slave');
    expect(await clusterInfo(alive, 'cluster_state')).toBe('fail');
    expect(await topology.ownerOf(0)).toBeNull();
    expect(await writesTo(alive)).toMatchObject({ message: 'CLUSTERDOWN The cluster is down' });
  });
});

test('a start with client ports or bus ports in use fails with an error that names them', async () => {
  const topology = await start({ masters: ['stock'], replicas: [] });
  const [node] = topology.nodes as [Member];
  const busPort = node.address.port + 10_000;
  const attempt = start({ masters: ['stock', 'stock'], replicas: [], firstPort: node.address.port });
  await expect(attempt).rejects.toThrow(`Ports ${node.address.port}, ${busPort} are in use`);
  await expect(start({ masters: ['stock'], replicas: [], firstPort: 60_000 })).rejects.toThrow(
    'port 70000 does not exist',
  );
});
