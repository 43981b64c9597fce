/** Whole sentinels over durable groups, in virtual time. */
import { describe, expect, it } from 'vitest';
import { ReplyError } from '../../../src/client/reply.js';
import { MASTER_NAME, SentinelWorld, type SentinelSettings } from '../../support/sentinel-world.js';

const DOWN_AFTER_MS = 1000;

/** Three servers that are members of one durable group, and three sentinels that know this. */
function durableGroup(settings: SentinelSettings = {}, acknowledgements = 1): SentinelWorld {
  const group = new SentinelWorld();
  const directives = [`min-replicas-to-acknowledge ${acknowledgements}`];
  for (let i = 1; i <= 3; i++) group.startServer(`server-${i}`, i === 1 ? null : 'server-1', directives);
  for (let i = 1; i <= 3; i++) group.startSentinel(`sentinel-${i}`, settings);
  group.untilReady(2, 2);
  group.until(() =>
    group.sentinelNames().every((name) => {
      const master = group.sentinel(name).masters.get(MASTER_NAME);
      return [...(master?.replicas.values() ?? [])].every(({ durable }) => durable?.isMember === true);
    }),
  );
  return group;
}

/** Waits until all sentinels name the same other server as master. Returns its name. */
function untilReplaced(group: SentinelWorld, former: string): string {
  const names = group.sentinelNames();
  group.until(() => {
    const masters = new Set(names.map((name) => group.masterAt(name)));
    return masters.size === 1 && !masters.has(former);
  });
  return group.masterAt(names[0]);
}

function isLeading(group: SentinelWorld, name: string): boolean {
  return group.service(name).replication.group.isLeading;
}

function text(reply: unknown): string {
  return reply instanceof ReplyError ? reply.message : String(reply);
}

/** Kills the master and returns the time until a client can write again. */
function outageMs(group: SentinelWorld): number {
  const faultMs = group.nowMs;
  group.kill('server-1');
  group.until(() =>
    ['server-2', 'server-3'].some((name) => group.call(name, 'SET', 'key', 'value') === 'OK'),
  );
  return group.nowMs - faultMs;
}

