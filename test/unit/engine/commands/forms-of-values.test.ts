/** Commands have the same effects whichever form a value has, and whoever observes its key. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeRequest } from '../../../support/resp.js';
import { TestServer } from '../../../support/test-server.js';

const LIMITS = {
  'hash-max-listpack-entries': '6',
  'hash-max-listpack-value': '12',
  'set-max-listpack-entries': '6',
  'set-max-listpack-value': '12',
  'set-max-intset-entries': '6',
  'zset-max-listpack-entries': '6',
  'zset-max-listpack-value': '12',
};

const KEYS = ['a', 'b', 'c'];
/** Commands that show a whole value. Those for another type reply with an error. */
const CONTENTS = [
  ['GET'],
  ['HGETALL'],
  ['SMEMBERS'],
  ['LRANGE', '0', '-1'],
  ['ZRANGE', '0', '-1', 'WITHSCORES'],
] as const;

const key = fc.constantFrom(...KEYS);
const element = fc.oneof(
  fc.nat(9).map((n) => `e${n}`),
  fc.integer({ min: -3, max: 300 }).map(String),
  fc.constantFrom('', 'longer than the limit', 'x'.repeat(300), 'x'.repeat(3000)),
);
const elements = fc.array(element, { minLength: 1, maxLength: 4 });
const score = fc.constantFrom(
  '0',
  '1',
  '-1',
  '2.5',
  'inf',
  '-inf',
  'nan',
  'x',
  '1e400',
  '0256',
  '4294967296',
  '281474976710655',
  '281474976710656',
);
const integer = fc.oneof(
  fc.integer({ min: -4, max: 4 }).map(String),
  fc.constantFrom('40000', '-3000000000', '9223372036854775807', '01'),
);
const position = fc.integer({ min: -8, max: 8 }).map(String);

const command = fc.oneof(
  {
    weight: 4,
    arbitrary: fc
      .tuple(
        fc.constantFrom('HSET', 'HMSET'),
        key,
        fc.array(fc.tuple(element, element), { minLength: 1, maxLength: 3 }),
      )
      .map(([name, k, pairs]) => [name, k, ...pairs.flat()]),
  },
  fc.tuple(fc.constantFrom('HGET', 'SISMEMBER', 'ZSCORE', 'SET'), key, element),
  { weight: 3, arbitrary: fc.tuple(fc.constantFrom('SADD', 'SADD', 'SISMEMBER', 'SREM'), key, integer) },
  fc.tuple(fc.constant('HDEL'), key, element),
  {
    weight: 3,
    arbitrary: fc
      .tuple(fc.constantFrom('SADD', 'LPUSH', 'RPUSH', 'RPUSHX', 'SREM'), key, elements)
      .map(([name, k, all]) => [name, k, ...all]),
  },
  { weight: 4, arbitrary: fc.tuple(fc.constant('ZADD'), key, score, element) },
  fc.tuple(
    fc.constantFrom(
      'LPOP',
      'RPOP',
      'ZPOPMIN',
      'ZPOPMAX',
      'INCR',
      'DECR',
      'TYPE',
      'GET',
      'HGETALL',
      'SMEMBERS',
    ),
    key,
  ),
  fc.tuple(fc.constantFrom('LPOP', 'ZPOPMIN'), key, fc.constantFrom('0', '2', 'x')),
  fc.tuple(fc.constant('LRANGE'), key, position, position),
  fc.tuple(fc.constant('ZRANGE'), key, position, position, fc.constant('WITHSCORES')),
  fc.tuple(fc.constantFrom('DEL', 'PERSIST', 'TYPE', 'TTL', 'LLEN', 'HLEN', 'SCARD', 'ZCARD'), key),
  fc.tuple(fc.constantFrom('EXPIRE'), key, fc.constantFrom('0', '1000')),
  fc.tuple(fc.constant('MSET'), key, element, key, element),
);

/** The order of a hash table's members is not defined. */
function unordered(words: readonly string[], reply: unknown): unknown {
  return ['HGETALL', 'SMEMBERS'].includes(words[0]) && Array.isArray(reply) ? reply.toSorted() : reply;
}

test('commands have the same replies and propagated forms under any limits, with and without notifications', async () => {
  await fc.assert(
    fc.property(fc.array(command, { maxLength: 120, size: 'max' }), (commands) => {
      const servers = [new TestServer(), new TestServer({ ...LIMITS, 'notify-keyspace-events': 'KEA' })];
      const clients = servers.map((server) => server.connect());
      servers[1].connect().call('PSUBSCRIBE', '*');
      const reads = CONTENTS.flatMap(([name, ...options]) => KEYS.map((key) => [name, key, ...options]));
      for (const words of [...commands, ...reads]) {
        const [first, second] = clients.map((client) => unordered(words, client.call(...words)));
        expect(first, words.join(' ').slice(0, 100)).toEqual(second);
      }
      expect(servers[0].propagated).toEqual(servers[1].propagated);
    }),
    { numRuns: 150 },
  );
});

test('INCR and DECR are exact next to the largest safe integer', () => {
  const client = new TestServer().connect();
  client.call('SET', 'n', '9007199254740960');
  for (let expected = 9007199254740961n; expected < 9007199254740995n; expected++) {
    client.call('INCR', 'n');
    expect(client.call('GET', 'n')).toBe(String(expected));
  }
  client.call('SET', 'n', '-9007199254740990');
  client.call('DECR', 'n');
  expect(client.call('GET', 'n')).toBe('-9007199254740991');
});

test.each([
  '*3\r?$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n',
  '*3\r\n$3\r\nSET\r\n$1\r?k\r\n$1\r\nv\r\n',
  '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv??',
])(
  'a command with a wrong line end, which Redis accepts, reaches the log in its correct form: %j',
  (bytes) => {
    const server = new TestServer();
    let logged = '';
    server.server.propagation.addSink({
      destination: 'log',
      append: (_index, bytes, start, end) => (logged += bytes.latin1Slice(start, end)),
    });
    server.connect().sendBytes(bytes);
    expect(logged).toBe(encodeRequest(['SET', 'k', 'v']).latin1Slice());
  },
);

test('long pipelines on large tables get their replies in order, wherever their chunks end', () => {
  const numbers = Array.from({ length: 20_000 }, (_, number) => number);
  const client = new TestServer().connect();
  let replies = '';
  client.onWrite((bytes) => (replies += bytes));
  const repliesTo = (commandFor: (number: number) => (string | number)[]): string => {
    replies = '';
    const bytes = Buffer.concat(numbers.map((number) => encodeRequest(commandFor(number)))).latin1Slice();
    for (let at = 0; at < bytes.length; at += 4099) client.sendBytes(bytes.slice(at, at + 4099));
    return replies;
  };
  const values = numbers.map((number) => `$${String(number).length}\r\n${number}\r\n`).join('');
  expect(repliesTo((number) => ['SET', `k${number}`, number])).toBe('+OK\r\n'.repeat(numbers.length));
  expect(repliesTo((number) => ['HSET', 'hash', `f${number}`, number])).toBe(':1\r\n'.repeat(numbers.length));
  expect(repliesTo((number) => ['GET', `k${number}`])).toBe(values);
  expect(repliesTo((number) => ['HGET', 'hash', `f${number}`])).toBe(values);
});

test('a first key that fills a whole page of memory does not reach into the next record', () => {
  const client = new TestServer().connect();
  const long = 'k'.repeat(65_520);
  client.call('SET', long, 'first');
  client.call('SET', 'next', 'second');
  expect(client.call('MGET', long, 'next')).toEqual(['first', 'second']);
});
