/** SENTINEL FAILOVER with a master that is paused, slow or down. */
import { describe, expect, it } from 'vitest';
import { SERVER_PORT } from '../../../simulator/world/simulated-sentinels.js';
import { MASTER_NAME, SentinelWorld } from '../../../support/sentinel-world.js';

const NOT_DOWN = /has not changed: the master does not answer, but does not count as down yet.*ACCEPT-LOSS/;

function startGroup(downAfterMs = 30_000): SentinelWorld {
  const group = SentinelWorld.of(3, 3, { downAfterMs, failoverTimeoutMs: 180_000 });
  group.call('server-1', 'SET', 'key', 'value');
  return group;
}

function failover(group: SentinelWorld, ...args: string[]): string {
  return String(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, ...args));
}

describe.each([
  ['may run FAILOVER', '+failover'],
  ['must be fenced', '-failover'],
])('a master that %s', (_, rule) => {
  it.each([0, 2500, 20_000])('switches over promptly %i ms after CLIENT PAUSE WRITE', (ms) => {
    const group = startGroup();
    group.call('server-1', 'ACL', 'SETUSER', 'default', rule);
    group.call('server-1', 'SET', 'key', 'last');
    group.call('server-1', 'CLIENT', 'PAUSE', 60_000, 'WRITE');
    group.advance(ms);
    const fromMs = group.nowMs;
    expect(failover(group)).toBe('OK');
    group.until(() => group.sentinelNames().every((name) => group.masterAt(name) !== 'server-1'));
    expect(group.nowMs - fromMs).toBeLessThan(300);
    expect(group.call(group.masterAt('sentinel-2'), 'GETSET', 'key', 'next')).toBe('last');
    expect(group.role('server-1')).toBe('slave');
  });

  it.each([
    ['is frozen', (group: SentinelWorld) => group.pause('server-1')],
    ['has paused all clients', (group: SentinelWorld) => group.call('server-1', 'CLIENT', 'PAUSE', 8000)],
  ])('stays the master if it %s for less than down-after', (__, stall) => {
    const group = startGroup();
    group.call('server-1', 'ACL', 'SETUSER', 'default', rule);
    stall(group);
    expect(failover(group)).toMatch(NOT_DOWN);
    group.advance(3000);
    group.processOf('server-1').resume();
    group.advance(3000);
    expect(group.call('server-1', 'SET', 'key', 'later')).toBe('OK');
    expect([group.masterAt('sentinel-1'), group.role('server-2'), group.role('server-3')]).toEqual([
      'server-1',
      'slave',
      'slave',
    ]);
  });
});

it('servers that have paused writes are not suspected', () => {
  const group = startGroup(1000);
  const fromMs = group.nowMs;
  for (const name of ['server-1', 'server-2']) group.call(name, 'CLIENT', 'PAUSE', 40_000, 'WRITE');
  group.advance(45_000);
  expect(group.has('+sdown', fromMs)).toBe(false);
});

it('a master that continues within the wait switches over', () => {
  const group = startGroup();
  group.call('server-1', 'CLIENT', 'PAUSE', 3000);
  expect(failover(group)).toBe('OK');
  expect(group.role('server-1')).toBe('slave');
});

it('ACCEPT-LOSS replaces a frozen master immediately', () => {
  const group = startGroup();
  group.pause('server-1');
  const fromMs = group.nowMs;
  expect(failover(group, 'ACCEPT-LOSS')).toMatch(/^OK/);
  expect(group.nowMs - fromMs).toBeLessThan(300);
});

it('a frozen master is replaced as soon as it counts as down', () => {
  const group = startGroup(3000);
  for (const name of ['sentinel-2', 'sentinel-3']) group.kill(name);
  group.pause('server-1');
  const fromMs = group.nowMs;
  expect(failover(group)).toBe('OK');
  expect(group.firstAt('+promoted-slave', fromMs)).toBeGreaterThanOrEqual(group.firstAt('+sdown', fromMs));
  expect(group.nowMs - fromMs).toBeGreaterThanOrEqual(3000);
  expect(group.nowMs - fromMs).toBeLessThan(3500);
});

it('a master that dies during the wait is replaced', () => {
  const group = startGroup();
  group.pause('server-1');
  group.processOf('sentinel-1').timers.after(1000, () => group.kill('server-1'));
  expect(failover(group)).toBe('OK');
  expect(group.masterAt('sentinel-1')).not.toBe('server-1');
});

it('a leader does not take the former master for a replica when that has taken over again', () => {
  const group = SentinelWorld.of(3, 1, { downAfterMs: 30_000, failoverTimeoutMs: 180_000 });
  group.call('server-1', 'SET', 'key', 'value');
  // The failover stays open, because this replica cannot log in at the new master.
  group.call('server-3', 'CONFIG', 'SET', 'replica-priority', 200, 'masterauth', 'wrong');
  expect(failover(group)).toBe('OK');
  group.advance(100);
  const fromMs = group.nowMs;
  expect(group.call('server-2', 'FAILOVER')).toBe('OK');
  group.advance(3000);
  expect(group.channelsOf('sentinel-1', fromMs)).not.toContain('+slave');
  expect(group.role('server-1')).toBe('master');
});

it('a replica that follows another replica is not chosen, because a late REPLICAOF may be on its way', () => {
  const group = startGroup();
  group.call('server-3', 'CONFIG', 'SET', 'replica-priority', 1);
  group.call('server-3', 'REPLICAOF', group.address('server-2'), SERVER_PORT);
  group.advance(500);
  expect(failover(group)).toBe('OK');
  expect(group.masterAt('sentinel-1')).toBe('server-2');
});
