import { describe, expect, it } from 'vitest';
import { ClusterWorld } from '../../../support/cluster-world.js';

/** In slot 3300, which belongs to the first master. */
const KEY = 'b';
const SLOT = 3300;
const LINES = ['cluster-node-timeout 15000', 'shutdown-on-sigterm failover'];

function terminate(cluster: ClusterWorld, ...names: string[]): number {
  for (const name of names) cluster.processOf(name).signal('SIGTERM');
  return cluster.until(() => names.every((name) => !cluster.member(name).isRunning));
}

it('a shard hands over any number of times within the node timeout', () => {
  const cluster = ClusterWorld.of(3, 2, LINES);
  for (const name of ['r1-1', 'm1', 'r1-1', 'r1-2', 'm1', 'r1-2', 'r1-1']) {
    expect(cluster.call(name, 'CLUSTER', 'FAILOVER')).toBe('OK');
    cluster.advance(300);
    expect(cluster.claimants(SLOT)).toEqual([name]);
  }
});

it('a master that has just got its slots back is replaced without a wait when it dies', () => {
  const cluster = ClusterWorld.of(3, 1, ['cluster-node-timeout 5000']);
  for (const name of ['r1-1', 'm1']) {
    cluster.call(name, 'CLUSTER', 'FAILOVER');
    cluster.advance(300);
  }
  cluster.kill('m1');
  expect(cluster.until(() => cluster.claimants(SLOT).length > 0)).toBeLessThan(6500);
});

describe('a plain master that shuts down with FAILOVER', () => {
  it('lets its replica take over with all writes, time after time', () => {
    const cluster = ClusterWorld.of(3, 1, LINES);
    for (const [round, master] of ['m1', 'r1-1', 'm1', 'r1-1'].entries()) {
      expect(cluster.call(master, 'INCR', KEY)).toBe(round + 1);
      expect(terminate(cluster, master)).toBeLessThan(50);
      expect(cluster.claimants(SLOT)).toHaveLength(1);
      cluster.restart(master);
      cluster.untilReady();
    }
  });

  it('finds a replica that announces a name in replication', () => {
    const cluster = ClusterWorld.of(3, 1, LINES);
    cluster.call('r1-1', 'CONFIG', 'SET', 'replica-announce-ip', 'replica.example');
    cluster.call('m1', 'CLIENT', 'KILL', 'TYPE', 'replica');
    cluster.until(() =>
      /ip=replica.example.*state=online/.test(String(cluster.call('m1', 'INFO', 'replication'))),
    );
    expect(terminate(cluster, 'm1')).toBeLessThan(50);
    expect(cluster.claimants(SLOT)).toEqual(['r1-1']);
  });

  it('finds a replica whose address in replication has nothing in common with that on the bus', () => {
    const cluster = ClusterWorld.of(3, 1, LINES);
    cluster.call(
      'r1-1',
      'CONFIG',
      'SET',
      'replica-announce-ip',
      '192.0.2.1',
      'replica-announce-port',
      31_000,
    );
    cluster.call('m1', 'CLIENT', 'KILL', 'TYPE', 'replica');
    cluster.until(() => /port=31000,state=online/.test(String(cluster.call('m1', 'INFO', 'replication'))));
    expect(terminate(cluster, 'm1')).toBeLessThan(50);
    expect(cluster.claimants(SLOT)).toEqual(['r1-1']);
  });

  it('hands over when the other masters do so at the same moment', () => {
    const cluster = ClusterWorld.of(3, 1, LINES);
    expect(terminate(cluster, 'm1', 'm2', 'm3')).toBeLessThan(3000);
    expect([0, 8000, 16_000].flatMap((slot) => cluster.claimants(slot))).toEqual(['r1-1', 'r2-1', 'r3-1']);
  });

  it('takes turns with the other masters if the elections of durable shards are slow', () => {
    const lines = [...LINES, 'min-replicas-to-acknowledge 1', 'cluster-node-timeout 3000'];
    const cluster = ClusterWorld.of(3, 2, lines, { latency: 60, syncLatency: 250 });
    cluster.advance(6000);
    terminate(cluster, 'm1', 'm2', 'm3');
    // The last master may run out of time. The successors of the others then elect its replica.
    cluster.advance(6000);
    expect([0, 8000, 16_000].flatMap((slot) => cluster.claimants(slot))).toHaveLength(3);
  });

  it.each([0, 1, 6])('ends soon when all nodes stop, the others %s ms later', (ms) => {
    const cluster = ClusterWorld.of(3, 1, [...LINES, 'appendonly yes']);
    const names = cluster.names;
    cluster.call('m1', 'SET', KEY, 'kept');
    cluster.processOf('m1').signal('SIGTERM');
    cluster.advance(ms);
    expect(terminate(cluster, ...cluster.names.filter((name) => name !== 'm1'))).toBeLessThan(1200);
    expect(cluster.until(() => cluster.names.length === 0)).toBeLessThan(1200);
    for (const name of names) cluster.restart(name);
    cluster.advance(100);
    cluster.untilReady();
    expect(cluster.call(cluster.claimants(SLOT)[0], 'GET', KEY)).toBe('kept');
  });

  it('ends at once without a replica that may take over, unless the shutdown is to be safe', () => {
    const cluster = ClusterWorld.of(3, 1, [...LINES, 'cluster-replica-no-failover yes']);
    expect(String(cluster.call('m1', 'SHUTDOWN', 'FAILOVER', 'SAFE'))).toContain('Errors trying to SHUTDOWN');
    expect(cluster.call('m1', 'SET', KEY, 'v')).toBe('OK');
    expect(terminate(cluster, 'm1')).toBeLessThan(50);
  });
});