describe('a master of a durable group that is lost', () => {
  it('clients can write again at most 20 ms later than in a plain group', () => {
    expect(outageMs(durableGroup())).toBeLessThan(outageMs(SentinelWorld.of(3, 3)) + 20);
  });

  it('it is replaced as soon as down-after is over, by the first replica that is ordered to lead', () => {
    const group = durableGroup();
    const faultMs = group.nowMs;
    group.kill('server-1');
    const master = untilReplaced(group, 'server-1');
    expect(group.nowMs - faultMs).toBeLessThan(DOWN_AFTER_MS + 60);
    expect(isLeading(group, master)).toBe(true);
    expect(group.published.filter(({ channel }) => channel === '+selected-slave')).toHaveLength(1);
  });

  it('it is not replaced by a member of a second group, whose history is longer', () => {
    const group = SentinelWorld.of(5, 3);
    // Sentinels would send both back as soon as the first group has formed.
    const sentinels = ['sentinel-1', 'sentinel-2', 'sentinel-3'];
    const heal = group.virtualWorld.network.partition(['server-4', 'server-5'], sentinels);
    group.call('server-4', 'REPLICAOF', 'NO', 'ONE');
    group.call('server-5', 'REPLICAOF', group.address('server-4'), 6379);
    for (let i = 5; i >= 1; i--) group.call(`server-${i}`, 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 1);
    group.until(() => group.call('server-4', 'SET', 'key', 'other') === 'OK');
    group.call('server-4', 'FAILOVER');
    group.until(() => group.call('server-5', 'SET', 'key', 'other') === 'OK');
    heal();
    group.advance(30_000);
    expect(group.masterAt('sentinel-1')).toBe('server-1');
    expect(group.call('server-1', 'SET', 'key', 'value')).toBe('OK');
    group.kill('server-1');
    const master = untilReplaced(group, 'server-1');
    group.advance(1000);
    expect(group.call(master, 'GET', 'key')).toBe('value');
  });

  it('it is replaced when it is only frozen, and follows the new master when it goes on', () => {
    const group = durableGroup();
    group.pause('server-1');
    const master = untilReplaced(group, 'server-1');
    group.advance(2000);
    group.resume('server-1');
    group.until(() => group.role('server-1') === 'slave');
    expect(isLeading(group, master)).toBe(true);
    group.advance(10_000);
    expect(group.masterAt('sentinel-1')).toBe(master);
  });

  it('it is replaced when it is cut off from its replicas alone', () => {
    const group = durableGroup();
    expect(group.call('server-1', 'SET', 'key', 'value')).toBe('OK');
    const faultMs = group.nowMs;
    group.virtualWorld.network.partition(['server-1'], ['server-2', 'server-3']);
    const master = untilReplaced(group, 'server-1');
    expect(group.call(master, 'GET', 'key')).toBe('value');
    expect(group.nowMs - faultMs).toBeLessThan(DOWN_AFTER_MS + 4000);
  });

  it('it is replaced when it is back empty and its replicas cannot reach it', () => {
    const group = durableGroup();
    expect(group.call('server-1', 'SET', 'key', 'value')).toBe('OK');
    group.virtualWorld.network.partition(['server-1'], ['server-2', 'server-3']);
    group.member('server-1').replaceMachine();
    group.restart('server-1');
    expect(group.call(untilReplaced(group, 'server-1'), 'GET', 'key')).toBe('value');
  });

  it('it is not replaced while a write could be on the missing members alone, and is as soon as one comes back', () => {
    const group = durableGroup();
    group.kill('server-1');
    group.pause('server-2');
    const refusedMs = group.untilPublished('-failover-abort-slave-timeout');
    const refusal = group.published.find(
      ({ atMs, channel }) => atMs === refusedMs && channel.startsWith('-failover'),
    );
    expect(refusal?.payload).toContain('#NOTSAFE');
    const attempts = group
      .channelsOf(refusal?.sentinel ?? '')
      .filter((channel) => channel === '+try-failover');
    expect(attempts).toHaveLength(1);
    group.advance(9000);
    expect(group.masterAt('sentinel-1')).toBe('server-1');
    expect(text(group.call('sentinel-1', 'SENTINEL', 'CKQUORUM', MASTER_NAME))).toMatch(
      /^NOTSAFE .*not possible without the loss of acknowledged writes \(lacks votes: 2 members must answer, and only 1 does; /,
    );
    const returnMs = group.nowMs;
    group.resume('server-2');
    untilReplaced(group, 'server-1');
    expect(group.nowMs - returnMs).toBeLessThan(1000);
  });
});

describe('a replica that joined a durable group just before its master was lost', () => {
  it('sentinels learn of it from the other replicas, and it takes over if only it has the last write', () => {
    const group = durableGroup();
    group.startServer('server-4', 'server-1', ['min-replicas-to-acknowledge 1']);
    group.until(() => {
      const { record } = group.service('server-4').replication.group;
      return record?.members.length === 4 && record.former === null;
    });
    const endPartition = group.virtualWorld.network.partition(['server-2', 'server-3'], ['server-1']);
    expect(group.call('server-1', 'SET', 'key', 'value')).toBe('OK');
    expect(group.maps('sentinel-1', 'REPLICAS', MASTER_NAME)).toHaveLength(2);
    group.member('server-1').losePower(false);
    endPartition();
    expect(untilReplaced(group, 'server-1')).toBe('server-4');
    expect(group.call('server-4', 'GET', 'key')).toBe('value');
  });
});

describe('a server without the data of a durable group', () => {
  it('it is not promoted while the only server with the data hangs, and follows that one afterwards', () => {
    const group = durableGroup({}, 2);
    expect(group.call('server-1', 'SET', 'key', 'value')).toBe('OK');
    group.member('server-1').replaceMachine();
    const master = untilReplaced(group, 'server-1');
    const other = master === 'server-2' ? 'server-3' : 'server-2';
    group.advance(1000);
    group.pause(master);
    group.member(other).replaceMachine();
    group.restart('server-1');
    group.restart(other);
    group.advance(10_000);
    expect(group.sentinelNames().map((name) => group.masterAt(name))).toEqual([master, master, master]);
    group.resume(master);
    group.advance(30_000);
    expect(group.call(master, 'GET', 'key')).toBe('value');
    expect(group.call('server-1', 'GET', 'key')).toBe('value');
  });
});

describe('a master that the servers of a durable group have made by themselves', () => {
  it('sentinels take it over at once, without another promotion', () => {
    const group = durableGroup();
    const fromMs = group.nowMs;
    expect(group.call('server-3', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    expect(untilReplaced(group, 'server-1')).toBe('server-3');
    expect(group.nowMs - fromMs).toBeLessThan(150);
    expect(group.has('+failover-state-send-slaveof-noone', fromMs)).toBe(false);
    group.advance(20_000);
    expect(group.masterAt('sentinel-2')).toBe('server-3');
    expect(['server-1', 'server-2'].map((name) => group.role(name))).toEqual(['slave', 'slave']);
    expect(group.published.filter(({ channel }) => channel === '+switch-master')).toHaveLength(3);
  });
});

describe('a hand-over in a durable group', () => {
  it.each<[string, (group: SentinelWorld) => void]>([
    ['FAILOVER', (group) => expect(group.call('server-1', 'FAILOVER')).toBe('OK')],
    ['SHUTDOWN', (group) => group.send('server-1', ['SHUTDOWN'], () => undefined)],
    [
      'SENTINEL FAILOVER',
      (group) => expect(group.call('sentinel-2', 'SENTINEL', 'FAILOVER', MASTER_NAME)).toBe('OK'),
    ],
  ])('sentinels follow %s at once', (_how, begin) => {
    const group = durableGroup();
    const fromMs = group.nowMs;
    begin(group);
    const master = untilReplaced(group, 'server-1');
    expect(group.nowMs - fromMs).toBeLessThan(200);
    expect(isLeading(group, master)).toBe(true);
    group.advance(20_000);
    expect(group.masterAt('sentinel-1')).toBe(master);
    expect(group.published.filter(({ channel }) => channel === '+switch-master')).toHaveLength(3);
  });

  it('becomes a promotion if the master dies at the moment of SENTINEL FAILOVER', () => {
    const group = durableGroup({ downAfterMs: 120_000 });
    const fromMs = group.nowMs;
    group.pause('server-1');
    const replies: unknown[] = [];
    group.send('sentinel-2', ['SENTINEL', 'FAILOVER', MASTER_NAME], (reply) => replies.push(reply));
    group.untilPublished('+try-failover', fromMs);
    group.kill('server-1');
    expect(isLeading(group, untilReplaced(group, 'server-1'))).toBe(true);
    expect(group.nowMs - fromMs).toBeLessThan(2000);
    expect(replies).toEqual(['OK']);
  });

  it.each([
    ['is frozen', (group: SentinelWorld) => group.pause('server-1')],
    [
      'denies FAILOVER',
      (group: SentinelWorld) => group.call('server-1', 'ACL', 'SETUSER', 'default', '-failover'),
    ],
  ])('becomes a promotion if the master %s', (_, prepare) => {
    const group = durableGroup({ downAfterMs: 120_000 });
    prepare(group);
    expect(group.call('sentinel-2', 'SENTINEL', 'FAILOVER', MASTER_NAME)).toBe('OK');
    expect(isLeading(group, untilReplaced(group, 'server-1'))).toBe(true);
  });
});

describe('SENTINEL FAILOVER with ACCEPT-LOSS', () => {
  it('it makes a replica master although too few members answer, and says that writes may be lost', () => {
    const group = durableGroup();
    group.kill('server-1');
    group.kill('server-2');
    group.untilPublished('-failover-refused');
    expect(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'ACCEPT-LOSS')).toBe(
      'OK acknowledged writes may be lost',
    );
    expect(untilReplaced(group, 'server-1')).toBe('server-3');
    const attempts = group.published.filter(({ channel }) => channel === '+try-failover');
    expect(attempts.at(-1)?.payload).toMatch(/ #acknowledged writes may be lost$/);
  });

  it('it chooses a former master that cannot win its election, although that one refuses PING', () => {
    const group = durableGroup();
    group.kill('server-1');
    untilReplaced(group, 'server-1');
    for (const name of ['server-2', 'server-3']) group.kill(name);
    const lost = group.masterAt('sentinel-1');
    group.restart('server-1');
    group.advance(10_000);
    expect(text(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME))).toMatch(/^NOGOODSLAVE/);
    expect(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'ACCEPT-LOSS')).toMatch(/^OK/);
    expect(untilReplaced(group, lost)).toBe('server-1');
    expect(isLeading(group, 'server-1')).toBe(true);
  });

  it('it is refused for a plain group without guards', () => {
    const group = SentinelWorld.of(2, 1, { quorum: 1, lines: ['data-loss-guards no'] });
    expect(text(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'ACCEPT-LOSS'))).toBe(
      'ERR ACCEPT-LOSS is for groups with min-replicas-to-acknowledge above 0',
    );
  });
});

