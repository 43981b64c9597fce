/** A sentinel learns of the servers and the state of a durable group, also where no leading master tells it. */
import { describe, expect, it } from 'vitest';
import { MASTER_NAME, SentinelWorld, SERVER_PORT } from '../../../support/sentinel-world.js';

const DURABLE = ['min-replicas-to-acknowledge 1', 'appendonly yes'];

function threeServers(): SentinelWorld {
  const group = new SentinelWorld();
  for (const number of [1, 2, 3])
    group.startServer(`server-${number}`, number === 1 ? null : 'server-1', DURABLE);
  group.advance(2000);
  return group;
}

function knownReplicas(group: SentinelWorld): string[] {
  return group
    .maps('sentinel-1', 'REPLICAS', MASTER_NAME)
    .map(({ ip }) => group.nameOf(ip!))
    .sort();
}

describe('a master that does not lead', () => {
  function withLoneMaster(): SentinelWorld {
    const group = threeServers();
    for (const number of [1, 2, 3]) group.kill(`server-${number}`);
    group.restart('server-1');
    group.advance(1000);
    return group;
  }

  it('tells of its members', () => {
    const group = withLoneMaster();
    group.startSentinel('sentinel-1', { quorum: 1 });
    group.advance(2000);
    expect(knownReplicas(group)).toEqual(['server-2', 'server-3']);
  });

  it('tells of a replica that waits for it, and that no record names', () => {
    const group = withLoneMaster();
    group.startServer('server-4', 'server-1', DURABLE);
    group.advance(1000);
    group.startSentinel('sentinel-1', { quorum: 1 });
    group.advance(2000);
    expect(knownReplicas(group)).toContain('server-4');
  });
});

it('while the master is down, a member that follows another address tells of the others', () => {
  const group = threeServers();
  group.startSentinel('sentinel-1', { quorum: 1 });
  group.untilReady(2, 0);
  group.startServer('server-4', 'server-1', DURABLE);
  group.advance(1000);
  expect(knownReplicas(group)).toEqual(['server-2', 'server-3']);
  for (const name of ['server-1', 'server-3', 'server-4']) group.kill(name);
  group.call('server-2', 'REPLICAOF', '10.9.9.9', SERVER_PORT);
  group.advance(3000);
  expect(knownReplicas(group)).toContain('server-4');
});

it('a sentinel that starts after a hand-over finds the master that its own one follows', () => {
  const group = threeServers();
  expect(group.call('server-1', 'FAILOVER', 'TO', group.address('server-2'), SERVER_PORT)).toBe('OK');
  group.advance(1000);
  group.startSentinel('sentinel-1', { quorum: 1 });
  group.advance(40_000);
  expect(group.masterAt('sentinel-1')).toBe('server-2');
});

it('a sentinel notices a switch-off of durable mode while it subscribes again', () => {
  const group = threeServers();
  group.startSentinel('sentinel-1', { quorum: 1 });
  group.untilReady(2, 0);
  const { server } = group.service('server-1');
  group.call('server-1', 'CLIENT', 'KILL', 'TYPE', 'pubsub');
  server.config.set(
    [['min-replicas-to-acknowledge', '0']],
    { protectedAllowed: true, loading: false },
    () => undefined,
  );
  server.scheduleTurnEnd();
  group.advance(2000);
  expect(group.map('sentinel-1', 'MASTER', MASTER_NAME)).not.toHaveProperty('durable-state');
});

it('a replica in durable mode that has never reached its master is not promoted', () => {
  const group = new SentinelWorld();
  group.startServer('server-1', null, DURABLE);
  group.kill('server-1');
  group.startServer('server-2', 'server-1', DURABLE);
  const lines = [`sentinel known-replica ${MASTER_NAME} ${group.address('server-2')} ${SERVER_PORT}`];
  group.startSentinel('sentinel-1', { quorum: 1, lines });
  group.advance(5000);
  expect([group.has('+odown'), group.role('server-2')]).toEqual([true, 'slave']);
});
