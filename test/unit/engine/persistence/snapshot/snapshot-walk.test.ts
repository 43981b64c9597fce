import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Keyspace } from '../../../../../src/data/keyspace/keyspace.js';
import { SnapshotFrame } from '../../../../../src/engine/persistence/snapshot/snapshot-frame.js';
import {
  SnapshotWalk,
  type SnapshotOptions,
  type SnapshotReceiver,
} from '../../../../../src/engine/persistence/snapshot/snapshot-walk.js';
import { SeededRandom } from '../../../../../src/base/platform/virtual/index.js';
import { storeText } from '../../../../support/entries.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';
import { plainOf, type Plain } from '../rdb/plain.js';
import { readSnapshot } from '../rdb/snapshot-bytes.js';
import { ManualTimers } from './manual-timers.js';

const options: SnapshotOptions = {
  version: 11,
  compression: true,
  keyDelayMicroseconds: 0,
  accessOf: () => ({ idleSeconds: -1, frequency: -1 }),
};

class Collector implements SnapshotReceiver {
  readonly frame = new SnapshotFrame({ version: 11, aux: [], functions: [], checksum: true });
  readonly pieces: Buffer[] = [this.frame.header()];
  outcome: 'running' | 'complete' | 'aborted' = 'running';
  onBytes(bytes: Buffer): void {
    this.frame.body(bytes);
    this.pieces.push(bytes);
  }
  onComplete(): void {
    this.pieces.push(this.frame.trailer());
    this.outcome = 'complete';
  }
  onAborted(): void {
    this.outcome = 'aborted';
  }
}

interface Contents {
  value: Plain;
  expireAtMs: number;
}

/** All entries of a keyspace, by database and key. */
function contentsOf(keyspace: Keyspace): Map<string, Contents> {
  const contents = new Map<string, Contents>();
  for (const database of keyspace.databases) {
    database.forEach((entry) => {
      contents.set(`${database.index}/${entry.key}`, {
        value: plainOf(entry),
        expireAtMs: entry.expiresAtMs ?? -1,
      });
    });
  }
  return contents;
}

/** All entries of a snapshot, by database and key. Fails if a key appears twice. */
function contentsOfSnapshot(bytes: Buffer): Map<string, Contents> {
  const contents = new Map<string, Contents>();
  let database = -1;
  for (const heard of readSnapshot(bytes)) {
    if (heard[0] === 'database') database = heard[1];
    if (heard[0] !== 'entry') continue;
    const { key, value, expireAtMs } = heard[1];
    expect(contents.has(`${database}/${key}`)).toBe(false);
    contents.set(`${database}/${key}`, { value, expireAtMs });
  }
  return contents;
}

const clients = new WeakMap<Keyspace, TestClient>();

function newKeyspace(): Keyspace {
  const server = new TestServer({ databases: '3' });
  clients.set(server.server.keyspace, server.connect());
  return server.server.keyspace;
}

function call(keyspace: Keyspace, ...words: (string | number)[]): unknown {
  return clients.get(keyspace)!.call(...words);
}

/** Sends a command with items, a thousand at a time. */
function callWithItems(
  keyspace: Keyspace,
  head: string[],
  count: number,
  item: (i: number) => (string | number)[],
): void {
  for (let first = 0; first < count; first += 1000)
    call(
      keyspace,
      ...head,
      ...Array.from({ length: Math.min(1000, count - first) }, (_, i) => item(first + i)).flat(),
    );
}