describe('a master that dies just after durable mode was switched off', () => {
  const SERVERS = ['server-1', 'server-2', 'server-3'];

  function switchOff(group: SentinelWorld): void {
    for (const name of SERVERS) group.call(name, 'CONFIG', 'SET', 'min-replicas-to-acknowledge', '0');
    group.advance(100);
    group.kill('server-1');
  }

  it('it is replaced by a plain replica', () => {
    const group = durableGroup();
    switchOff(group);
    expect(group.role(untilReplaced(group, 'server-1'))).toBe('master');
  });

  it('it is replaced only with ACCEPT-LOSS if the sentinels have missed the switch', () => {
    const group = durableGroup();
    group.virtualWorld.network.partition(['server-1'], group.sentinelNames());
    switchOff(group);
    group.untilPublished('-failover-refused');
    group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'ACCEPT-LOSS');
    expect(group.role(untilReplaced(group, 'server-1'))).toBe('master');
  });
});

describe('what sentinels tell about a durable group', () => {
  it('CKQUORUM and RANKING say that a failover now would keep all acknowledged writes', () => {
    const group = durableGroup();
    expect(group.call('sentinel-1', 'SENTINEL', 'CKQUORUM', MASTER_NAME)).toBe(
      'OK 3 usable Sentinels. Quorum and failover authorization can be reached. ' +
        'A failover now would keep all acknowledged writes',
    );
    const rows = group.maps('sentinel-1', 'RANKING', MASTER_NAME);
    expect(rows.map((row) => [row['durable-is-member'], row['durable-failover']])).toEqual([
      ['1', 'safe'],
      ['1', 'safe'],
    ]);
    expect(group.map('sentinel-1', 'MASTER', MASTER_NAME)['durable-state']).toBe('leading');
  });

  it('the log says when the loss of the master would stop the group', () => {
    const group = durableGroup();
    group.kill('server-2');
    group.advance(25_000);
    const lines = group.linesOf('sentinel-1').filter((line) => line.includes('A failover now'));
    expect(lines.at(-1)).toContain(
      'not possible without the loss of acknowledged writes (lacks votes: 2 members must answer, and only 1 does',
    );
  });

  it('nothing is added for a plain group', () => {
    const group = SentinelWorld.of(2, 1, { quorum: 1 });
    expect(group.call('sentinel-1', 'SENTINEL', 'CKQUORUM', MASTER_NAME)).toBe(
      'OK 1 usable Sentinels. Quorum and failover authorization can be reached',
    );
    for (const map of [
      ...group.maps('sentinel-1', 'RANKING', MASTER_NAME),
      ...group.maps('sentinel-1', 'REPLICAS', MASTER_NAME),
      group.map('sentinel-1', 'MASTER', MASTER_NAME),
    ]) {
      expect(Object.keys(map).filter((name) => name.startsWith('durable'))).toEqual([]);
    }
  });
});

