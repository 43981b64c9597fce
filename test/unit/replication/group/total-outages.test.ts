/** A durable group without sentinels whose servers have all stopped, or whose disks hang. */
import { describe, expect, it } from 'vitest';
import { Group } from '../../../support/simulated-group.js';

const NAMES = ['a', 'b', 'c'];
const ALWAYS = ['appendonly yes', 'appendfsync always'];
const ORDERS = ['abc', 'bca', 'cba'];

function safeGroup(lines: readonly string[]): Group {
  const group = new Group(NAMES, lines);
  group.untilSafe('a');
  group.advance(1000);
  expect(group.call('a', 'SET', 'key', 'acknowledged')).toBe('OK');
  return group;
}

function hang(group: Group, name: string, path = ''): () => void {
  return group.virtualWorld.host(name).disk.faults.hang(path);
}

/** Only b gets a further write onto its disk. Then all machines lose power. */
function failWithReplicaAhead(group: Group): void {
  const ends = [hang(group, 'a'), hang(group, 'c')];
  group.send('a', ['SET', 'in-flight', 'yes'], () => undefined);
  group.advance(100);
  for (const name of NAMES) group.losePower(name, false);
  for (const end of ends) end();
}

function leaders(group: Group): string[] {
  return NAMES.filter((name) => group.member(name).dataService?.replication.group.isLeading === true);
}

/** Starts the servers, and returns the master of the group that survives a failure again. */
function recover(group: Group, order = 'abc'): string {
  for (const name of order) {
    group.restart(name);
    group.advance(3000);
  }
  group.untilHolds(() => leaders(group).length === 1, 5000);
  const [master] = leaders(group);
  group.untilSafe(master);
  group.untilWrites(master);
  return master;
}

