/** The commands with which a master sends its slots to their new owner. */
import { describe, expect, it, vi } from 'vitest';
import { SlotStream } from '../../../../src/cluster/slot-migration/slot-stream.js';
import { SlotSet, type Slot } from '../../../../src/cluster/view/slots.js';
import { digestOfDatabases } from '../../../../src/engine/commands/debug/digest.js';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { SeededRandom } from '../../../../src/base/platform/virtual/seeded-random.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

const SLOT = keySlot('{b}') as Slot;
const OTHER = keySlot('{f}') as Slot;

/** A node with a stream of its slots, and a server that executes the stream. */
function pair(...slots: readonly Slot[]) {
  const world = ClusterWorld.of(1, 0);
  world.startNode('copy', { directives: ['cluster-enabled no'] });
  world.advance(100);
  const source = world.service('m1').server;
  const copy = world.service('copy').server;
  const set = new SlotSet();
  for (const slot of slots) set.add(slot);
  const client = copy.clients.createInternal('master');
  let bytes = 0;
  const begin = (): SlotStream =>
    new SlotStream(
      source,
      source.keyspace.slotIndex!,
      set,
      (piece) => {
        bytes += piece.length;
        client.onData(Buffer.from(piece));
        return true;
      },
      () => undefined,
    );
  const call = (...args: readonly (string | number)[]): unknown => world.call('m1', ...args);
  const digest = (server: typeof source): string =>
    digestOfDatabases(server.keyspace.databases, server.platform.hash);
  return {
    call,
    begin,
    get bytes() {
      return bytes;
    },
    expectEqual: () => {
      // A large value is read in slices.
      world.advance(500);
      expect(client.reply.errorCount, client.reply.lastError).toBe(0);
      expect(digest(copy)).toBe(digest(source));
    },
    copy,
    source,
  };
}

