import { describe, expect, it } from 'vitest';
import { Group } from '../../../support/simulated-group.js';

/** A group with `appendfsync always`, a fresh lease, and hanging fsyncs on some servers. */
function stalledGroup(stalled = ['b', 'c']) {
  const group = new Group(['a', 'b', 'c'], ['appendonly yes', 'appendfsync always', 'durable-lease 250']);
  group.untilSafe('a');
  const [writer, reader] = [group.client('a', []), group.client('a', [])];
  group.advance(100);
  group.call('a', 'RPUSH', 'list', 'ey');
  group.call('a', 'MSET', 'key', 'old', 'other', 'old');
  group.call('a', 'SET', 'brief', 'old', 'PX', '50');
  const releases = stalled.map((name) => group.virtualWorld.host(name).disk.faults.hang());
  const send = (client: typeof writer, commands: string): unknown[] => {
    const replies: unknown[] = [];
    for (const command of commands.split('; '))
      client.send(command.split(' '), (reply) => replies.push(reply));
    group.advance(10);
    return replies;
  };
  return {
    group,
    write: (commands: string) => send(writer, commands),
    read: (commands: string) => send(reader, commands),
    release: () => {
      for (const release of releases) release();
      group.advance(50);
    },
  };
}

describe('with appendfsync always a read', () => {
  it.each([[['a']], [['b', 'c']]])('waits only for the fsyncs of its own keys, on %j', (stalled) => {
    const { write, read, release } = stalledGroup(stalled);
    expect(write('SET key new')).toEqual([]);
    expect(read('GET other; LLEN list')).toEqual(['old', 1]);
    const [held, behind] = [read('GET key'), read('GET other')];
    expect([held, behind]).toEqual([[], []]);
    release();
    expect([held, behind]).toEqual([['new'], ['old']]);
  });

  it.each([
    ['DEL key', 'MGET other key'],
    ['RENAME other key', 'GET key'],
    ['RENAME other key', 'EXISTS other'],
    ['EXPIRE key 100', 'TTL key'],
    ['MULTI; SET x 1; SET key new; EXEC', 'GET key'],
    ["EVAL redis.call('SET','key','new') 0", 'GET key'],
    ["EVAL redis.set_repl(redis.REPL_REPLICA);redis.call('SET','key','new') 0", 'GET key'],
    ['SORT list ALPHA STORE x STORE key', 'TYPE key'],
    ['FLUSHDB', 'GET key'],
    ['SWAPDB 0 1', 'GET key'],
    ['DEL key', 'DBSIZE'],
    ['DEL key', 'SCAN 0'],
    ['DEL key', 'SORT_RO list ALPHA GET k*'],
    ['DEL key', "EVAL_RO return(redis.call('GET','key')) 1 other"],
  ])('waits after %s if it is %s', (writes, command) => {
    const { write, read, release } = stalledGroup();
    write(writes);
    const replies = read(command);
    expect(replies).toEqual([]);
    release();
    expect(replies).toHaveLength(1);
  });

  it.each([
    ['large', `SET key ${'v'.repeat(70_000)}`],
    ['one of many', `MULTI; ${'INCR x; '.repeat(200)}DEL key; EXEC`],
  ])('waits for a write that is %s', (_title, writes) => {
    const { write, read } = stalledGroup();
    write(writes);
    expect(read('STRLEN key')).toEqual([]);
  });

  it('waits for the deletion of its expired key', () => {
    const { group, read } = stalledGroup();
    group.advance(50);
    expect(read('GET brief')).toEqual([]);
  });

  it('waits for the writes of its client that have no reply', () => {
    const { write } = stalledGroup();
    const replies = write('CLIENT REPLY SKIP; SET key new');
    write('GET other');
    expect(replies).toEqual([]);
  });

  it('waits when the lease has ended', () => {
    const { group, write, read } = stalledGroup();
    write('SET key new');
    group.advance(250);
    expect(read('GET other')).toEqual([]);
  });
});
