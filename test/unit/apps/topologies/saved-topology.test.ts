/** Which server is the master of a topology that an earlier run left in its directory. */
import { expect, test } from 'vitest';
import { readSavedSentinelTopology } from '../../../../src/apps/topologies/saved-topology.js';

const MASTER = 7001;
const REPLICA = 7002;

function masterPortOf(files: Readonly<Record<string, string>>): number | undefined {
  const content = (path: string): string | undefined =>
    files[path.replace(/^\/kept\/(.*)\/member\.conf$/, '$1')];
  const disk = {
    statusSync: (path: string) => (content(path) === undefined ? null : ({ sizeBytes: 1 } as never)),
    readFileSync: (path: string) => Buffer.from(content(path)!),
  };
  return readSavedSentinelTopology(disk, '/kept')?.master.port;
}

const sentinel = (port: number, configEpoch: number, leaderEpoch: number): string =>
  `port 9001\nsentinel monitor mymaster 127.0.0.1 ${port} 1\n` +
  `sentinel config-epoch mymaster ${configEpoch}\nsentinel leader-epoch mymaster ${leaderEpoch}\n`;
const server = (port: number, master: number | null): string =>
  `port ${port}\n${master === null ? '' : `replicaof 127.0.0.1 ${master}\n`}`;

test('the configuration with the greatest epoch names the master', () => {
  const servers = { 'server-1': server(MASTER, REPLICA), 'server-2': server(REPLICA, null) };
  const sentinels = { 'sentinel-1': sentinel(MASTER, 0, 0), 'sentinel-2': sentinel(REPLICA, 1, 1) };
  expect(masterPortOf({ ...servers, ...sentinels })).toBe(REPLICA);
});

test('a replica that was promoted in a failover that did not end is the master', () => {
  const servers = { 'server-1': server(MASTER, null), 'server-2': server(REPLICA, MASTER) };
  const elected = { 'sentinel-1': sentinel(MASTER, 0, 1) };
  expect(masterPortOf({ ...servers, ...elected })).toBe(MASTER);
  expect(masterPortOf({ ...servers, ...elected, 'server-2': server(REPLICA, null) })).toBe(REPLICA);
});

test('an old master that was not made a replica yet is not the master', () => {
  const servers = { 'server-1': server(MASTER, null), 'server-2': server(REPLICA, null) };
  expect(masterPortOf({ ...servers, 'sentinel-1': sentinel(REPLICA, 1, 1) })).toBe(REPLICA);
});
