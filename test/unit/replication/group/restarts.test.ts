/** Whether a restarted server of a durable group is whole or recovering, and groups that elect by themselves. */
import { describe, expect, it } from 'vitest';
import { Group } from '../../../support/simulated-group.js';

const EVERYSEC = ['appendonly yes'];
const ALWAYS = [...EVERYSEC, 'appendfsync always'];
const ELECTING = [...EVERYSEC, 'durable-election-timeout 1000'];
const LOG = '/c/appendonlydir/appendonly.aof.2.incr.aof';

function safeGroup(lines: readonly string[], names = ['a', 'b', 'c']): Group {
  const group = new Group(names, lines);
  group.untilSafe('a');
  expect(group.call('a', 'SET', 'key', 'acknowledged')).toBe('OK');
  group.advance(10);
  return group;
}

function stop(group: Group, name: string): void {
  group.processOf(name).signal('SIGTERM');
  group.untilHolds(() => !group.member(name).isRunning);
}

/** The stop waits for the log, which lacks the end of the stream. */
function interruptStop(group: Group, fail: () => void): void {
  const end = group.virtualWorld.host('c').disk.faults.hang('incr');
  group.call('a', 'SET', 'key', 'acknowledged');
  group.advance(1100);
  group.call('a', 'PUBLISH', 'channel', 'not in the log');
  group.advance(10);
  group.processOf('c').signal('SIGTERM');
  group.advance(300);
  fail();
  end();
}

function reboot(group: Group, name: string): void {
  const host = group.virtualWorld.host(name);
  host.powerLoss();
  host.powerOn();
}

/** The write is not synced, and no new log can be written until this returns. */
function failSyncs(group: Group, path = 'appendonly'): void {
  const end = group.virtualWorld.host('c').disk.faults.add({ operation: 'sync', code: 'EIO', path });
  group.call('a', 'SET', 'key', 'acknowledged');
  group.untilHolds(() => group.service('c').server.persistenceStatus.aofRewriteFailuresInARow > 0);
  end();
}

function editLog(group: Group, edit: (text: string) => string): void {
  const { disk } = group.virtualWorld.host('c');
  disk.put(LOG, edit(disk.text(LOG)!));
}

function leaderOf(group: Group): string | undefined {
  return group.runningNames.find(
    (name) => group.member(name).dataService?.replication.group.isLeading === true,
  );
}

describe('a restarted replica keeps its id, and is', () => {
  it.each<[string, string, readonly string[], (group: Group) => void]>([
    ['whole', 'a kill', EVERYSEC, (group) => group.kill('c')],
    [
      'whole',
      'a kill during a slow fsync',
      EVERYSEC,
      (group) => {
        const end = group.virtualWorld.host('c').disk.faults.hang('incr');
        group.advance(1100);
        group.call('a', 'SET', 'key', 'acknowledged');
        group.kill('c');
        end();
      },
    ],
    [
      'whole',
      'an orderly stop and a reboot',
      EVERYSEC,
      (group) => {
        stop(group, 'c');
        reboot(group, 'c');
      },
    ],
    ['whole', 'an orderly stop with a snapshot and no log', ['save 3600 1'], (group) => stop(group, 'c')],
    ['whole', 'a power failure with appendfsync always', ALWAYS, (group) => group.losePower('c', true)],
    [
      'whole',
      'the same during a stop',
      ALWAYS,
      (group) => interruptStop(group, () => group.losePower('c', false)),
    ],
    ['whole', 'a kill during a stop', EVERYSEC, (group) => interruptStop(group, () => group.kill('c'))],
    ['recovering', 'a power failure', EVERYSEC, (group) => group.losePower('c', false)],
    ['recovering', 'a kill without a log', [], (group) => group.kill('c')],
    [
      'recovering',
      'a power failure that follows an orderly stop and a start',
      EVERYSEC,
      (group) => {
        stop(group, 'c');
        group.restart('c');
        group.untilSafe('a');
        group.losePower('c', false);
      },
    ],
    [
      'recovering',
      'a cut of its log',
      EVERYSEC,
      (group) => {
        group.kill('c');
        editLog(group, (text) => text.slice(0, -30));
      },
    ],
    [
      'recovering',
      'a cut of its log at a mark, after an orderly stop',
      EVERYSEC,
      (group) => {
        stop(group, 'c');
        editLog(group, (text) => text.slice(0, text.indexOf('*2\r\n$6\r\nSELECT')));
      },
    ],
    [
      'recovering',
      'an edit of its log',
      [...ALWAYS, 'aof-checksum no'],
      (group) => {
        group.kill('c');
        editLog(group, (text) => text.replace('acknowledged', 'ACKNOWLEDGED'));
      },
    ],
    [
      'recovering',
      'an fsync that has failed',
      EVERYSEC,
      (group) => {
        failSyncs(group);
        group.kill('c');
      },
    ],
    [
      'recovering',
      'an fsync that has failed on a disk that saves no claim either',
      EVERYSEC,
      (group) => {
        failSyncs(group, '');
        group.kill('c');
      },
    ],
    [
      'whole',
      'it has replaced the log whose fsync had failed',
      EVERYSEC,
      (group) => {
        failSyncs(group);
        group.advance(6000);
        group.kill('c');
      },
    ],
    [
      'recovering',
      'its log was switched off for a time',
      EVERYSEC,
      (group) => {
        group.call('c', 'CONFIG', 'SET', 'appendonly', 'no');
        group.call('a', 'SET', 'key', 'acknowledged');
        group.kill('c');
      },
    ],
  ])('%s after %s', (state, _after, lines, fail) => {
    const group = safeGroup(lines);
    const id = group.info('c').durable_member;
    fail(group);
    group.pause('a');
    group.restart('c');
    group.advance(100);
    expect(group.info('c')).toMatchObject({
      durable_member: id,
      durable_recovering: state === 'whole' ? '0' : '1',
    });
    group.resume('a');
    group.untilHolds(() => group.info('c').durable_counts === '1');
    expect(group.info('c')).toMatchObject({
      durable_member: id,
      durable_recovering: '0',
      durable_counts: '1',
    });
    expect(group.call('c', 'GET', 'key')).toBe('acknowledged');
  });
});