describe('the stream of a slot', () => {
  it('makes equal values of every type, with their expire times', () => {
    const { call, begin, expectEqual, copy } = pair(SLOT);
    call('SET', '{b}text', 'a\0b\r\n\xff');
    call('SET', '{b}number', 12);
    call('SET', '{b}bits', 'x'.repeat(10));
    call('SETBIT', '{b}bits', 900, 1);
    call('RPUSH', '{b}list', ...Array.from({ length: 300 }, (_, i) => i));
    call('SADD', '{b}set', 'a', 'b', 3);
    call('ZADD', '{b}zset', 1.5, 'a', 2, 'b');
    call('HSET', '{b}hash', 'field', 'value');
    call('XADD', '{b}stream', '5-1', 'field', 'value');
    call('XGROUP', 'CREATE', '{b}stream', 'group', 0);
    call('SET', '{b}soon', 'x', 'EX', 100);
    call('HSET', '{b}soon-hash', 'field', 'value');
    call('EXPIRE', '{b}soon-hash', 100);
    const stream = begin();
    while (stream.slice());
    expectEqual();
    expect(copy.keyspace.databases[0].expiringSize).toBe(2);
    expect(stream).toMatchObject({ keysSent: 10, slotsSent: 1 });
  });

  it('follows every change, whether or not the keys were sent already', () => {
    const { call, begin, expectEqual } = pair(SLOT, OTHER);
    for (let i = 0; i < 2000; i++) call('SET', `{b}${i}`, i);
    call('SET', '{f}1', 'x');
    const stream = begin();
    for (let round = 0; stream.slice(); round++) {
      // The newest keys are sent first, so some of these are sent and some are not.
      call('INCR', `{b}${1990 - round}`);
      call('INCR', `{b}${round}`);
      call('DEL', `{b}${100 + round}`);
      call('RENAME', `{b}${1800 - round}`, `{b}${200 + round}`);
      call('RENAME', `{b}${300 + round}`, `{b}${1700 - round}`);
      call('MSET', `{b}new${round}`, 1, `{b}${1600 - round}`, 2, `{b}${400 + round}`, 3);
      call(
        'EVAL',
        "redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2])",
        2,
        `{b}${1500 - round}`,
        `{b}5${round}`,
      );
      call('APPEND', '{f}1', 'y');
    }
    call('APPEND', '{f}1', 'z');
    call('INCR', '{b}7');
    stream.flush();
    expectEqual();
  });

  it('sends large values in pieces, and the changes that they get meanwhile', () => {
    const { call, begin, expectEqual } = pair(SLOT);
    const fields = Array.from({ length: 1500 }, (_, i) => [`field-${i}`, 'x'.repeat(30)]).flat();
    for (let i = 0; i < 8; i++) call('HSET', `{b}hash-${i}`, ...fields);
    call('SETBIT', '{b}bits', 3_000_000, 1);
    call('SET', '{b}small', 1);
    const stream = begin();
    let slices = 0;
    while (stream.slice()) {
      slices++;
      call('HINCRBY', '{b}hash-3', 'count', 1);
      call('HINCRBY', '{b}hash-7', 'count', 1);
      call('SETBIT', '{b}bits', slices, 1);
      call('INCR', '{b}small');
    }
    expect(slices).toBeGreaterThan(20);
    stream.flush();
    expectEqual();
  });

  it('sends values as commands if their payloads are too long, while they change', () => {
    const { call, begin, expectEqual } = pair(SLOT);
    const add = (from: number, to: number): unknown =>
      call(
        'EVAL',
        `for i = ${from}, ${to} do
          redis.call('HSET', '{b}hash', i, i) redis.call('SADD', '{b}set', 'm' .. i) redis.call('ZADD', '{b}zset', -i, i)
          redis.call('LPUSH', '{b}list', i) redis.call('XADD', '{b}stream', '*', 'field', i) redis.call('SETBIT', '{b}bits', 900 * i, 1)
        end`,
        1,
        '{b}',
      );
    add(1, 4000);
    const stream = Object.assign(begin(), { maxArgumentBytes: 1000 });
    for (let round = 1; stream.slice(); round++) {
      add(4000 + 20 * round, 4019 + 20 * round);
      call('HDEL', '{b}hash', round, 4000 - round);
      call('SREM', '{b}set', `m${round}`);
      call('ZPOPMIN', '{b}zset');
      call('RPOP', '{b}list');
      call('XTRIM', '{b}stream', 'MAXLEN', 3000);
    }
    stream.flush();
    expectEqual();
  });

  it('reads no more keys of a crowded slot than it sends', () => {
    const { call, begin, source } = pair(SLOT);
    call('MSET', ...Array.from({ length: 5000 }, (_, i) => [`{b}${i}`, i]).flat());
    const reads = vi.spyOn(source.keyspace.databases[0].table.records, 'key');
    const stream = begin();
    stream.slice();
    expect(stream.keysSent).toBeLessThan(1000);
    expect(reads).toHaveBeenCalledTimes(stream.keysSent);
  });

  it.each([['DEL'], ['APPEND', 'x'.repeat(200)], ['EXPIRE', '100']])(
    'goes on after %s of the key that it would send next',
    (command, ...rest) => {
      const { call, begin, expectEqual } = pair(SLOT);
      for (let i = 999; i >= 0; i--) call('SET', `{b}${i}`, i);
      const stream = begin();
      stream.slice();
      call(command, `{b}${stream.keysSent}`, ...rest);
      // This key takes the memory that has become free.
      call('SET', '{f}new', 100);
      while (stream.slice());
      call('DEL', '{f}new');
      expectEqual();
    },
  );

  it('ends although one command keeps changing all large values', () => {
    const { call, begin, expectEqual } = pair(SLOT);
    const keys = Array.from({ length: 12 }, (_, i) => `{b}${i}`);
    for (const key of keys) call('SETBIT', key, 1_000_000, 1);
    const script = "for _, key in ipairs(KEYS) do redis.call('APPEND', key, 'x') end";
    const stream = begin();
    for (let slices = 0; stream.slice(); slices++) {
      expect(slices).toBeLessThan(1000);
      call('EVAL', script, keys.length, ...keys);
    }
    expectEqual();
  });

  it.each([1, 2, 3, 4, 5])('follows random changes of small and large values: seed %i', (seed) => {
    const { call, begin, expectEqual } = pair(SLOT);
    const random = new SeededRandom(`slot-stream/${seed}`);
    const few = (): string => `{b}${random.integer(20) * 75}`;
    const any = (): string => (random.chance(0.1) ? few() : `{b}${random.integer(1600)}`);
    const changes = [
      () => call('APPEND', any(), 'x'.repeat(random.integer(50))),
      () => call('DEL', any(), any()),
      () => call('RENAME', any(), any()),
      () => call('COPY', any(), any(), 'REPLACE'),
      () => call('MSET', any(), 1, any(), 'text'),
      () => call('EXPIRE', any(), 1000),
    ];
    call('MSET', ...Array.from({ length: 1500 }, (_, i) => [`{b}${i}`, i]).flat());
    for (let i = 0; i < 20; i++) call('SETBIT', few(), 1_000_000, 1);
    const stream = begin();
    while (stream.slice()) for (let i = 0; i < 30; i++) changes[random.integer(changes.length)]!();
    expectEqual();
  });

  it('follows a command with a very large number of keys', () => {
    const { call, begin, expectEqual, source } = pair(SLOT);
    for (let i = 0; i < 1000; i++) call('SET', `{b}${i}`, i);
    const stream = begin();
    stream.slice();
    stream.slice();
    source.propagation.add(0, ['DEL', ...Array.from({ length: 150_000 }, (_, i) => `{b}none-${i}`)]);
    source.dispatcher.endUnit();
    while (stream.slice());
    expectEqual();
  });

  it('has no keys of other slots', () => {
    const { call, begin, copy } = pair(SLOT);
    call('SET', '{b}1', 1);
    call('SET', '{f}1', 1);
    const stream = begin();
    while (stream.slice());
    call('SET', '{f}2', 1);
    call('SET', '{b}2', 1);
    stream.flush();
    expect(copy.keyspace.databases[0].size).toBe(2);
  });

  it('is useless after FLUSHALL, and says so', () => {
    const { call, begin } = pair(SLOT);
    call('SET', '{b}1', 1);
    const stream = begin();
    while (stream.slice());
    expect(stream.isBroken).toBe(false);
    call('FLUSHALL');
    stream.flush();
    expect(stream.isBroken).toBe(true);
  });
});
