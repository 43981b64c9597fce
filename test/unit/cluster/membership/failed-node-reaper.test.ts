/** Nodes of a cluster that have failed for long (`cluster-forget-timeout`). */
import { describe, expect, it } from 'vitest';
import { ClusterWorld } from '../../../support/cluster-world.js';

const FORGET_MS = 20_000;

function nodesOf(cluster: ClusterWorld): number[] {
  return cluster.names.map((name) => cluster.cluster(name).view.nodeCount);
}

describe('a node that has failed', () => {
  const directives = ['cluster-node-timeout 1000', `cluster-forget-timeout ${FORGET_MS}`];

  it('is forgotten by all nodes if it has no slots', () => {
    const cluster = ClusterWorld.of(3, 1, directives);
    cluster.kill('r1-1');
    cluster.advance(FORGET_MS - 1000);
    expect(nodesOf(cluster)).toEqual([6, 6, 6, 6, 6]);
    cluster.advance(5000);
    expect(nodesOf(cluster)).toEqual([5, 5, 5, 5, 5]);
    expect(cluster.eventsOf('node-forgotten').length).toBeGreaterThan(0);
    cluster.advance(100_000);
    expect(nodesOf(cluster)).toEqual([5, 5, 5, 5, 5]);
  });

  it('is kept if it has slots', () => {
    const cluster = ClusterWorld.of(3, 0, directives);
    cluster.kill('m1');
    cluster.advance(100_000);
    expect(nodesOf(cluster)).toEqual([3, 3]);
  });

  it('is never forgotten without the setting', () => {
    const cluster = ClusterWorld.of(3, 1, ['cluster-node-timeout 1000']);
    cluster.kill('r1-1');
    cluster.advance(100_000);
    expect(nodesOf(cluster)).toEqual([6, 6, 6, 6, 6]);
  });
});
