/** List commands with more elements than the differential tests use. */
import { expect, test } from 'vitest';
import { TestServer } from '../../../../support/test-server.js';
import { installScripting } from '../../../../../src/engine/scripting/install-scripting.js';

test.each([40, 3000])(
  'LRANGE gives clients and scripts any range of %i elements of mixed lengths',
  (count) => {
    const server = new TestServer();
    installScripting(server.server);
    const client = server.connect();
    const elements = Array.from({ length: count }, (_, i) =>
      String(i)
        .repeat(300)
        .slice(0, i % 500 < 480 ? i % 13 : i % 300),
    );
    client.call('rpush', 'list', ...elements);
    for (const [start, stop] of [
      [0, count - 1],
      [1, 17],
      [count / 2, count - 2],
      [count - 1, count],
    ]) {
      const range = elements.slice(start, stop + 1);
      expect(client.call('lrange', 'list', start, stop)).toEqual(range);
      expect(
        client.call('eval', `return redis.call('lrange', KEYS[1], ${start}, ${stop})`, 1, 'list'),
      ).toEqual(range);
    }
  },
);

test('LMOVE rotates a list whose elements are too long to be packed', () => {
  const client = new TestServer().connect();
  const [first, second] = ['a'.repeat(20_000), 'b'.repeat(5000)];
  client.call('rpush', 'list', first, second, 'c');
  expect(client.call('lmove', 'list', 'list', 'left', 'right')).toBe(first);
  expect(client.call('lrange', 'list', 0, -1)).toEqual([second, 'c', first]);
});
