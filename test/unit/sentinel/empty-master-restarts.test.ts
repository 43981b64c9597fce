/** A master that has lost its data or a part of them, and further restarts before anybody has replaced it. */
import { describe, expect, it } from 'vitest';
import { SentinelWorld } from '../../support/sentinel-world.js';

const LOG = ['appendonly yes', 'appendfsync always'];
const SNAPSHOTS = ['save 3600 1'];
const SAVED_FILE = /^(lost|rewound|replaced)-|\.origin$/;

/** @param quorum of the only sentinel, which can replace the master only with 1; null for no sentinel */
function pairWith(master: readonly string[], replica = master, quorum: number | null = 2): SentinelWorld {
  const group = new SentinelWorld();
  group.startServer('server-1', null, master);
  group.startServer('server-2', 'server-1', replica);
  untilLinked(group);
  if (quorum !== null) {
    group.startSentinel('sentinel-1', { quorum, downAfterMs: 30_000 });
    group.untilReady(1, 0);
  }
  group.call('server-1', 'SET', 'key', 'value');
  group.advance(2500);
  return group;
}

function untilLinked(group: SentinelWorld, limitMs = 10_000): void {
  group.advance(10);
  group.until(() => group.service('server-2').replication.asReplica?.link.isUp === true, limitMs);
}

function loseDisk(group: SentinelWorld): void {
  group.member('server-1').replaceMachine();
  group.restart('server-1');
  group.advance(2500);
}

function stop(group: SentinelWorld, name: string): void {
  group.send(name, ['SHUTDOWN', 'NOW'], () => undefined);
  group.until(() => !group.member(name).isRunning);
}

function restart(group: SentinelWorld, name: string): void {
  stop(group, name);
  group.restart(name);
  group.advance(2500);
}

function crash(group: SentinelWorld): void {
  group.kill('server-1');
  group.restart('server-1');
}

function expectRefusal(group: SentinelWorld): void {
  expect(group.call('server-2', 'INFO', 'replication')).toContain('empty_master:refused');
  expect(group.call('server-2', 'GET', 'key')).toBe('value');
}

function savedFiles(group: SentinelWorld, name = 'server-2'): string[] {
  const { disk } = group.virtualWorld.host(name);
  return disk.list(`/${name}`).filter((file) => SAVED_FILE.test(file));
}

function expectUndisturbed(group: SentinelWorld): void {
  untilLinked(group);
  expect(group.linesOf('server-2').join('')).not.toContain('Not following');
  expect(savedFiles(group)).toEqual([]);
}

describe.each([
  { persistence: 'a log', directives: LOG },
  { persistence: 'a log without its position', directives: [...LOG, 'aof-resume-replication no'] },
  { persistence: 'snapshots', directives: SNAPSHOTS },
])('with $persistence', ({ directives }) => {
  it('the replica keeps its data over further starts of both', () => {
    const group = pairWith(directives);
    loseDisk(group);
    restart(group, 'server-1');
    expectRefusal(group);
    restart(group, 'server-2');
    expectRefusal(group);
    group.call('sentinel-1', 'SENTINEL', 'SET', 'mymaster', 'quorum', 1);
    group.untilHolds(() => group.call('server-1', 'GET', 'key') === 'value');
    expect(savedFiles(group, 'server-1')).toEqual([]);
  });

  it('a replica that starts after the loss keeps its data, although the master has more keys', () => {
    const group = pairWith(directives);
    stop(group, 'server-2');
    loseDisk(group);
    group.call('server-1', 'MSET', 'other', 'value', 'third', 'value');
    group.restart('server-2');
    group.advance(2500);
    expectRefusal(group);
  });

  it('a new group is not stopped by restarts that lose nothing', () => {
    const group = pairWith(directives);
    for (const name of ['server-2', 'server-1']) {
      restart(group, name);
      expectUndisturbed(group);
    }
    stop(group, 'server-2');
    restart(group, 'server-1');
    restart(group, 'server-1');
    group.restart('server-2');
    untilLinked(group);
    expect(group.linesOf('server-2').join('')).not.toContain('Not following');
  });

  it('a replica that was away for long saves its data, and copies a master that has served meanwhile', () => {
    const group = pairWith(directives);
    group.call('server-1', 'SET', 'second', 'value');
    group.advance(100);
    stop(group, 'server-2');
    loseDisk(group);
    group.call('server-1', 'SET', 'other', 'value');
    group.advance(70_000);
    group.restart('server-2');
    untilLinked(group);
    expect(group.call('server-2', 'GET', 'other')).toBe('value');
    expect(savedFiles(group)).toHaveLength(1);
  });
});

it.each([
  ['a log', LOG],
  ['snapshots', SNAPSHOTS],
])(
  'a replica follows a FLUSHALL that it has missed, after two restarts of a master with %s',
  (_, directives) => {
    const group = pairWith(directives);
    stop(group, 'server-2');
    group.call('server-1', 'FLUSHALL');
    crash(group);
    group.advance(500);
    restart(group, 'server-1');
    group.restart('server-2');
    expectUndisturbed(group);
    expect(group.call('server-2', 'DBSIZE')).toBe(0);
  },
);

it('a replica follows a master whose snapshot lacks only heartbeats, even more than the backlog holds', () => {
  const group = pairWith([...SNAPSHOTS, 'repl-backlog-size 16kb']);
  group.call('server-1', 'SAVE');
  group.call('server-1', 'PUBLISH', 'channel', 'x'.repeat(40_000));
  group.advance(15_000);
  crash(group);
  expectUndisturbed(group);
});