function makeValue(random: SeededRandom, keyspace: Keyspace, key: string, large: boolean): void {
  const count = large ? 1500 + random.integer(3000) : 1 + random.integer(40);
  const kind = random.integer(8);
  if (kind === 0) call(keyspace, 'SET', key, random.integer(100_000));
  else if (kind <= 2) call(keyspace, 'SET', key, 'text '.repeat(large ? 20_000 * kind : count));
  else if (kind === 3) callWithItems(keyspace, ['RPUSH', key], count, (i) => [`element ${i}`]);
  else if (kind === 4) callWithItems(keyspace, ['HSET', key], count, (i) => [`field ${i}`, `value ${i}`]);
  else if (kind === 5) callWithItems(keyspace, ['SADD', key], count, (i) => [`member ${i}`]);
  else if (kind === 6)
    callWithItems(keyspace, ['ZADD', key], count, (i) => [(i * 7919) % 1000, `member ${i}`]);
  else {
    for (let i = 1; i <= count; i++) call(keyspace, 'XADD', key, i, 'field', `value ${i}`);
    call(keyspace, 'XGROUP', 'CREATE', key, 'group', 0);
    call(keyspace, 'XREADGROUP', 'GROUP', 'group', 'consumer', 'COUNT', count >> 1, 'STREAMS', key, '>');
  }
}

/** The commands that change a value in place, by its type. */
function changesOf(key: string, i: number): Record<string, (string | number)[][]> {
  return {
    none: [['PING']],
    string: [
      ['SETRANGE', key, i, 'changed'],
      ['SETBIT', key, i, 1],
      ['APPEND', key, 'more'],
    ],
    list: [
      ['LPOP', key],
      ['LSET', key, i, 'changed'],
      ['LINSERT', key, 'AFTER', `element ${i}`, 'new'],
      ['LPUSH', key, 'new'],
    ],
    hash: [
      ['HSET', key, `field ${i}`, 'changed'],
      ['HDEL', key, `field ${i}`],
    ],
    set: [
      ['SADD', key, `new ${i}`],
      ['SREM', key, `member ${i}`],
    ],
    zset: [
      ['ZADD', key, i % 1000, `member ${i}`],
      ['ZREM', key, `member ${i}`],
    ],
    stream: [
      ['XDEL', key, i],
      ['XACK', key, 'group', i],
      ['XCLAIM', key, 'group', `consumer ${i}`, 0, i, 'FORCE'],
      ['XADD', key, '*', 'other', 'late'],
      ['XTRIM', key, 'MINID', i],
    ],
  };
}

/** A random action of a client. */
function disturb(random: SeededRandom, keyspace: Keyspace, step: number): void {
  const index = random.integer(3);
  call(keyspace, 'SELECT', index);
  // The large values have the lowest numbers.
  let key = random.chance(0.3)
    ? `key ${random.integer(10)}`
    : (keyspace.databases[index].random(random)?.key ?? 'none');
  const kind = random.integer(40);
  if (kind === 0 && step > 20) call(keyspace, 'FLUSHDB');
  else if (kind === 1) call(keyspace, 'SWAPDB', 0, 1);
  else if (kind < 5) call(keyspace, 'DEL', key);
  else if (kind < 7) makeValue(random, keyspace, `new ${step} ${kind}`, false);
  else if (kind < 9) call(keyspace, 'SET', key, 'overwritten');
  else if (kind < 11) call(keyspace, 'PEXPIREAT', key, 5_000_000_000_000 + step);
  else {
    if (kind < 14) call(keyspace, 'RENAME', key, (key = `renamed ${step}`));
    const changes = changesOf(key, random.integer(2000))[call(keyspace, 'TYPE', key) as string];
    call(keyspace, ...changes[random.integer(changes.length)]);
  }
}

function filledKeyspace(random: SeededRandom, keys: number, largeKeys: number): Keyspace {
  const keyspace = newKeyspace();
  for (let i = 0; i < keys; i++) {
    call(keyspace, 'SELECT', random.integer(3));
    makeValue(random, keyspace, `key ${i}`, i < largeKeys);
    if (random.chance(0.2)) call(keyspace, 'PEXPIREAT', `key ${i}`, 4_000_000_000_000 + i);
  }
  return keyspace;
}

