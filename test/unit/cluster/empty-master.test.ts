/** A master of a cluster that comes back without its data, or with old ones. */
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
    const cluster = clusterOf();
    const isReplaced = (): boolean => cluster.claimants(0).length === 1 && cluster.claimants(0)[0] !== 'm1';
    expect(cluster.until(isReplaced)).toBeLessThan(2500);
    const [master] = cluster.claimants(0);
    expect(cluster.call(master, 'GET', KEY)).toBe('value');
    cluster.untilReady();
    expect(cluster.cluster('m1').view.myself.isMaster).toBe(false);
    expect(cluster.service('m1').server.keyspace.databases[0].exists(KEY)).toBe(true);
  });

  it('is replaced also if it comes back at a new address', () => {
    const cluster = clusterOf();
    cluster.losePower('m1', false);
    cluster.virtualWorld.changeAddress('m1');
    cluster.member('m1').appendConfiguration([`cluster-announce-ip ${cluster.address('m1')}`]);
    cluster.restart('m1');
    cluster.until(() => cluster.claimants(0).some((name) => name !== 'm1'), 4000);
    expect(cluster.service('r1-1').server.keyspace.databases[0].exists(KEY)).toBe(true);
  });

  it('is replaced by a replica that has restarted with a snapshot, too', () => {
    const cluster = ClusterWorld.of(3, 1, DIRECTIVES);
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
    const cluster = ClusterWorld.of(3, 1, DIRECTIVES);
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

  it('empties its replicas without the guards, as in Redis', () => {
    const cluster = clusterOf('data-loss-guards no');
    cluster.advance(10_000);
    expect(cluster.claimants(0)).toEqual(['m1']);
    expect(cluster.service('r1-1').server.keyspace.databases[0].exists(KEY)).toBe(false);
  });
});

it.each([
  ['10', false],
  ['0', true],
])('with the validity factor %s a replica that has restarted empty takes over: %s', (factor, takesOver) => {
  const cluster = ClusterWorld.of(3, 1, [...DIRECTIVES, `cluster-replica-validity-factor ${factor}`]);
  cluster.call('m1', 'SET', KEY, 'value');
  cluster.advance(1000);
  for (const name of ['r1-1', 'm1']) cluster.kill(name);
  cluster.restart('r1-1');
  cluster.advance(20_000);
  expect(cluster.cluster('r1-1').view.myself.isMaster).toBe(takesOver);
});

describe('a master of a cluster that restarts from an old snapshot', () => {
  function rolledBack(...directives: readonly string[]): ClusterWorld {
    const cluster = ClusterWorld.of(3, 1, [...DIRECTIVES, 'save 3600 1', ...directives]);
    cluster.call('m1', 'SET', KEY, 'old');
    cluster.call('m1', 'SAVE');
    cluster.call('m1', 'SET', KEY, 'new');
    cluster.advance(1000);
    cluster.kill('m1');
    cluster.restart('m1');
    return cluster;
  }
  const savedFiles = (cluster: ClusterWorld): string[] =>
    cluster.virtualWorld
      .host('r1-1')
      .disk.list('/r1-1')
      .filter((name) => name.startsWith('lost-'));

  it('is replaced by its replica', () => {
    const cluster = rolledBack();
    cluster.until(() => cluster.claimants(0).join() === 'r1-1', 2500);
    cluster.untilReady();
    expect(cluster.call('r1-1', 'GET', KEY)).toBe('new');
  });

  it('is followed by a replica that must not take over, when that has saved its data', () => {
    const cluster = rolledBack('cluster-replica-no-failover yes');
    cluster.advance(20_000);
    expect(cluster.service('r1-1').replication.asReplica?.link.isUp).toBe(true);
    expect(savedFiles(cluster)).toHaveLength(1);
  });

  it('serves its slots only when the window has ended', () => {
    const cluster = rolledBack('cluster-replica-no-failover yes');
    cluster.advance(9000);
    cluster.call('r1-1', 'CLUSTER', 'REPLICATE', cluster.id('m1'));
    expect(String(cluster.call('m1', 'GET', KEY))).toContain('LOADING');
    cluster.advance(1100);
    expect(cluster.call('m1', 'GET', KEY)).toBe('old');
  });
});

it('a former master of a cluster saves the writes that its successor lacks', () => {
  const cluster = ClusterWorld.of(3, 1, [...DIRECTIVES, 'save 3600 1']);
  const heal = cluster.virtualWorld.network.partition('m1', 'r1-1');
  cluster.call('m1', 'SET', KEY, 'only here');
  cluster.call('r1-1', 'CLUSTER', 'FAILOVER', 'TAKEOVER');
  cluster.advance(1000);
  heal();
  cluster.until(() => cluster.service('m1').replication.asReplica?.link.isUp === true);
  const { disk } = cluster.virtualWorld.host('m1');
  const files = disk.list('/m1').filter((name) => name.startsWith('rewound-writes-'));
  expect(files.map((name) => disk.durableText(`/m1/${name}`))).toEqual([
    expect.stringContaining('only here'),
  ]);
});
