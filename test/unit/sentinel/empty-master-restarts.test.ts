/** A master that has lost its data, and further restarts before anybody has replaced it. */
import { describe, expect, it } from 'vitest';
import { SentinelWorld } from '../../support/sentinel-world.js';

const GUARD = 'replica-refuse-empty-master yes';
const LOG = ['appendonly yes', 'appendfsync always'];
const SNAPSHOTS = ['save 3600 1'];

function pairWith(master: readonly string[], replica = master): SentinelWorld {
  const group = new SentinelWorld();
  group.startServer('server-1', null, master);
  group.startServer('server-2', 'server-1', replica);
  untilLinked(group);
  group.call('server-1', 'SET', 'key', 'value');
  group.advance(1500);
  return group;
}

function untilLinked(group: SentinelWorld): void {
  group.advance(10);
  group.until(() => group.service('server-2').replication.role?.link.isUp === true);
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

function expectRefusal(group: SentinelWorld): void {
  expect(group.call('server-2', 'INFO', 'replication')).toContain('empty_master:refused');
  expect(group.call('server-2', 'GET', 'key')).toBe('value');
}

describe.each([
  { persistence: 'a log', directives: [GUARD, ...LOG] },
  { persistence: 'a log without its position', directives: [GUARD, ...LOG, 'aof-resume-replication no'] },
  { persistence: 'snapshots', directives: [GUARD, ...SNAPSHOTS] },
])('with $persistence', ({ directives }) => {
  it('the replica keeps its data over further starts of both, writes and time', () => {
    const group = pairWith(directives);
    loseDisk(group);
    restart(group, 'server-1');
    expectRefusal(group);
    group.call('server-1', 'SET', 'other', 'value');
    group.advance(70_000);
    restart(group, 'server-1');
    expectRefusal(group);
    restart(group, 'server-2');
    expectRefusal(group);
    group.startSentinel('sentinel-1', { quorum: 1 });
    group.untilHolds(() => group.call('server-1', 'GET', 'key') === 'value');
  });

  it('a replica that has seen only the second start keeps its data', () => {
    const group = pairWith(directives);
    stop(group, 'server-2');
    loseDisk(group);
    group.call('server-1', 'SET', 'other', 'value');
    restart(group, 'server-1');
    group.restart('server-2');
    group.advance(2500);
    expectRefusal(group);
  });

  it('a new group is not stopped by restarts that lose nothing', () => {
    const group = pairWith(directives);
    for (const name of ['server-2', 'server-1']) {
      restart(group, name);
      untilLinked(group);
    }
    stop(group, 'server-2');
    restart(group, 'server-1');
    restart(group, 'server-1');
    group.restart('server-2');
    untilLinked(group);
  });

  it('a replica that was away for long copies a master that has restarted a moment ago', () => {
    const group = pairWith(directives);
    stop(group, 'server-2');
    loseDisk(group);
    group.call('server-1', 'SET', 'other', 'value');
    group.advance(70_000);
    restart(group, 'server-1');
    group.restart('server-2');
    untilLinked(group);
    expect(group.call('server-2', 'GET', 'other')).toBe('value');
  });
});

it('a replica follows a FLUSHALL that it has missed, after two restarts of the master', () => {
  const group = pairWith([GUARD, ...LOG]);
  stop(group, 'server-2');
  group.call('server-1', 'FLUSHALL');
  restart(group, 'server-1');
  restart(group, 'server-1');
  group.restart('server-2');
  untilLinked(group);
  expect(group.call('server-2', 'DBSIZE')).toBe(0);
});

it('a replica keeps its data over further starts of a master that does not have the setting', () => {
  const group = pairWith(LOG, [GUARD, ...LOG]);
  loseDisk(group);
  group.call('server-1', 'SET', 'other', 'value');
  restart(group, 'server-1');
  expectRefusal(group);
});

it('a replica follows a master that has got a backup of their data', () => {
  const group = pairWith([GUARD, ...SNAPSHOTS]);
  group.call('server-1', 'SAVE');
  const backup = group.processOf('server-1').disk.readFileSync('dump.rdb').toString('latin1');
  group.call('server-1', 'SET', 'later', 'value');
  loseDisk(group);
  stop(group, 'server-1');
  group.virtualWorld.host('server-1').disk.put('/server-1/dump.rdb', backup);
  group.restart('server-1');
  untilLinked(group);
  expect(group.call('server-2', 'MGET', 'key', 'later')).toEqual(['value', null]);
});

it('a replica with data is not taken for an empty one that the master sees at the same address', () => {
  const directives = [GUARD, 'replica-announce-ip 10.9.9.9'];
  const group = pairWith(directives);
  const heal = group.virtualWorld.network.partition('server-1', 'server-2');
  loseDisk(group);
  group.startServer('server-3', 'server-1', directives);
  group.until(() => group.service('server-3').replication.role?.link.isUp === true);
  heal();
  group.advance(5000);
  expectRefusal(group);
  expect(group.call('server-1', 'INFO', 'replication')).toMatch(/state=online[^]*state=refusing/);
});

it('a server starts with a damaged record, and says so', () => {
  const group = pairWith([GUARD, ...LOG]);
  stop(group, 'server-1');
  group.virtualWorld.host('server-1').disk.put('/server-1/dump.rdb.origin', '{');
  group.restart('server-1');
  untilLinked(group);
  expect(group.linesOf('server-1').join('')).toContain('dump.rdb.origin cannot be used');
});

it.each([
  ['another master that it has not reached', ['10.9.9.9', 6379]],
  ['a promotion', ['NO', 'ONE']],
])('a replica refuses the same empty dataset again after %s', (_order, args) => {
  const group = pairWith([GUARD, ...LOG]);
  loseDisk(group);
  group.call('server-2', 'REPLICAOF', ...args);
  restart(group, 'server-1');
  group.call('server-2', 'REPLICAOF', group.address('server-1'), 6379);
  group.advance(2500);
  expectRefusal(group);
});