describe('SnapshotWalk', () => {
  it('a snapshot has the dataset of the moment at which it began, without later changes', async () => {
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const random = new SeededRandom(`snapshot ${seed}`);
        const keyspace = filledKeyspace(random, 300 + random.integer(900), random.integer(10));
        const before = contentsOf(keyspace);
        const timers = new ManualTimers();
        const collector = new Collector();
        new SnapshotWalk(keyspace, timers, options, collector, () => undefined);
        for (let step = 0; collector.outcome === 'running'; step++) {
          for (let i = random.integer(30); i > 0; i--) disturb(random, keyspace, step);
          timers.turn();
        }
        expect(keyspace.snapshot).toBeNull();
        expect(contentsOfSnapshot(Buffer.concat(collector.pieces))).toEqual(before);
      }),
      { numRuns: 20 },
    );
  });

  it('the next snapshot has the dataset of its own beginning', () => {
    const random = new SeededRandom('rounds');
    const keyspace = filledKeyspace(random, 500, 5);
    const timers = new ManualTimers();
    for (let round = 0; round < 4; round++) {
      const before = contentsOf(keyspace);
      const collector = new Collector();
      new SnapshotWalk(keyspace, timers, options, collector, () => undefined);
      while (collector.outcome === 'running') {
        for (let i = 0; i < 20; i++) disturb(random, keyspace, 1);
        timers.turn();
      }
      expect(contentsOfSnapshot(Buffer.concat(collector.pieces))).toEqual(before);
    }
  });

  it('a snapshot has the keys that compaction moves behind it', () => {
    const keyspace = newKeyspace();
    callWithItems(keyspace, ['MSET'], 30_000, (i) => [`key ${i}`, `${i} `.padEnd(250, '.')]);
    callWithItems(keyspace, ['DEL'], 30_000, (i) => [i % 8 === 0 ? 'missing' : `key ${i}`]);
    call(keyspace, 'SET', 'k'.repeat(40_000), 'a record with a chunk of its own');
    const before = contentsOf(keyspace);
    const timers = new ManualTimers();
    const collector = new Collector();
    new SnapshotWalk(keyspace, timers, options, collector, () => undefined);
    let moved = 0;
    for (let turn = 0; timers.turn(); turn++)
      if (turn > 3) moved += keyspace.databases[0].table.compact(3000);
    expect(moved).toBeGreaterThan(1000);
    expect(contentsOfSnapshot(Buffer.concat(collector.pieces))).toEqual(before);
  });

  it('the bytes come in slices that are not much larger than 128 KiB', () => {
    const keyspace = newKeyspace();
    callWithItems(keyspace, ['HSET', 'hash'], 100_000, (i) => [`field ${i}`, `value ${i}`]);
    call(keyspace, 'SET', 'string', 'x'.repeat(5_000_000));
    callWithItems(keyspace, ['MSET'], 20_000, (i) => [`key ${i}`, i]);
    const timers = new ManualTimers();
    const collector = new Collector();
    new SnapshotWalk(keyspace, timers, options, collector, () => undefined);
    let turns = 0;
    while (timers.turn()) turns++;
    expect(collector.outcome).toBe('complete');
    expect(turns).toBeGreaterThan(50);
    expect(Math.max(...collector.pieces.map((piece) => piece.length))).toBeLessThan(160 * 1024);
  });

  it('a large string is written unchanged, in slices, when it is changed before or during the write', () => {
    const keyspace = newKeyspace();
    const [database] = keyspace.databases;
    storeText(database, 'a', 'a'.repeat(3_000_000));
    storeText(database, 'b', 'b'.repeat(3_000_000));
    const timers = new ManualTimers();
    const collector = new Collector();
    const before = contentsOf(keyspace);
    new SnapshotWalk(keyspace, timers, options, collector, () => undefined);
    for (let turn = 0; collector.outcome === 'running'; turn++) {
      if (turn % 10 === 0) for (const key of ['a', 'b']) call(keyspace, 'SETRANGE', key, 2_999_000, turn);
      timers.turn();
    }
    expect(Math.max(...collector.pieces.map((piece) => piece.length))).toBeLessThan(160 * 1024);
    expect(contentsOfSnapshot(Buffer.concat(collector.pieces))).toEqual(before);
  });

  it('a large collection is not serialized at once when one of its elements changes', () => {
    const keyspace = newKeyspace();
    callWithItems(keyspace, ['ZADD', 'set'], 100_000, (i) => [i, `member ${i}`]);
    const timers = new ManualTimers();
    const collector = new Collector();
    new SnapshotWalk(keyspace, timers, options, collector, () => undefined);
    call(keyspace, 'ZADD', 'set', 1e9, 'member 5');
    expect(collector.pieces.length).toBe(1);
    while (timers.turn());
    const heard = readSnapshot(Buffer.concat(collector.pieces)).find(([what]) => what === 'entry');
    const members = heard?.[0] === 'entry' && heard[1].value.type === 'zset' ? heard[1].value.value : [];
    expect(members.length).toBe(100_000);
    expect(members[5]).toEqual(['member 5', 5]);
  });

  it('a paused walk gives no bytes and continues when it is resumed', () => {
    const keyspace = filledKeyspace(new SeededRandom('keys'), 3000, 0);
    const timers = new ManualTimers();
    const collector = new Collector();
    const walk = new SnapshotWalk(keyspace, timers, options, collector, () => undefined);
    timers.turn();
    walk.pause();
    timers.turn();
    const { length } = collector.pieces;
    expect(timers.turn()).toBe(false);
    expect(collector.pieces.length).toBe(length);
    walk.resume();
    walk.resume();
    while (timers.turn());
    expect(collector.outcome).toBe('complete');
    expect(contentsOfSnapshot(Buffer.concat(collector.pieces))).toEqual(contentsOf(keyspace));
  });

  it('an aborted walk no longer observes the keyspace', () => {
    const keyspace = filledKeyspace(new SeededRandom('keys'), 3000, 0);
    const timers = new ManualTimers();
    const collector = new Collector();
    const outcomes: boolean[] = [];
    const walk = new SnapshotWalk(keyspace, timers, options, collector, (isComplete) =>
      outcomes.push(isComplete),
    );
    timers.turn();
    walk.abort('test');
    expect(collector.outcome).toBe('aborted');
    expect(keyspace.snapshot).toBeNull();
    const { length } = collector.pieces;
    while (timers.turn());
    expect(collector.pieces.length).toBe(length);
    expect(outcomes).toEqual([false]);
  });

  it('the walk waits as rdb-key-save-delay says', () => {
    const keyspace = filledKeyspace(new SeededRandom('keys'), 100, 0);
    const timers = new ManualTimers();
    const collector = new Collector();
    new SnapshotWalk(
      keyspace,
      timers,
      { ...options, keyDelayMicroseconds: 2000 },
      collector,
      () => undefined,
    );
    while (timers.turn());
    expect(timers.delaysMs.reduce((sum, ms) => sum + ms, 0)).toBe(200);
  });

  it('the walk reports its progress', () => {
    const keyspace = filledKeyspace(new SeededRandom('keys'), 3000, 0);
    const timers = new ManualTimers();
    const walk = new SnapshotWalk(keyspace, timers, options, new Collector(), () => undefined);
    expect(walk.totalKeys).toBe(keyspace.size);
    timers.turn();
    expect(walk.processedKeys).toBeGreaterThan(0);
    expect(walk.processedKeys).toBeLessThan(walk.totalKeys);
    while (timers.turn());
    expect(walk.processedKeys).toBe(walk.totalKeys);
  });

  it('the walk reports the memory of the values that it copied', () => {
    const keyspace = newKeyspace();
    const [database] = keyspace.databases;
    for (let i = 0; i < 100; i++) storeText(database, `key ${i}`, 'x'.repeat(500));
    const walk = new SnapshotWalk(keyspace, new ManualTimers(), options, new Collector(), () => undefined);
    expect(walk.copiedBytes).toBe(0);
    for (let i = 0; i < 10; i++) storeText(database, `key ${i}`, 'y');
    for (let i = 0; i < 10; i++) storeText(database, `key ${i}`, 'z');
    expect(walk.copiedBytes).toBeGreaterThan(5000);
    expect(walk.copiedBytes).toBeLessThan(6000);
  });
});
