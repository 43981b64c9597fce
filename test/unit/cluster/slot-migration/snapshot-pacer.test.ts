import { expect, it } from 'vitest';
import { SnapshotPacer } from '../../../../src/cluster/slot-migration/snapshot-pacer.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

it('a part of a snapshot grows with the traffic of the clients since the last one, up to a limit', () => {
  const cluster = ClusterWorld.of(1, 0);
  const { server } = cluster.service('m1');
  const { statistics } = server;
  const pace = new SnapshotPacer(server);
  statistics.totalNetInputBytes += 1e9;
  expect(pace.nextSlices()).toBe(1);
  statistics.totalNetInputBytes += 256 * 1024;
  statistics.totalNetOutputBytes += 256 * 1024;
  expect(pace.nextSlices()).toBe(5);
  expect(pace.nextSlices()).toBe(1);
  statistics.totalNetOutputBytes += 1e9;
  expect(pace.nextSlices()).toBe(16);
  cluster.call('m1', 'CONFIG', 'RESETSTAT');
  expect(pace.nextSlices()).toBe(1);
});