describe('after all servers have stopped', () => {
  it.each(ORDERS)('a replica with the longest history leads, in the order of starts %s', (order) => {
    const group = safeGroup(ALWAYS);
    failWithReplicaAhead(group);
    expect(recover(group, order)).toBe('b');
    expect(group.call('b', 'MGET', 'key', 'in-flight')).toEqual(['acknowledged', 'yes']);
    expect(group.member('b').fileText(group.member('b').configPath)).not.toContain('replicaof');
  });

  it.each(ORDERS)('the master leads again among equal histories, in the order of starts %s', (order) => {
    const group = safeGroup(ALWAYS);
    group.advance(100);
    for (const name of NAMES) group.kill(name);
    expect(recover(group, order)).toBe('a');
  });

  it.each([0, 3, 400, 1100, 2700])(
    'the master leads as soon as the last member has started, %i ms after the others',
    (afterMs) => {
      const group = safeGroup(['appendonly yes']);
      group.advance(2000);
      for (const name of NAMES) group.kill(name);
      group.restart('a');
      group.restart('b');
      group.advance(afterMs);
      group.restart('c');
      group.untilHolds(() => leaders(group).join() === 'a', 100);
      group.untilHolds(
        () => group.service('a').replication.group.status().leadership?.survivesFailure === true,
        200,
      );
      expect(group.call('a', 'GET', 'key')).toBe('acknowledged');
    },
  );

  it('a master that cannot win refuses PING all the time, and logs the reason once', () => {
    const group = safeGroup(['appendonly yes']);
    for (const name of NAMES) group.losePower(name, false);
    group.restart('a');
    group.restart('b');
    group.advance(2000);
    for (let look = 0; look < 50; look++) {
      expect(String(group.call('a', 'PING'))).toContain('NOTLEADING');
      group.advance(130);
    }
    const defeats = group.processOf('a').output.filter((line) => line.includes('may be only at'));
    expect(defeats).toEqual([expect.stringContaining(group.address('c'))]);
  });

  it('a write without its mark counts, and a transaction that is cut off does not', () => {
    const group = safeGroup(['appendonly yes']);
    group.kill('c');
    expect(group.call('a', 'EVAL', "redis.call('SET', 'x', 1) return redis.call('SET', 'y', 2)", 0)).toBe(
      'OK',
    );
    group.advance(50);
    const cutBefore = { a: 'EXEC', b: '#REPL:' };
    for (const [name, end] of Object.entries(cutBefore)) {
      const { disk } = group.virtualWorld.host(name);
      const path = `/${name}/appendonlydir/appendonly.aof.${name === 'a' ? 1 : 2}.incr.aof`;
      const text = disk.text(path)!;
      group.losePower(name, false);
      disk.put(path, text.slice(0, text.indexOf(end, text.lastIndexOf('MULTI'))));
    }
    group.losePower('c', false);
    expect(group.call(recover(group), 'GET', 'y')).toBe('2');
  });

  it('two servers that sync each write go on without the third, which had only an unacknowledged write more', () => {
    const group = safeGroup(ALWAYS);
    failWithReplicaAhead(group);
    group.restart('a');
    group.restart('c');
    group.untilWrites('a');
    group.restart('b');
    group.untilSafe('a');
    for (const name of NAMES)
      expect(group.call(name, 'MGET', 'key', 'in-flight')).toEqual(['acknowledged', null]);
  });

  it.each([
    ['a', 'b'],
    ['b', 'a'],
    ['c', 'b'],
  ])('the group returns although %s has lost its disk', (wiped, master) => {
    const group = safeGroup(ALWAYS);
    failWithReplicaAhead(group);
    group.member(wiped).replaceMachine();
    for (const name of NAMES) group.restart(name);
    group.untilHolds(() => leaders(group).join() === master, 10_000);
    group.untilWrites(master);
    group.point(wiped, master);
    group.untilSafe(master);
    for (const name of NAMES) expect(group.call(name, 'GET', 'key')).toBe('acknowledged');
  });

  it('the group returns although the replacement of a lost disk has copied the data and has no vote yet', () => {
    const group = safeGroup(['appendonly yes']);
    group.losePower('c', false);
    group.advance(3000);
    expect(group.call('a', 'SET', 'key', 'without c')).toBe('OK');
    group.member('b').replaceMachine();
    group.restart('b');
    group.advance(100);
    group.point('b', 'a');
    group.untilHolds(() => group.call('b', 'GET', 'key') === 'without c', 10_000);
    group.advance(3000);
    expect(group.member('b').dataService?.replication.group.status().isMember).toBe(false);
    for (const name of ['a', 'b']) group.losePower(name, false);
    for (const name of NAMES) group.restart(name);
    group.untilWrites('a');
    expect(group.call('a', 'GET', 'key')).toBe('without c');
  });

  it('no server leads if two have lost their disks', () => {
    const group = safeGroup(ALWAYS);
    failWithReplicaAhead(group);
    for (const name of ['b', 'c']) group.member(name).replaceMachine();
    for (const name of NAMES) group.restart(name);
    group.advance(10_000);
    expect(leaders(group)).toEqual([]);
  });

  it('no server leads if one has lost only the file of the group, because it may have writes that the others have lost', () => {
    const group = safeGroup(['appendonly yes']);
    group.advance(2000);
    failWithReplicaAhead(group);
    group.virtualWorld.host('b').disk.unlink('/b/durable-group.json');
    for (const name of NAMES) group.restart(name);
    group.advance(10_000);
    expect(leaders(group)).toEqual([]);
  });

  it('a replica with priority 0 does not take over', () => {
    const group = safeGroup([...ALWAYS, 'replica-priority 0']);
    failWithReplicaAhead(group);
    for (const name of NAMES) group.restart(name);
    group.advance(10_000);
    expect(leaders(group)).toEqual([]);
  });

  it('the latest snapshot leads, although all snapshots are older than the last change of members', () => {
    const group = safeGroup([]);
    group.call('a', 'SAVE');
    group.call('a', 'SET', 'key', 'later');
    group.advance(100);
    group.call('c', 'SAVE');
    group.kill('b');
    group.restart('b');
    group.advance(3000);
    group.untilSafe('a');
    for (const name of NAMES) group.kill(name);
    expect(recover(group)).toBe('c');
    expect(group.call('c', 'GET', 'key')).toBe('later');
  });

  it('servers that follow each other in a circle find a master', () => {
    const group = safeGroup(ALWAYS);
    for (const name of NAMES) group.kill(name);
    group.member('a').appendConfiguration([`replicaof ${group.address('b')} 6379`]);
    expect(group.call(recover(group), 'GET', 'key')).toBe('acknowledged');
  });

  it('the members find each other at new addresses, if the replicas know the name of their master', () => {
    const group = safeGroup(ALWAYS);
    failWithReplicaAhead(group);
    for (const name of NAMES) group.virtualWorld.changeAddress(name);
    for (const name of ['b', 'c']) group.member(name).appendConfiguration(['replicaof a 6379']);
    expect(recover(group)).toBe('b');
    expect(group.call('b', 'GET', 'key')).toBe('acknowledged');
  });

  it.each([
    ['yields to the others', false, null],
    ['leads if the operator accepts the loss', true, 'acknowledged'],
  ])('a master whose log was edited %s', (_what, acceptsLoss, value) => {
    // With checksums it would not start.
    const group = safeGroup([...ALWAYS, 'aof-checksum no']);
    group.call('a', 'FLUSHALL');
    for (const name of NAMES) group.kill(name);
    const { disk } = group.virtualWorld.host('a');
    const path = '/a/appendonlydir/appendonly.aof.1.incr.aof';
    disk.put(path, (disk.text(path) ?? '').replace('*1\r\n$8\r\nFLUSHALL\r\n', ''));
    group.restart('a');
    group.advance(1000);
    if (acceptsLoss) expect(group.call('a', 'FAILOVER', 'ACCEPT-LOSS')).toBe('OK');
    recover(group, 'bc');
    for (const name of NAMES) expect(group.call(name, 'GET', 'key')).toBe(value);
  });

  it('the group returns after SIGTERM to all at once', () => {
    const group = safeGroup(['appendonly yes']);
    for (const name of NAMES) group.processOf(name).signal('SIGTERM');
    group.until(() => group.runningNames.length === 0);
    expect(group.call(recover(group, 'cba'), 'GET', 'key')).toBe('acknowledged');
  });

  it('a second power failure during the election loses nothing', () => {
    for (const afterMs of [0, 5, 10]) {
      const group = safeGroup(ALWAYS);
      failWithReplicaAhead(group);
      for (const name of NAMES) group.restart(name);
      group.until(() => leaders(group).length > 0);
      group.advance(afterMs);
      for (const name of NAMES) group.losePower(name, true);
      expect(group.call(recover(group, 'cab'), 'GET', 'key')).toBe('acknowledged');
    }
  });
});

