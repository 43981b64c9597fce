/** `cluster-down-when-refused` in virtual time. The timeout is so long that every failover here is an early one. */
import { expect, it } from 'vitest';
import { CHAIN_LENGTH } from '../../../../src/failover/detection/early-failure-detection.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

const TIMEOUT_MS = 30_000;
const FAST = [
  `cluster-node-timeout ${TIMEOUT_MS}`,
  'cluster-down-when-refused yes',
  'cluster-election-delay fast',
];

/** Kills the master of slot 0. Returns its name, and the time until a replica is promoted. */
function failover(cluster: ClusterWorld): { readonly killed: string; readonly tookMs: number } {
  const [killed] = cluster.claimants(0) as [string];
  const killedMs = cluster.nowMs;
  cluster.kill(killed);
  cluster.until(() => cluster.eventsOf('promoted', killedMs).length > 0);
  return { killed, tookMs: cluster.nowMs - killedMs };
}

it('a dead master is replaced at once, also with a password', () => {
  const cluster = ClusterWorld.of(3, 1, FAST);
  for (const name of cluster.names) {
    cluster.call(name, 'CONFIG', 'SET', 'masterauth', 'secret', 'requirepass', 'secret');
  }
  expect(failover(cluster).tookMs).toBeLessThan(50);
});

it('the timeout applies to a chain of failovers', () => {
  const cluster = ClusterWorld.of(3, 2, FAST);
  for (let count = 0; count < CHAIN_LENGTH; count++) {
    const { killed, tookMs } = failover(cluster);
    expect(tookMs).toBeLessThan(100);
    cluster.restart(killed);
    cluster.advance(2500);
  }
  expect(failover(cluster).tookMs).toBeGreaterThan(TIMEOUT_MS);
  expect(
    cluster
      .eventsOf('chain-stopped')
      .map(({ by }) => by)
      .sort(),
  ).toEqual(['m2', 'm3']);
});

it.each<[string, number, (cluster: ClusterWorld) => void]>([
  ['a frozen master', 1, (cluster) => cluster.pause('m1')],
  [
    'a firewall for the other masters',
    1,
    (cluster) => cluster.virtualWorld.network.reject(['m2', 'm3'], 'm1'),
  ],
  ['a master without replicas', 0, (cluster) => cluster.kill('m1')],
  [
    'a replica that does not answer ROLE',
    1,
    (cluster) => {
      cluster.call('r1-1', 'ACL', 'SETUSER', 'default', '-role');
      cluster.kill('m1');
    },
  ],
])('the timeout applies with %s', (_, replicas, fault) => {
  const cluster = ClusterWorld.of(3, replicas, FAST);
  const startMs = cluster.nowMs;
  fault(cluster);
  cluster.advance(TIMEOUT_MS - 100);
  expect(cluster.eventsOf('suspected', startMs)).toEqual([]);
});
