/** The node of a member leaves its shard. The time is virtual. */
import { expect, test } from 'vitest';
import { ClusterWorld } from '../../../support/cluster-world.js';
import { PASSIVE_MEMBER } from '../../../support/passive-member.js';

const DIRECTIVES = [
  'cluster-replica-no-failover yes',
  'cluster-require-full-coverage no',
  'rdbcompression no',
];

function withReplicatedKey(): ClusterWorld {
  const cluster = ClusterWorld.of(2, 1, DIRECTIVES);
  cluster.call('m1', 'SET', '{b}', 'only here');
  cluster.advance(100);
  cluster.service('r1-1').server.portTable.install('administration', PASSIVE_MEMBER);
  return cluster;
}

function savedFiles(cluster: ClusterWorld): string[] {
  const { disk } = cluster.virtualWorld.host('r1-1');
  return disk.list('/r1-1').filter((name) => name.includes('-data-'));
}

test.each(['RESET', 'REPLICATE'])(
  'CLUSTER %s waits until the last copy is saved, and keeps the files of earlier losses',
  (word) => {
    const cluster = withReplicatedKey();
    const { disk } = cluster.virtualWorld.host('r1-1');
    for (const name of ['lost-data-8-a', 'lost-data-9-b', 'lost-data-10-c', 'replaced-data-1-d'])
      disk.put(`/r1-1/${name}.rdb`, '');
    cluster.kill('m1');
    cluster.advance(100);
    const leave = (): unknown =>
      cluster.call('r1-1', 'CLUSTER', word, word === 'RESET' ? 'SOFT' : cluster.id('m2'));
    expect(String(leave())).toContain('TRYAGAIN');
    cluster.advance(200);
    expect(leave()).toBe('OK');
    cluster.until(() => cluster.service('r1-1').server.keyspace.size === 0, 10_000);
    const files = savedFiles(cluster);
    expect(files.map((name) => name.split('-', 3).join('-'))).toEqual([
      'lost-data-10',
      'lost-data-11',
      'lost-data-8',
      'lost-data-9',
      'replaced-data-1',
    ]);
    expect(disk.durableText(`/r1-1/${files[1]}`)).toContain('only here');
  },
);

test('a replica whose master has its keys moves to another shard without a file', () => {
  const cluster = withReplicatedKey();
  expect(cluster.call('r1-1', 'CLUSTER', 'REPLICATE', cluster.id('m2'))).toBe('OK');
  cluster.until(() => cluster.service('r1-1').server.keyspace.size === 0, 10_000);
  expect(savedFiles(cluster)).toEqual([]);
});
