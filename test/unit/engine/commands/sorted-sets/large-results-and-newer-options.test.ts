/** Sorted sets, geo commands and SORT with large results and newer options. Their replies are compared in test/differential. */
import { expect, test } from 'vitest';
import { TestServer } from '../../../../support/test-server.js';

function numbers(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}

test.each([
  ['ZUNIONSTORE new 2 a b AGGREGATE COUNT', ['ZADD new 1 x 2 y']],
  ['ZINTERSTORE a 2 a b WEIGHTS 2 3 AGGREGATE COUNT', ['MULTI', 'DEL a', 'ZADD a 5 y', 'EXEC']],
  ['ZINTERSTORE a 2 a none AGGREGATE COUNT', ['DEL a']],
  ['ZINTERSTORE new 2 a none AGGREGATE COUNT', []],
  ['ZUNIONSTORE new 2 a b AGGREGATE MAX', ['ZUNIONSTORE new 2 a b AGGREGATE MAX']],
  ['GEOSEARCHSTORE new g BYPOLYGON 3 0 0 10 0 0 10', ['ZADD new 3377822707026402 in']],
  ['GEOADD g CH 1 1 other', ['zadd g CH 3377822707026402 other']],
  ['BZPOPMAX none a 0', ['ZPOPMAX a']],
  ['ZMPOP 2 none a MIN COUNT 9', ['ZPOPMIN a 2']],
])('%s reaches replicas in a form that Redis 7 knows', (command, expected) => {
  const server = new TestServer();
  const client = server.connect();
  client.call('ZADD', 'a', 7, 'x', 8, 'y');
  client.call('SADD', 'b', 'y');
  client.call('GEOADD', 'g', 1, 1, 'in', 9, 9, 'out');
  expect(server.propagatedBy(() => client.call(...command.split(' ')))).toEqual(expected);
});

test('a union of many short, long and integer members can replace one of its operands', () => {
  const client = new TestServer().connect();
  const memberOf = (n: number): string => (n % 500 === 0 ? String(n).padStart(17_000, 'x') : String(n));
  client.call('ZADD', 'z', ...numbers(6000).flatMap((n) => [n % 7, memberOf(n)]));
  client.call('SADD', 's', ...numbers(400).map((n) => 20 * n + 1));
  const scores = new Map(numbers(6000).map((n) => [memberOf(n), 2 * (n % 7)]));
  for (const member of numbers(400).map((n) => String(20 * n + 1)))
    scores.set(member, (scores.get(member) ?? 0) + 1);
  const expected = [...scores].sort((a, b) => a[1] - b[1] || (a[0] < b[0] ? -1 : 1));
  expect(client.call('ZUNIONSTORE', 'z', 3, 'z', 's', 'z')).toBe(scores.size);
  expect(client.call('ZRANGE', 'z', 0, -1, 'WITHSCORES')).toEqual(expected.flat().map(String));
});

test('a difference with many small operands has the members that none of them has', () => {
  const client = new TestServer().connect();
  client.call('ZADD', 'z', ...numbers(300).flatMap((n) => [n, n]));
  for (const n of numbers(100)) client.call('SADD', `s${n}`, 3 * n, 3 * n + 1);
  const difference = client.call('ZDIFF', 101, 'z', ...numbers(100).map((n) => `s${n}`));
  expect(difference).toEqual(numbers(100).map((n) => String(3 * n + 2)));
});

test('GEOSEARCHSTORE stores more members than a call can have arguments', () => {
  const client = new TestServer().connect();
  for (const row of numbers(150))
    client.call(
      'GEOADD',
      'g',
      ...numbers(1000).flatMap((n) => [13 + n / 2000, 52 + row / 1000, `${row}:${n}`]),
    );
  expect(client.call('GEOSEARCHSTORE', 'near', 'g', 'FROMLONLAT', 13, 52, 'BYRADIUS', 100, 'km')).toBe(
    150_000,
  );
  expect(client.call('ZRANGE', 'near', 70_000, 70_009, 'WITHSCORES')).toEqual(
    client.call('ZRANGE', 'g', 70_000, 70_009, 'WITHSCORES'),
  );
});

test.each([
  [0, 0, 179, 85],
  [-170, -80, 170, 80],
  [-100, 76, 60, 84],
  [170, -30, 180, 30],
  [10, 10, 30, 20],
])('a polygon from %i,%i to %i,%i has all members inside of it', (west, south, east, north) => {
  const client = new TestServer().connect();
  const grid = numbers(72).flatMap((x) => numbers(34).map((y) => [5 * x - 177.5, 5 * y - 82.5]));
  client.call('GEOADD', 'g', ...grid.flatMap(([x, y]) => [x, y, `${x},${y}`]));
  const inside = grid.filter(([x, y]) => x > west && x < east && y > south && y < north).map(String);
  // Repeated vertices pull the center towards a corner.
  const vertices = [west, south, west, south, west, south, east, south, east, north, west, north];
  const found = client.call('GEOSEARCH', 'g', 'BYPOLYGON', 6, ...vertices) as string[];
  expect(found.sort()).toEqual(inside.sort());
});

test('a listpack beyond the usual limit is scanned whole, and picked whole, in its order', () => {
  const client = new TestServer({ 'zset-max-listpack-entries': '1000' }).connect();
  client.call('ZADD', 'z', ...numbers(300).flatMap((n) => [-n, n]));
  const members = numbers(300).reverse().map(String);
  expect(client.call('ZSCAN', 'z', 0, 'NOSCORES')).toEqual(['0', members]);
  expect(client.call('ZRANDMEMBER', 'z', 300)).toEqual(members);
});

test('a scan of a skip list returns every member while the scores change', () => {
  const client = new TestServer().connect();
  client.call('ZADD', 'z', ...numbers(300).flatMap((n) => [n, n]));
  const seen = new Set<string>();
  let cursor = '0';
  do {
    const [next, members] = client.call('ZSCAN', 'z', cursor, 'NOSCORES') as [string, string[]];
    for (const member of members) client.call('ZADD', 'z', -seen.add(member).size, member);
    cursor = next;
  } while (cursor !== '0');
  expect(seen.size).toBe(300);
});

test('ZINTERCARD counts the common members of large sorted sets and sets', () => {
  const client = new TestServer().connect();
  const multiples = (step: number): string[] =>
    Array.from({ length: 6000 / step }, (_, i) => `member${i * step}`);
  for (const step of [2, 5])
    client.call('ZADD', `by${step}`, ...multiples(step).flatMap((member) => ['1', member]));
  for (const step of [3, 6]) client.call('SADD', `by${step}`, ...multiples(step));
  expect(client.call('ZINTERCARD', '2', 'by2', 'by5')).toBe(600);
  expect(client.call('ZINTERCARD', '3', 'by2', 'by3', 'by5')).toBe(200);
  expect(client.call('ZINTERCARD', '3', 'by2', 'by5', 'by6')).toBe(200);
  expect(client.call('ZINTERCARD', '2', 'by2', 'by5', 'LIMIT', '7')).toBe(7);
});
