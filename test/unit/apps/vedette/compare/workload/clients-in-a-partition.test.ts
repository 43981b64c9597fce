/** The clients of `vedette compare` when a master is cut off together with half of them, in simulated time. */
import { expect, test } from 'vitest';
import { keySlot } from '../../../../../../src/base/resp/key-slot.js';
import { unavailableMs } from '../../../../../../src/apps/vedette/compare/verdict/trial-analysis.js';
import { ClusterClient } from '../../../../../../src/apps/topologies/clients/cluster-client.js';
import { keyOf, Workload } from '../../../../../../src/apps/vedette/compare/workload/workload.js';
import { ClusterWorld, PORT } from '../../../../../support/cluster-world.js';

const LAST_SLOT_OF_FIRST = 5460;
const TIMEOUT_MS = 1000;
/** The latency of a slow network or a busy machine. */
const LATENCY = { minMs: 1, maxMs: 50 };

/** Lets simulated time pass until the promise resolves. */
async function kept<T>(cluster: ClusterWorld, promise: Promise<T>): Promise<T> {
  let isKept = false;
  void promise.then(() => (isKept = true));
  for (let turns = 0; !isKept && turns < 2000; turns++) {
    cluster.advance(5);
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(isKept).toBe(true);
  return promise;
}

test("clients on the majority's side write all keys after the failover, the others after the end of the cut", async () => {
  const cluster = ClusterWorld.of(3, 1, [], { latency: LATENCY });
  const nodes = cluster.names.map((name) => ({ host: cluster.virtualWorld.host(name).address, port: PORT }));
  const [near, far] = ['near', 'far'].map((name) => {
    const process = cluster.virtualWorld.createProcess(name);
    return [1, 2].map(() => new ClusterClient(process, nodes));
  }) as [ClusterClient[], ClusterClient[]];
  const clients = [...near, ...far];
  await kept(cluster, Promise.all(clients.map((client) => client.open())));

  const platform = cluster.virtualWorld.createProcess('workload');
  const workload = new Workload(platform, clients, 200, () => 0);
  workload.start();
  cluster.advance(500);
  const faultMs = platform.clock.monotonicMs();
  cluster.isolate('m1', 'far');
  cluster.until(() => cluster.claimants(0).includes('r1-1'));
  cluster.advance(TIMEOUT_MS);
  const repairMs = platform.clock.monotonicMs();
  cluster.heal();
  cluster.advance(2 * TIMEOUT_MS);
  workload.stop();
  cluster.until(() => workload.pendingCount === 0);

  const windowOf = (isSide: (client: number) => boolean, isAffected: boolean): number | null =>
    unavailableMs(
      workload.operations.filter(
        ({ kind, client, number }) =>
          kind === 'write' && isSide(client) && keySlot(keyOf(number)) <= LAST_SLOT_OF_FIRST === isAffected,
      ),
      { faultMs, repairMs },
    );
  const isNear = (client: number): boolean => client < near.length;
  const cutMs = repairMs - faultMs;
  // The clients on the majority's side continued with the new master and did not wait for the link.
  expect(windowOf(isNear, true)).toBeLessThan(cutMs);
  expect(windowOf(isNear, false)).toBeLessThan(cutMs);
  // The clients that were cut off could write nowhere during the cut, and everywhere afterwards.
  expect(windowOf((client) => !isNear(client), true)).not.toBeNull();
  expect(windowOf((client) => !isNear(client), false)).toBeGreaterThan(cutMs);
});

test('reads and writes are spread evenly over all clients', () => {
  const cluster = new ClusterWorld();
  const platform = cluster.virtualWorld.createProcess('workload');
  const counts = Array.from({ length: 10 }, () => ({ GET: 0, APPEND: 0 }));
  const clients = counts.map((count) => ({
    command: (
      [name]: readonly string[],
      callback: (answer: { kind: 'reply'; server: string; value: number }) => void,
    ) => {
      count[name as 'GET' | 'APPEND']++;
      callback({ kind: 'reply', server: 'a', value: 7 });
    },
    close: () => undefined,
  }));
  const workload = new Workload(platform, clients, 1000, () => 0);
  workload.start();
  cluster.advance(1000);
  for (const { GET, APPEND } of counts) {
    expect(GET).toBeGreaterThan(15);
    expect(APPEND).toBeGreaterThan(75);
  }
});