describe('a master of a durable group with appendfsync always', () => {
  function loggingGroup(): SentinelWorld {
    const group = durableGroup();
    for (let i = 1; i <= 3; i++)
      group.call(`server-${i}`, 'CONFIG', 'SET', 'appendonly', 'yes', 'appendfsync', 'always');
    group.advance(1000);
    return group;
  }

  it('is replaced when its disk hangs', () => {
    const group = loggingGroup();
    expect(group.call('server-1', 'SET', 'key', 'value')).toBe('OK');
    group.virtualWorld.host('server-1').disk.faults.hang();
    group.send('server-1', ['SET', 'other', 'value'], () => undefined);
    const faultMs = group.nowMs;
    const master = untilReplaced(group, 'server-1');
    expect(group.nowMs - faultMs).toBeLessThan(3500 + DOWN_AFTER_MS);
    expect(group.call(master, 'GET', 'key')).toBe('value');
  });

  it('is replaced although the disk of one sentinel hangs', () => {
    const group = loggingGroup();
    const ids = group.sentinelNames().map((name) => [group.sentinel(name).myId, name]);
    // The sentinel with the least id asks for votes first.
    const [[, first], [, other]] = ids.sort();
    group.virtualWorld.host(first).disk.faults.hang();
    group.kill('server-1');
    group.untilHolds(() => group.masterAt(other) !== 'server-1', DOWN_AFTER_MS + 2000);
    group.untilHolds(() => group.call(group.masterAt(other), 'SET', 'key', 'value') === 'OK', 1000);
  });

  it('stays while each fsync takes less than two seconds', () => {
    const group = loggingGroup();
    for (let count = 0; count < 20; count++) {
      const end = group.virtualWorld.host('server-1').disk.faults.hang();
      group.send('server-1', ['SET', 'key', count], () => undefined);
      group.advance(1800);
      end();
    }
    expect(group.sentinel('sentinel-1').masters.get(MASTER_NAME)?.lastSuspectedMs).toBeNull();
  });
});

describe('a monitored server that has become a replica of a lost master', () => {
  it('takes over if it has the longest history', () => {
    const group = durableGroup();
    const { network } = group.virtualWorld;
    network.partition(['server-2'], [...group.sentinelNames(), 'server-3']);
    const rejoin = network.partition(['server-3'], ['server-1']);
    expect(group.call('server-1', 'FAILOVER', 'TO', group.address('server-2'), 6379)).toBe('OK');
    group.untilHolds(() => group.call('server-2', 'SET', 'key', 'value') === 'OK');
    group.kill('server-2');
    network.cut('server-3', 'server-1');
    rejoin();
    group.untilHolds(() => group.call('server-1', 'SET', 'other', 'value') === 'OK');
    expect(group.call('server-1', 'GET', 'key')).toBe('value');
  });
});