describe('a master that dies while the third member joins', () => {
  it.each([2, 6, 10, 14, 18])(
    '%i ms after that one has the data is enough for the group when it is back',
    (afterMs) => {
      const group = new Group(['a', 'b'], ALWAYS);
      group.untilWrites('a');
      group.addReplica('c', 'a');
      group.until(() => group.service('c').replication.asReplica?.link.isUp === true);
      group.advance(afterMs);
      group.losePower('a');
      if (group.call('b', 'REPLICAOF', 'NO', 'ONE') === 'OK') group.point('c', 'b');
      group.advance(2000);
      expect(group.call(recover(group, 'a'), 'GET', 'written')).toBe('yes');
    },
  );

  it.each([
    ['an empty server at its address', false],
    ['ACCEPT-LOSS', true],
  ])('is replaced by %s, and no write is lost', (_how, isForced) => {
    const group = new Group(['a', 'b'], ALWAYS);
    group.untilWrites('a');
    group.call('a', 'SET', 'key', 'acknowledged');
    group.addReplica('c', 'a');
    group.losePower('a');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.point('c', 'b');
    group.advance(5000);
    expect(String(group.call('b', 'SET', 'key', 'refused'))).toContain('NOREPLICAS');
    if (isForced) expect(group.call('b', 'FAILOVER', 'ACCEPT-LOSS')).toBe('OK');
    else {
      group.member('a').replaceMachine();
      group.restart('a');
      group.advance(100);
      group.point('a', 'b');
    }
    group.untilWrites('b');
    expect(group.call('b', 'GET', 'key')).toBe('acknowledged');
  });
});