it('a replica that has outlasted the backlog of its master writes no file', () => {
  const group = pairWith([...SNAPSHOTS, 'repl-backlog-ttl 1']);
  stop(group, 'server-2');
  group.advance(5000);
  group.call('server-1', 'DEL', 'key');
  restart(group, 'server-1');
  group.restart('server-2');
  expectUndisturbed(group);
});

it('a replica keeps its data over further starts of a master without the guards', () => {
  const group = pairWith([...LOG, 'data-loss-guards no'], LOG);
  loseDisk(group);
  group.call('server-1', 'SET', 'other', 'value');
  restart(group, 'server-1');
  expectRefusal(group);
});

describe('a master that restarts from an old snapshot with the same keys', () => {
  function rolledBack(replica: readonly string[], quorum: number | null): SentinelWorld {
    const group = pairWith(SNAPSHOTS, replica, quorum);
    group.call('server-1', 'SET', 'key', 'old');
    group.call('server-1', 'SAVE');
    group.call('server-1', 'SET', 'key', 'value');
    group.advance(100);
    crash(group);
    group.advance(1000);
    return group;
  }

  it('is replaced', () => {
    const group = rolledBack(SNAPSHOTS, 1);
    group.untilHolds(() => group.call('server-1', 'GET', 'key') === 'value');
    expect([...savedFiles(group), ...savedFiles(group, 'server-1')]).toEqual([]);
  });

  it.each([
    ['snapshots', SNAPSHOTS, null],
    ['no persistence', ['save ""'], null],
    ['sentinels that are too few', SNAPSHOTS, 2],
  ])(
    'is followed after the window by a replica with %s, which saves the lost writes',
    (_, directives, quorum) => {
      const group = rolledBack(directives, quorum);
      expectRefusal(group);
      expect(group.call('server-2', 'INFO', 'replication')).toContain('resync_blocked:lost-history');
      untilLinked(group);
      const [file] = savedFiles(group);
      expect(file).toMatch(/^lost-writes-1-/);
      expect(group.virtualWorld.host('server-2').disk.durableText(`/server-2/${file}`)).toContain('value');
      expect(group.call('server-2', 'GET', 'key')).toBe('old');
    },
  );

  it.each([
    ['writes no data to disk', ['save ""', 'repl-diskless-load swapdb']],
    ['may evict any key', [...SNAPSHOTS, 'maxmemory 100mb', 'maxmemory-policy allkeys-lru']],
  ])('is followed without a file by a replica that %s', (_, directives) => {
    const group = rolledBack(directives, null);
    untilLinked(group);
    expect(savedFiles(group)).toEqual([]);
    expect(group.linesOf('server-2').join('')).toContain('discards its data without a file');
  });

  it('gets no request for a snapshot from a replica that cannot save the lost writes', () => {
    const group = rolledBack([...SNAPSHOTS, 'repl-diskless-load swapdb'], null);
    const { faults } = group.virtualWorld.host('server-2').disk;
    const repair = faults.add({ operation: 'write', code: 'ENOSPC' });
    group.advance(60_000);
    expect(group.call('server-2', 'GET', 'key')).toBe('value');
    expect(group.call('server-2', 'INFO', 'replication')).toMatch(
      /resync_blocked:cannot-save\s+resync_blocked_reason:.*No space left on device/,
    );
    expect(group.call('server-1', 'INFO', 'stats')).toContain('sync_full:0');
    repair();
    untilLinked(group);
    expect(savedFiles(group)).toHaveLength(1);
  });

  it('is followed by a replica with priority 0, which no sentinel promotes', () => {
    const group = rolledBack([...SNAPSHOTS, 'replica-priority 0'], 1);
    untilLinked(group, 25_000);
    expect(savedFiles(group)).toHaveLength(1);
  });
});

it('a REPLICAOF that is repeated before the loss does not accept it', () => {
  const group = pairWith([]);
  group.kill('server-1');
  group.call('server-2', 'REPLICAOF', group.address('server-1'), 6379);
  loseDisk(group);
  expectRefusal(group);
});

it('a replica with data is not taken for an empty one that the master sees at the same address', () => {
  const directives = ['replica-announce-ip 10.9.9.9'];
  const group = pairWith(directives, directives, null);
  const heal = group.virtualWorld.network.partition('server-1', 'server-2');
  loseDisk(group);
  group.startServer('server-3', 'server-1', directives);
  group.until(() => group.service('server-3').replication.asReplica?.link.isUp === true);
  heal();
  group.until(() => group.service('server-2').replication.guard.isRefusing);
  group.advance(500);
  expectRefusal(group);
  expect(group.call('server-1', 'INFO', 'replication')).toMatch(/state=online[^]*state=refusing/);
});

it('the setting and the file of release 0.6.0 have no effect', () => {
  const group = pairWith([...LOG, 'replica-refuse-empty-master no']);
  stop(group, 'server-1');
  group.virtualWorld.host('server-1').disk.put('/server-1/dump.rdb.origin', '{');
  group.restart('server-1');
  expectUndisturbed(group);
  expect(group.call('server-2', 'CONFIG', 'SET', 'replica-refuse-empty-master', 'no')).toBe('OK');
  loseDisk(group);
  expectRefusal(group);
});