it('a restarted server knows the term of its data from its log, and from a base of commands', () => {
  for (const rewrites of [false, true]) {
    const group = safeGroup([...EVERYSEC, 'aof-use-rdb-preamble no']);
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    for (const name of ['a', 'c']) group.point(name, 'b');
    group.untilSafe('b');
    if (rewrites) group.call('c', 'BGREWRITEAOF');
    group.advance(500);
    const term = group.info('b').durable_history_term;
    for (const name of group.names) group.kill(name);
    group.restart('c');
    group.advance(100);
    expect(group.info('c')).toMatchObject({ durable_history_term: term, durable_recovering: '0' });
  }
});

describe('with durable-election-timeout', () => {
  it.each(['kill', 'pause'] as const)(
    'a replica takes over within the timeout and a second after a %s, and the other follows',
    (fail) => {
      const group = safeGroup(ELECTING);
      group[fail]('a');
      group.advance(600);
      // Only the port of a killed master refuses connections.
      expect(['b', 'c'].some((name) => group.info(name).role === 'master')).toBe(fail === 'kill');
      group.advance(1400);
      const master = ['b', 'c'].find((name) => group.info(name).durable_state === 'leading')!;
      expect(group.call(master, 'GET', 'key')).toBe('acknowledged');
      expect(group.info(master).durable_term).toBe('2');
      group[fail === 'kill' ? 'restart' : 'resume']('a');
      group.untilSafe(master, 3000);
    },
  );

  it.each([
    ['a', 'ALL'],
    ['b', 'WRITE'],
  ])('a long pause of %s (%s) ends while the third server is down', (name, mode) => {
    const group = safeGroup(ELECTING);
    group.kill('c');
    expect(group.call(name, 'CLIENT', 'PAUSE', '600000', mode)).toBe('OK');
    group.advance(4000);
    expect(['a', 'b'].map((each) => group.call(each, 'SET', 'key', 'later'))).toContain('OK');
  });

  it('the lower replica-priority wins among equals, and priority 0 never', () => {
    for (const [priorities, winner] of [
      [[10, 50], 'b'],
      [[50, 10], 'c'],
      [[0, 50], 'c'],
      [[0, 0], undefined],
    ] as const) {
      const group = safeGroup(ELECTING);
      priorities.forEach((priority, at) =>
        group.call('bc'[at], 'CONFIG', 'SET', 'replica-priority', priority),
      );
      group.kill('a');
      group.advance(5000);
      expect(leaderOf(group)).toBe(winner);
    }
  });

  it('an idle master stays, also while one replica is cut off from it', () => {
    const group = safeGroup(ELECTING);
    group.advance(5000);
    group.virtualWorld.network.partition(['a'], ['b']);
    group.advance(10_000);
    expect(group.info('a')).toMatchObject({
      durable_state: 'leading',
      durable_term: '1',
      durable_copies: '2',
    });
    group.virtualWorld.network.heal();
    group.untilSafe('a');
    expect(group.info('a').durable_term).toBe('1');
  });

  it('a member that was dead for minutes still votes', () => {
    const group = safeGroup(ELECTING);
    group.losePower('c');
    group.advance(90_000);
    group.call('a', 'SET', 'key', 'later');
    group.kill('a');
    group.restart('c');
    group.untilWrites('b');
    expect(group.call('b', 'GET', 'key')).toBe('later');
  });

  it('three of five go on, whichever have restarted', () => {
    const group = safeGroup([...ELECTING, 'min-replicas-to-acknowledge 2'], [...'abcde']);
    for (const name of group.names) group.kill(name);
    for (const name of 'bde') group.restart(name);
    group.untilHolds(() => leaderOf(group) !== undefined, 2000);
    group.untilWrites(leaderOf(group)!);
    expect(group.call(leaderOf(group)!, 'GET', 'key')).toBe('acknowledged');
  });

  it('a group of two does not replace a master that is only silent', () => {
    const group = new Group(['a', 'b'], ELECTING);
    group.untilWrites('a');
    group.pause('a');
    group.advance(10_000);
    expect(group.info('b').role).toBe('slave');
  });
});

it('without that setting no replica replaces a dead master by itself', () => {
  const group = safeGroup(EVERYSEC);
  group.kill('a');
  group.advance(20_000);
  expect(leaderOf(group)).toBeUndefined();
});

describe('a server that loads its files', () => {
  it('shows no other id than the one in its group file', () => {
    const group = safeGroup([...EVERYSEC, 'key-load-delay 1000']);
    const id = group.info('c').durable_member;
    group.call('a', 'EVAL', "for i = 1, 3000 do redis.call('SET', i, i) end", 0);
    group.advance(100);
    group.kill('c');
    group.restart('c');
    group.untilHolds(() => String(group.call('c', 'INFO', 'persistence')).includes('\nloading:1'));
    expect(group.info('c').durable_member).toBe('');
    group.untilUp('c');
    expect(group.info('c').durable_member).toBe(id);
  });
});
