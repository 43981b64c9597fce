/** The paths that commands take only on much data. */
import { beforeEach, expect, test } from 'vitest';
import { Persistence } from '../../../../src/engine/persistence/persistence.js';
import type { TestReply } from '../../../support/resp.js';
import { TestServer, type TestClient } from '../../../support/test-server.js';

let server: TestServer;
let client: TestClient;
beforeEach(() => {
  server = new TestServer();
  client = server.connect();
});

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const scattered = (n: number): number => (n * 7919) % 10_007;
const call = (line: string): TestReply => client.call(...line.split(' '));
const texts = (line: string): string[] => call(line) as string[];

/** Gives the hash `H`, the set `S` and the sorted set `Z` the same members. */
function fill(count: number): string[] {
  const members = numbers(count).map((n) => `m${n}`);
  client.call('HSET', 'H', ...members.flatMap((member) => [member, 1]));
  client.call('SADD', 'S', ...members);
  client.call('ZADD', 'Z', ...members.flatMap((member, n) => [scattered(n), member]));
  return members;
}

test.each([
  ['SPOP S 1800', 'SSCAN S', 'SMEMBERS S'],
  ['ZREMRANGEBYRANK Z 100 -101', 'ZSCAN Z', 'ZRANGE Z 0 -1'],
])('a scan that %s interrupts returns all members that stay', (removal, scan, listing) => {
  fill(2000);
  const [cursor, before] = call(`${scan} 0 COUNT 1900`) as [string, string[]];
  call(removal);
  const [, after] = call(`${scan} ${cursor} COUNT 1900`) as [string, string[]];
  expect(texts(listing)).toHaveLength(200);
  expect(texts(listing).filter((member) => !before.includes(member) && !after.includes(member))).toEqual([]);
});

test('a sorted set that loses most members keeps the others, its encoding and its expire time', () => {
  fill(2000);
  call('EXPIRE Z 100');
  const all = texts('ZRANGE Z 0 -1 WITHSCORES');
  expect(call('ZREMRANGEBYRANK Z 3 -6')).toBe(1992);
  expect(call('ZRANGE Z 0 -1 WITHSCORES')).toEqual([...all.slice(0, 6), ...all.slice(-10)]);
  expect([call(`ZRANK Z ${all[3998]}`), call('OBJECT ENCODING Z'), call('TTL Z')]).toEqual([
    7,
    'skiplist',
    100,
  ]);
});

test.each([
  ['HDEL', 'H', 'HKEYS H'],
  ['SREM', 'S', 'SMEMBERS S'],
  ['ZREM', 'Z', 'ZRANGE Z 0 -1'],
])('%s of many members gives their memory back, and keeps the others', (name, key, listing) => {
  const members = fill(10_000);
  const kept = members.filter((member) => member.endsWith('7'));
  const bytesBefore = call(`MEMORY USAGE ${key}`) as number;
  expect(client.call(name, key, ...members.filter((member) => !member.endsWith('7')))).toBe(9000);
  expect(call(`MEMORY USAGE ${key}`)).toBeLessThan(bytesBefore / 2);
  expect(texts(listing).sort()).toEqual(kept.sort());
  expect(client.call(name, key, ...members)).toBe(1000);
  expect(call(`EXISTS ${key}`)).toBe(0);
});

test.each([11, 333, 3000])('SORT with LIMIT returns a part of the whole order of %i elements', (size) => {
  const heads = ['', '\0', '\xff', 'abcde', 'abcdefg'];
  const elements = numbers(size).map((n) => heads[n % 5] + (n % 7 === 0 ? '' : String(scattered(n))));
  client.call('RPUSH', 'list', ...elements);
  const orders = { ASC: elements.toSorted(), DESC: elements.toSorted().reverse() };
  for (const [direction, order] of Object.entries(orders)) {
    for (const [offset, count] of [
      [0, 0],
      [0, 1],
      [3, 20],
      [size >> 1, 5],
      [1, size],
    ]) {
      const part = texts(`SORT list ALPHA ${direction} LIMIT ${offset} ${count}`);
      expect(part.join()).toBe(order.slice(offset, offset + count).join());
    }
  }
});

test('a large sorted set and a large set have the union, intersection and difference of their members', () => {
  const members = numbers(17_001);
  client.call('ZADD', 'z', ...members.flatMap((n) => [n + 1, n]));
  client.call('SADD', 's', 'other', ...members.slice(3));
  expect(texts('ZUNION 2 z s WEIGHTS 1 0').join()).toBe(`other,${members.join()}`);
  expect(texts('ZINTER 2 z s').join()).toBe(members.slice(3).join());
  expect([call('ZDIFF 2 z s'), call('ZDIFF 2 s z')]).toEqual([['0', '1', '2'], ['other']]);
});

test('BITPOS finds a bit at each side of the borders of long stretches', () => {
  call('SETRANGE zeros 600000 \0');
  for (const byte of [131_072, 131_073, 262_144, 262_145, 400_000, 600_000]) {
    call(`SETBIT zeros ${8 * byte + 3} 1`);
    call('BITOP NOT ones zeros');
    expect([call('BITPOS zeros 1'), call('BITPOS ones 0')]).toEqual([8 * byte + 3, 8 * byte + 3]);
    call(`SETBIT zeros ${8 * byte + 3} 0`);
  }
  expect(call('BITPOS zeros 1')).toBe(-1);
});

test('the payload of a long string stays intact while later commands change and dump the string', () => {
  new Persistence(server.server);
  for (const line of ['SETRANGE a 5000000 old', 'MULTI', 'DUMP a', 'SETRANGE a 5000000 new', 'DUMP a'])
    call(line);
  client.call('RESTORE', 'b', 0, texts('EXEC')[0]);
  expect(call('GETRANGE b 5000000 -1')).toBe('old');
});

test('pending entries with near and far neighbors are read, claimed and deleted with their consumer', () => {
  const owned: string[][] = [[], [], []];
  call('XGROUP CREATE k g 0 MKSTREAM');
  for (const n of numbers(1500)) {
    const owner = n % 100 < 20 ? 0 : scattered(n) % 3;
    owned[owner].push(call(`XADD k ${n + 1} f ${n + 1}-0`) as string);
    call(`XREADGROUP GROUP g c${owner} STREAMS k >`);
  }
  const isDeleted = (id: string): boolean => id.endsWith('0-0');
  const entriesOf = (ids: string[]): unknown[] => ids.map((id) => [id, isDeleted(id) ? null : ['f', id]]);
  client.call('XDEL', 'k', ...owned.flat().filter(isDeleted));
  expect(call('XREADGROUP GROUP g c1 STREAMS k 0')).toEqual([['k', entriesOf(owned[1])]]);
  for (const owner of [1, 0]) expect(call(`XGROUP DELCONSUMER k g c${owner}`)).toBe(owned[owner].length);
  expect(call('XAUTOCLAIM k g d 0 0 COUNT 2000')).toEqual([
    '0-0',
    entriesOf(owned[2].filter((id) => !isDeleted(id))),
    owned[2].filter(isDeleted),
  ]);
});
