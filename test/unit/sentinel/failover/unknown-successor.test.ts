/** The monitored master begins to follow a server that the sentinel does not know. */
import { expect, it } from 'vitest';
import { MASTER_NAME, SERVER_PORT, SentinelWorld } from '../../../support/sentinel-world.js';

it('a sentinel follows a hand-over to a replica that has joined a moment ago', () => {
  const group = SentinelWorld.of(1, 1, { quorum: 1 });
  group.advance(1000);
  group.startServer('server-2', 'server-1');
  group.advance(2000);
  expect(group.maps('sentinel-1', 'REPLICAS', MASTER_NAME)).toEqual([]);
  group.send('server-1', ['SHUTDOWN', 'FAILOVER'], () => undefined);
  group.advance(500);
  expect(group.masterAt('sentinel-1')).toBe('server-2');
});

it('a sentinel follows a durable hand-over to a member that has joined a moment ago', () => {
  const group = new SentinelWorld();
  const durable = ['min-replicas-to-acknowledge 1'];
  group.startServer('server-1', null, durable);
  group.startSentinel('sentinel-1', { quorum: 1 });
  group.advance(1000);
  // The master tells of the member that completes its group, and of no later one.
  group.startServer('server-2', 'server-1', [...durable, 'replica-priority 0']);
  group.advance(1000);
  group.startServer('server-3', 'server-1', durable);
  group.advance(2000);
  expect(group.maps('sentinel-1', 'REPLICAS', MASTER_NAME)).toMatchObject([
    { ip: group.address('server-2') },
  ]);
  group.send('server-1', ['SHUTDOWN', 'FAILOVER'], () => undefined);
  group.advance(500);
  expect(group.masterAt('sentinel-1')).toBe('server-3');
});

it('a sentinel leaves the master of another group alone', () => {
  const group = SentinelWorld.of(2, 1, { quorum: 1 });
  // A promoted server has a former replication id.
  group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME);
  group.advance(15_000);
  group.startServer('server-3', null);
  group.call('server-2', 'REPLICAOF', group.address('server-3'), SERVER_PORT);
  group.advance(60_000);
  expect(group.masterAt('sentinel-1')).toBe('server-1');
  expect(group.role('server-3')).toBe('master');
  expect(group.maps('sentinel-1', 'REPLICAS', MASTER_NAME)).toHaveLength(1);
});

it('a sentinel hears of a hand-over just after a power failure of the master', () => {
  const group = SentinelWorld.of(1, 1, { quorum: 1, downAfterMs: 3000 });
  group.member('server-1').losePower(false);
  group.advance(100);
  group.restart('server-1');
  group.untilPublished('+reboot');
  group.startServer('server-2', 'server-1');
  group.advance(2000);
  group.send('server-1', ['SHUTDOWN', 'FAILOVER'], () => undefined);
  group.advance(500);
  expect(group.masterAt('sentinel-1')).toBe('server-2');
});

it.each([
  ['corrects the replica to which a replaced master hands over', 'server-1', 'slave'],
  ['leaves the stranger alone that a replaced master is told to follow', null, 'master'],
])('a sentinel %s', (_, upstream, role) => {
  // With guards the replaced master is demoted before it can do that.
  const group = SentinelWorld.of(2, 1, { quorum: 1, lines: ['data-loss-guards no'] });
  const heal = group.virtualWorld.network.partition(['server-1'], ['server-2', 'sentinel-1']);
  group.startServer('server-3', upstream);
  group.untilPublished('+switch-master');
  heal();
  group.advance(3000);
  expect(group.role('server-1')).toBe('master');
  if (upstream === null) group.call('server-1', 'REPLICAOF', group.address('server-3'), SERVER_PORT);
  else group.call('server-1', 'FAILOVER');
  group.advance(30_000);
  expect([group.masterAt('sentinel-1'), group.role('server-3')]).toEqual(['server-2', role]);
});

it('a sentinel leaves another durable group alone while its own has a member, even one that is down', () => {
  const group = new SentinelWorld();
  const durable = ['min-replicas-to-acknowledge 1'];
  group.startServer('server-1', null, durable);
  group.startServer('server-2', 'server-1', durable);
  group.startServer('other-1', null, durable);
  group.startServer('other-2', 'other-1', durable);
  group.advance(2000);
  group.startSentinel('sentinel-1', { quorum: 1 });
  group.advance(12_000);
  group.member('server-2').kill();
  group.call('server-1', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 0);
  group.call('server-1', 'REPLICAOF', group.member('other-1').address, 6379);
  group.call('server-1', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 1);
  group.advance(60_000);
  expect(String(group.call('other-1', 'INFO', 'replication'))).toContain('durable_members:3');
  expect(group.masterAt('sentinel-1')).toBe('server-1');
});
