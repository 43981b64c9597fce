/** A command that creates a collection reserves room for all of its elements at once. */
import { expect, test } from 'vitest';
import { TestServer } from '../../../support/test-server.js';

const SHAPES = [
  { count: 15, distinct: 15 },
  { count: 100, distinct: 2 },
  { count: 2000, distinct: 2000 },
];

test.each(['hset', 'zadd'])(
  'a key that one %s creates has the content and the memory of one that has grown',
  (name) => {
    for (const { count, distinct } of SHAPES) {
      const client = new TestServer().connect();
      const pairs = Array.from({ length: count }, (_, i) => [
        1000 + (i % distinct),
        `element ${i % distinct}`,
      ]);
      expect(client.call(name, 'a', ...pairs.flat())).toBe(distinct);
      for (const pair of pairs) client.call(name, 'b', ...pair);
      const read = (key: string): unknown =>
        name === 'hset' ? client.call('hgetall', key) : client.call('zrange', key, 0, -1, 'withscores');
      expect(read('a')).toEqual(read('b'));
      expect(client.call('memory', 'usage', 'a')).toBe(client.call('memory', 'usage', 'b'));
    }
  },
);
