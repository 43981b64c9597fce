/** The origin of a replica's data in the choice of a new master. */
import { describe, expect, it } from 'vitest';
import { MASTER_NAME, SentinelWorld, SERVER_PORT } from '../../support/sentinel-world.js';

/** A group of a master and a replica, and another master with much more data, whose replica is `stranger`. */
function twoGroups(guards = 'yes'): SentinelWorld {
  const group = SentinelWorld.of(2, 3, { lines: [`data-loss-guards ${guards}`] });
  group.startServer('other-master', null);
  group.startServer('stranger', 'other-master');
  group.until(() => group.service('stranger').replication.asReplica?.link.isUp === true);
  group.call('other-master', 'SET', 'large', 'x'.repeat(100_000));
  group.call('server-1', 'SET', 'key', 'value');
  group.advance(1000);
  return group;
}

/** Orders the stranger to follow the group's master. All sentinels know it before its synchronization begins. */
function give(group: SentinelWorld): void {
  group.call('server-1', 'CONFIG', 'SET', 'repl-diskless-sync-delay', 60);
  group.call('stranger', 'REPLICAOF', group.address('server-1'), SERVER_PORT);
  group.until(() =>
    group.sentinelNames().every((name) => {
      const replica = [...(group.sentinel(name).masters.get(MASTER_NAME)?.replicas.values() ?? [])].find(
        ({ address }) => address.host === group.address('stranger'),
      );
      return replica !== undefined && replica.infoAtMs !== null;
    }),
  );
}

describe('a replica from another group that has not synchronized', () => {
  it.each(['yes', 'no'])('it is not preferred to the replica that has the data (guards: %s)', (guards) => {
    const group = twoGroups(guards);
    give(group);
    const { offsets } = group.service('stranger').replication.asReplica!;
    expect(offsets.applied).toBeGreaterThan(group.service('server-2').replication.history.offset);
    group.kill('server-1');
    group.untilPublished('+switch-master');
    group.until(() => group.sentinelNames().every((name) => group.masterAt(name) === 'server-2'), 20_000);
    expect(group.call('server-2', 'GET', 'key')).toBe('value');
  });

  it('it is not promoted while a refused replica has the data, and RANKING shows the reason', () => {
    const group = twoGroups('no');
    group.call('server-2', 'CONFIG', 'SET', 'replica-priority', 0);
    give(group);
    group.kill('server-1');
    group.advance(15_000);
    expect(group.role('stranger')).toBe('slave');
    const reasons = group.maps('sentinel-1', 'RANKING', MASTER_NAME).map(({ reason }) => reason);
    expect(reasons.sort()).toEqual(['has none of the data, and another replica has', 'priority 0']);
  });

  it.each([
    ['yes', 'slave'],
    ['no', 'master'],
  ])('if no replica has the data, with guards %s it ends as %s', (guards, role) => {
    const group = twoGroups(guards);
    give(group);
    group.kill('server-2');
    group.kill('server-1');
    group.advance(30_000);
    expect(group.role('stranger')).toBe(role);
  });
});

describe('a replica whose new master died before their synchronization', () => {
  it('it is promoted with the data of the former master', () => {
    const group = SentinelWorld.of(3, 3);
    group.call('server-1', 'SET', 'key', 'value');
    group.advance(1000);
    group.virtualWorld.network.partition('server-2', 'server-3');
    group.kill('server-1');
    group.until(() => ['server-2', 'server-3'].some((name) => group.role(name) === 'master'), 20_000);
    const [winner, other] =
      group.role('server-2') === 'master' ? ['server-2', 'server-3'] : ['server-3', 'server-2'];
    group.until(() => group.sentinelNames().every((name) => group.masterAt(name) === winner));
    group.kill(winner);
    group.until(() => group.role(other) === 'master', 120_000);
    expect(group.call(other, 'GET', 'key')).toBe('value');
  });
});