describe('a disk that hangs', () => {
  it('makes a master refuse PING and data until the fsync of its log ends', () => {
    const group = safeGroup(ALWAYS);
    const end = hang(group, 'a');
    group.send('a', ['SET', 'key', 'waiting'], () => undefined);
    group.advance(1500);
    expect(group.call('a', 'PING')).toBe('PONG');
    group.advance(1000);
    for (const command of [['PING'], ['GET', 'key'], ['SET', 'key', 'refused']])
      expect(String(group.call('a', ...command))).toContain('NOTLEADING');
    expect(group.info('a')).toMatchObject({ durable_disk_problem: '1', durable_survives_failure: '0' });
    end();
    group.untilSafe('a');
    expect(group.call('a', 'GET', 'key')).toBe('waiting');
  });

  it('on a replica shows in the INFO of the master, which goes on', () => {
    const group = safeGroup(ALWAYS);
    const end = hang(group, 'b');
    group.call('a', 'SET', 'key', 'value');
    group.advance(4000);
    expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
    expect(group.info('a')).toMatchObject({ durable_disk_problem: '0', durable_survives_failure: '0' });
    end();
    group.untilSafe('a');
  });

  it('for the file of the group alone does not stop a master that needs no change', () => {
    const group = safeGroup([]);
    hang(group, 'a', 'durable-group');
    group.kill('c');
    group.advance(5000);
    expect(group.call('a', 'PING')).toBe('PONG');
    expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
    expect(group.info('a')).toMatchObject({ durable_disk_problem: '1', durable_survives_failure: '0' });
  });

  it.each(['', 'durable-group'])(
    'in "/%s" makes a master refuse PING if it cannot record that the replica which it needs counts again',
    (path) => {
      const group = safeGroup(['appendonly yes']);
      group.kill('c');
      group.advance(3000);
      const end = hang(group, 'a', path);
      group.kill('b');
      group.restart('c');
      group.advance(5000);
      expect(String(group.call('a', 'PING'))).toContain('NOTLEADING');
      end();
      group.untilWrites('a');
      group.restart('b');
      group.untilSafe('a');
      expect(group.call('a', 'GET', 'key')).toBe('acknowledged');
    },
  );

  it('makes a restarted master that cannot save its promise refuse PING', () => {
    const group = safeGroup([]);
    group.call('a', 'SAVE');
    group.kill('a');
    hang(group, 'a', 'durable-group');
    group.restart('a');
    group.advance(4000);
    expect(String(group.call('a', 'PING'))).toContain('NOTLEADING');
  });

  it('for a second does not stop an election', () => {
    const group = safeGroup([]);
    group.kill('a');
    const { virtualWorld } = group;
    virtualWorld.scheduleAt(group.nowMs + 1000, null, hang(group, 'c'));
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
  });

  it('does not keep a server from ending after durable mode was switched off', () => {
    const group = safeGroup(['appendonly yes']);
    hang(group, 'c', 'durable-group');
    expect(group.call('c', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', '0')).toBe('OK');
    group.processOf('c').signal('SIGTERM');
    group.advance(4000);
    expect(group.member('c').isRunning).toBe(false);
  });

  it('in the last fsync of a shutdown makes a plain server refuse PING', () => {
    const group = new Group(NAMES, ['appendonly yes'], false);
    hang(group, 'a');
    group.call('a', 'SET', 'key', 'value');
    group.advance(5000);
    expect(group.call('a', 'PING')).toBe('PONG');
    group.processOf('a').signal('SIGTERM');
    group.advance(5000);
    expect(String(group.call('a', 'PING'))).toContain('MISCONF');
  });
});

describe('a member that was away during a hand-over', () => {
  it.each([
    ['frozen', 'pause', 'resume'],
    ['stopped', 'kill', 'restart'],
  ] as const)('finds the new master without the former one, after it was %s', (_how, leave, comeBack) => {
    const group = safeGroup(ALWAYS);
    group[leave]('c');
    group.processOf('a').signal('SIGTERM');
    group.untilHolds(() => !group.member('a').isRunning, 5000);
    group[comeBack]('c');
    group.untilHolds(() => group.service('b').replication.group.status().connectedMembers === 1, 5000);
    group.untilWrites('b');
    expect(group.call('c', 'GET', 'key')).toBe('acknowledged');
  });

  it('stays with an address that the operator has given it while the master is the same', () => {
    const group = safeGroup(ALWAYS);
    expect(group.call('c', 'REPLICAOF', group.address('a'), '1')).toBe('OK');
    group.advance(10_000);
    expect(group.call('c', 'INFO', 'replication')).toContain('master_port:1\r');
  });
});

it('a copy whose new log has failed for minutes counts seconds after the repair of its disk', () => {
  const group = safeGroup(['appendonly yes']);
  group.call('c', 'CONFIG', 'SET', 'appendonly', 'no');
  const repair = group.virtualWorld
    .host('c')
    .disk.faults.add({ operation: 'sync', code: 'EIO', path: 'aof' });
  group.call('c', 'CONFIG', 'SET', 'appendonly', 'yes');
  group.advance(130_000);
  expect(group.call('c', 'INFO', 'persistence')).toContain('aof_last_bgrewrite_status:err');
  repair();
  group.advance(6000);
  expect(group.call('c', 'INFO', 'persistence')).toContain('aof_last_bgrewrite_status:ok');
  group.kill('b');
  expect(group.call('a', 'SET', 'key', 'later')).toBe('OK');
});

it('a replica that is back before the end of its former connection is reported once', () => {
  const group = safeGroup(['appendonly yes']);
  group.virtualWorld.network.drop('a', 'c');
  expect(group.call('c', 'CLIENT', 'KILL', 'TYPE', 'master')).toBe(1);
  group.advance(200);
  expect(group.info('a')).toMatchObject({ connected_slaves: '3', durable_members_connected: '2' });
});
