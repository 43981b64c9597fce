/** Changes of `min-replicas-to-acknowledge` on running servers. */
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { Group } from '../../../support/simulated-group.js';

const NAMES = ['a', 'b', 'c'];

function set(group: Group, name: string, value: number): void {
  expect(group.call(name, 'CONFIG', 'SET', 'min-replicas-to-acknowledge', value)).toBe('OK');
}

/** Writes at the master every few milliseconds. Returns the list of the replies. */
function writeAllTheTime(group: Group): unknown[] {
  const replies: unknown[] = [];
  const write = (): void =>
    group.send('a', ['SET', `key:${replies.length}`, 'value'], (reply) => {
      replies.push(reply);
      group.processOf('operator').timers.after(20, write);
    });
  write();
  return replies;
}

it('no write is refused if the mode is switched on at the replicas first, and off at the master first', () => {
  const group = new Group(NAMES, [], false);
  const replies = writeAllTheTime(group);
  for (const name of ['c', 'b', 'a']) {
    group.advance(50);
    set(group, name, 1);
  }
  group.untilSafe('a', 1000);
  for (const name of NAMES) {
    group.advance(50);
    set(group, name, 0);
  }
  group.advance(500);
  expect(new Set(replies)).toEqual(new Set(['OK']));
  expect(group.call('a', 'WAIT', 2, 100)).toBe(2);
});

it.each([2, 5, 10])('the mode comes on %i ms after a handshake whose replies wait for the log', (gapMs) => {
  const group = new Group(NAMES, ['appendonly yes', 'appendfsync always'], false);
  group.advance(1000);
  group.virtualWorld.host('a').disk.syncLatency = 100;
  group.send('a', ['SET', 'key', 'value'], () => undefined);
  for (const name of ['c', 'b']) set(group, name, 1);
  group.advance(gapMs);
  set(group, 'a', 1);
  group.untilSafe('a', 3000);
  expect(group.call('a', 'GET', 'key')).toBe('value');
});

it('a replica that has once been a durable master without replicas does not stop the switch at its master', () => {
  const group = new Group(NAMES, [], false);
  expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
  set(group, 'b', 1);
  group.advance(200);
  group.point('b', 'a');
  group.advance(1000);
  set(group, 'a', 1);
  group.advance(1000);
  set(group, 'c', 1);
  group.untilSafe('a');
  expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
});

it.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12])(
  'random changes under writes end in a working group (seed %i)',
  (seed) => {
    const random = new SeededRandom(`setting/${seed}`);
    const group = new Group(NAMES, [], seed % 2 === 0);
    const replies = writeAllTheTime(group);
    for (let change = 0; change < 12; change++) {
      set(group, NAMES[random.integer(3)], [0, 0, 1, 1, 2, 5][random.integer(6)]);
      group.advance([0, 0, 3, 150][random.integer(4)]);
    }
    for (const name of NAMES.toSorted(() => random.integer(3) - 1)) set(group, name, 1);
    group.untilSafe('a');
    group.untilWrites('a');
    const keys = replies.flatMap((reply, index) => (reply === 'OK' ? [`key:${index}`] : []));
    group.kill('a');
    const master = ['b', 'c'].find((name) => group.call(name, 'REPLICAOF', 'NO', 'ONE') === 'OK')!;
    group.point(master === 'b' ? 'c' : 'b', master);
    expect(group.call(master, 'EXISTS', 'written', ...keys)).toBe(keys.length + 1);
  },
);

it('a higher number is in force at once, and can be taken back while a member is dead', () => {
  const group = new Group(NAMES);
  group.kill('c');
  set(group, 'a', 2);
  expect(group.call('a', 'SET', 'key', 'value')).not.toBe('OK');
  set(group, 'a', 1);
  group.untilWrites('a');
});

it.each([0, 1])(
  'a replica that has missed the end of its group follows the master with the setting %i',
  (value) => {
    const group = new Group(NAMES);
    const heal = group.virtualWorld.network.partition(['a'], ['c']);
    group.virtualWorld.network.cut('a', 'c');
    set(group, 'a', 0);
    set(group, 'a', value);
    group.advance(500);
    heal();
    group.untilUp('c');
    group.untilWrites('a');
  },
);

describe('a master with data does not yield to a member of a group that has ended without it', () => {
  /** The server b has begun a new group, and c returns with the former one. */
  function begin(isOtherThere: boolean): Group {
    const group = new Group(NAMES);
    group.kill('c');
    for (const name of ['a', 'b']) set(group, name, 0);
    group.call('b', 'REPLICAOF', 'NO', 'ONE');
    group.point('a', 'b');
    expect(group.call('b', 'SET', 'key', 'value')).toBe('OK');
    // Only the former master could tell c that its group has ended.
    group.virtualWorld.network.partition(['a'], ['c']);
    set(group, 'b', 2);
    if (isOtherThere) set(group, 'a', 2);
    group.restart('c');
    group.advance(100);
    group.point('c', 'b');
    group.advance(3000);
    return group;
  }

  function expectData(group: Group): void {
    expect(group.info('b').durable_state).toBe('leading');
    for (const value of [0, 2]) set(group, 'c', value);
    group.untilWrites('b');
    expect(group.call('c', 'GET', 'key')).toBe('value');
  }

  it('if it knows that the others have left that group too', () => expectData(begin(true)));

  it('if it is forced', () => {
    const group = begin(false);
    expect(group.info('b').durable_state).toBe('not-leading');
    expect(group.call('b', 'FAILOVER', 'ACCEPT-LOSS')).toBe('OK');
    set(group, 'a', 2);
    group.advance(3000);
    expectData(group);
  });
});
