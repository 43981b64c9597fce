/** A master of a cluster without persistence that comes back without its data. */
import { describe, expect, it } from 'vitest';
import { ClusterWorld } from '../../support/cluster-world.js';

/** In a slot of the first master. */
const KEY = '{b}key';
const DIRECTIVES = ['cluster-node-timeout 5000'];

function clusterOf(...directives: readonly string[]): ClusterWorld {
  const cluster = ClusterWorld.of(3, 2, [...DIRECTIVES, ...directives]);
  expect(cluster.call('m1', 'SET', KEY, 'value')).toBe('OK');
  cluster.advance(1000);
  cluster.kill('m1');
  cluster.advance(200);
  cluster.restart('m1');
  return cluster;
}

describe('a master of a cluster that comes back empty', () => {
  it('is replaced by a replica that has kept the data, without waiting for the node timeout', () => {
    const cluster = clusterOf('replica-refuse-empty-master yes');
    const isReplaced = (): boolean => cluster.claimants(0).length === 1 && cluster.claimants(0)[0] !== 'm1';
    expect(cluster.until(isReplaced)).toBeLessThan(2500);
    const [master] = cluster.claimants(0);
    expect(cluster.call(master, 'GET', KEY)).toBe('value');
    cluster.untilReady();
    expect(cluster.cluster('m1').view.myself.isMaster).toBe(false);
    expect(cluster.service('m1').server.keyspace.databases[0].exists(KEY)).toBe(true);
  });

  it('is replaced also if it comes back at a new address', () => {
    const cluster = clusterOf('replica-refuse-empty-master yes');
    cluster.losePower('m1', false);
    cluster.virtualWorld.changeAddress('m1');
    cluster.member('m1').appendConfiguration([`cluster-announce-ip ${cluster.address('m1')}`]);
    cluster.restart('m1');
    cluster.until(() => cluster.claimants(0).some((name) => name !== 'm1'), 4000);
    expect(cluster.service('r1-1').server.keyspace.databases[0].exists(KEY)).toBe(true);
  });

  it('is replaced by a replica that has restarted with a snapshot, too', () => {
    const cluster = ClusterWorld.of(3, 1, [...DIRECTIVES, 'replica-refuse-empty-master yes']);
    cluster.call('m1', 'SET', KEY, 'value');
    cluster.advance(1000);
    expect(cluster.call('r1-1', 'SAVE')).toBe('OK');
    for (const name of ['m1', 'r1-1']) cluster.kill(name);
    cluster.advance(200);
    for (const name of ['m1', 'r1-1']) cluster.restart(name);
    cluster.until(() => cluster.claimants(0).includes('r1-1'), 10_000);
    expect(cluster.service('r1-1').server.keyspace.databases[0].exists(KEY)).toBe(true);
  });

  it('is not a master whose new replica restarts with the data of another shard', () => {
    const cluster = ClusterWorld.of(3, 1, [...DIRECTIVES, 'replica-refuse-empty-master yes']);
    cluster.call('m1', 'SET', KEY, 'value');
    cluster.advance(1000);
    expect(cluster.call('r1-1', 'SAVE')).toBe('OK');
    cluster.pause('m2');
    expect(cluster.call('r1-1', 'CLUSTER', 'REPLICATE', cluster.id('m2'))).toBe('OK');
    cluster.kill('r1-1');
    cluster.resume('m2');
    cluster.restart('r1-1');
    cluster.advance(5000);
    expect(cluster.cluster('m2').view.myself.isMaster).toBe(true);
    expect(cluster.service('r1-1').server.keyspace.databases[0].exists(KEY)).toBe(false);
  });

  it('empties its replicas without the setting, as in Redis', () => {
    const cluster = clusterOf();
    cluster.advance(10_000);
    expect(cluster.claimants(0)).toEqual(['m1']);
    expect(cluster.service('r1-1').server.keyspace.databases[0].exists(KEY)).toBe(false);
  });
});

it('a replica that has never synchronised does not take over, even if data of any age are valid', () => {
  const lines = ['replica-refuse-empty-master yes', 'cluster-replica-validity-factor 0'];
  const cluster = ClusterWorld.of(3, 1, [...DIRECTIVES, ...lines]);
  cluster.call('m1', 'SET', KEY, 'value');
  cluster.call('m1', 'SAVE');
  for (const name of ['r1-1', 'm1']) cluster.kill(name);
  cluster.restart('r1-1');
  cluster.advance(20_000);
  expect(cluster.cluster('r1-1').view.myself.isMaster).toBe(false);
  cluster.restart('m1');
  cluster.untilReady();
  expect(cluster.call('m1', 'GET', KEY)).toBe('value');
});
