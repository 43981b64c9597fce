import { describe, expect, it } from 'vitest';
import { ClusterWorld } from '../../../support/cluster-world.js';

const MASTERS = ['m1', 'm2', 'm3'];
const NODES = [...MASTERS, 'r1', 'r2', 'r3'];
/** In slots of the first, the second and the third master. */
const KEYS = ['b', 'c', 'a'];

function startCluster(
  nameLine: string | null = 'cluster-announce-hostname',
  lines: string[] = [],
): ClusterWorld {
  const cluster = new ClusterWorld();
  for (const name of NODES)
    cluster.start(name, [
      'appendonly yes',
      'appendfsync always',
      ...lines,
      ...(nameLine === null ? [] : [`${nameLine} ${name}`]),
    ]);
  cluster.form(MASTERS, new Map(MASTERS.map((name) => [name.replace('m', 'r'), name])));
  MASTERS.forEach((name, index) => cluster.call(name, 'SET', KEYS[index], name));
  cluster.advance(1200);
  return cluster;
}

function expectAllData(cluster: ClusterWorld): void {
  for (const name of NODES) {
    const key = KEYS[Number(name[1]) - 1];
    expect([name, cluster.service(name).server.keyspace.databases[0].exists(key)]).toEqual([name, true]);
  }
}

describe.each(['cluster-announce-hostname', 'cluster-announce-ip'])('nodes with a name in %s', (nameLine) => {
  it.each([
    ['unused addresses and late names', 0, null],
    ['the addresses of each other and stale names', 1, 'stale'],
  ] as const)('find each other with %s', (_title, shift, names) => {
    const cluster = startCluster(nameLine);
    const { virtualWorld } = cluster;
    const former = NODES.map((name) => cluster.address(name));
    for (const name of NODES) cluster.losePower(name, false);
    NODES.forEach((name, index) => {
      virtualWorld.changeAddress(name, shift === 0 ? undefined : former[(index + shift) % NODES.length]);
      virtualWorld.network.names.set(name, names === null ? null : former[index]);
    });
    for (const name of NODES) cluster.restart(name);
    cluster.advance(3000);
    // The names must survive a further restart.
    for (const name of NODES) cluster.kill(name);
    for (const name of NODES) cluster.restart(name);
    cluster.advance(1000);
    expectAllData(cluster);
    for (const name of NODES) virtualWorld.network.names.set(name, cluster.address(name));
    cluster.untilReady(10_000);
    expectAllData(cluster);
    for (const name of NODES) expect(cluster.nameOf(cluster.cluster(name).view.myself.host)).toBe(name);
  });
});

it('a name that leads to a node of another cluster adds no node and changes no address', () => {
  const cluster = startCluster();
  cluster.start('foreign');
  cluster.virtualWorld.network.names.set('r3', cluster.address('foreign'));
  cluster.kill('r3');
  cluster.advance(5000);
  expect(cluster.cluster('m1').view.nodeCount).toBe(NODES.length);
  expect(cluster.cluster('foreign').view.nodeCount).toBe(1);
  expect(cluster.seen('m1', 'r3').hasNoAddress).toBe(false);
});

describe('a master that comes back empty and with a new id', () => {
  const COPIER = ['user copier on >secret +ping +replconf +psync', 'masteruser copier', 'masterauth secret'];

  it('is replaced by its replica, which keeps the data, also with a user that may only replicate', () => {
    const cluster = startCluster(null, COPIER);
    cluster.member('m1').replaceMachine(false);
    cluster.restart('m1');
    cluster.advance(300);
    expect(String(cluster.call('m2', 'GET', 'b'))).toContain('CLUSTERDOWN');
    expect(cluster.until(() => cluster.claimants(0).length > 0)).toBeLessThan(3000);
    cluster.advance(100);
    expect(cluster.call('r1', 'GET', 'b')).toBe('m1');
  });

  it('is replaced by a replica that has restarted as well, when all addresses have changed', () => {
    const cluster = startCluster();
    cluster.member('m1').replaceMachine(false);
    for (const name of NODES) {
      cluster.losePower(name, false);
      cluster.virtualWorld.changeAddress(name);
    }
    for (const name of NODES) cluster.restart(name);
    cluster.advance(8000);
    expect(cluster.call('r1', 'GET', 'b')).toBe('m1');
  });
});
