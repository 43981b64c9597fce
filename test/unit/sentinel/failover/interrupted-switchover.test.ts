/** SENTINEL FAILOVER COORDINATED with a master that dies or gives up FAILOVER. Nobody waits for the failover timeout. */
import { expect, it } from 'vitest';
import type { Reply } from '../../../../src/client/reply.js';
import { MASTER_NAME, SentinelWorld } from '../../../support/sentinel-world.js';

const SETTINGS = { downAfterMs: 1000, failoverTimeoutMs: 180_000 };
const COORDINATED = ['SENTINEL', 'FAILOVER', MASTER_NAME, 'COORDINATED'];
const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];

/** Returns the master that all sentinels name shortly after down-after. */
function successorIn(group: SentinelWorld): string {
  group.advance(SETTINGS.downAfterMs + 1500);
  const [successor, ...others] = SENTINELS.map((name) => group.masterAt(name));
  expect(others).toEqual([successor, successor]);
  expect(successor).not.toBe('server-1');
  expect(group.call(successor, 'SET', 'probe', 1)).toBe('OK');
  return successor;
}

it.each([
  ['runs FAILOVER', '+@all'],
  ['is fenced', '-failover'],
])('a master that dies while it %s is replaced after down-after', (_, rule) => {
  const group = SentinelWorld.of(3, 3, SETTINGS);
  group.call('server-1', 'ACL', 'SETUSER', 'default', rule);
  group.virtualWorld.network.partition(['server-1'], ['server-2', 'server-3']);
  group.call('server-1', 'SET', 'key', 1);
  const replies: Reply[] = [];
  group.send('sentinel-2', COORDINATED, (reply) => replies.push(reply));
  group.advance(300);
  group.kill('server-1');
  successorIn(group);
  expect(String(replies)).toContain('the master is down');
});

it('the switchover ends when the replica refuses the login of the master, and a failover can follow', () => {
  const group = SentinelWorld.of(3, 3, { ...SETTINGS, lines: [`sentinel auth-pass ${MASTER_NAME} word`] });
  for (const name of ['server-2', 'server-3'])
    group.call(name, 'CONFIG', 'SET', 'masterauth', 'word', 'requirepass', 'word');
  const startMs = group.nowMs;
  expect(String(group.call('sentinel-2', ...COORDINATED))).toContain('the master has given up FAILOVER');
  expect(group.nowMs - startMs).toBeLessThan(500);
  expect(group.call('server-1', 'SET', 'key', 1)).toBe('OK');
  group.kill('server-1');
  group.advance(SETTINGS.downAfterMs + 1500);
  expect(SENTINELS.map((name) => group.masterAt(name))).not.toContain('server-1');
});

it('a replica that has taken over unseen by the leader becomes the master, with all writes', () => {
  const group = SentinelWorld.of(3, 3, SETTINGS);
  const { network } = group.virtualWorld;
  network.partition(['server-1'], ['server-3']);
  const resumeStream = network.partition(['server-1'], ['server-2']);
  group.call('server-2', 'CONFIG', 'SET', 'replica-priority', 1);
  group.call('server-1', 'SET', 'key', 1);
  group.send('sentinel-2', COORDINATED, () => undefined);
  group.untilPublished('+failover-state-wait-promotion');
  const heal = network.partition(['sentinel-2'], ['server-2']);
  resumeStream();
  group.until(() => group.service('server-2').replication.isMaster);
  group.kill('server-1');
  group.processOf('sentinel-2').timers.after(SETTINGS.downAfterMs + 500, heal);
  expect(successorIn(group)).toBe('server-2');
  expect(group.call('server-2', 'GET', 'key')).toBe('1');
  expect(group.role('server-3')).toBe('slave');
});

it('a leader that alone loses the master promotes no replica', () => {
  const group = SentinelWorld.of(3, 3, SETTINGS);
  const { network } = group.virtualWorld;
  network.partition(['server-1'], ['server-2', 'server-3']);
  group.call('server-1', 'SET', 'key', 1);
  group.send('sentinel-2', COORDINATED, () => undefined);
  group.untilPublished('+failover-state-wait-promotion');
  network.partition(['sentinel-2'], ['server-1']);
  group.advance(10_000);
  expect(['server-2', 'server-3'].map((name) => group.role(name))).toEqual(['slave', 'slave']);
});
