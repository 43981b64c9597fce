/** The checks that make a wrong use of the byte store fail in every test. */
import { expect, test } from 'vitest';
import { allocateBlock, freeBlock } from '../../../../../src/data/keyspace/store/block-allocator.js';
import { FREED_BYTE, StaleHandle } from '../../../../../src/data/keyspace/store/memory-checks.js';
import { copyBytes } from '../../../../../src/base/resp/buffer-operations.js';
import { TestServer } from '../../../../support/test-server.js';

test('a freed block has the pattern, and throws when it is copied or freed again', () => {
  const block = allocateBlock(1000).fill(1);
  freeBlock(block);
  expect(new Set(block)).toEqual(new Set([FREED_BYTE]));
  expect(() => copyBytes(block, 0, allocateBlock(1000), 0, 10)).toThrow(StaleHandle);
  expect(() => freeBlock(block)).toThrow(StaleHandle);
});

test.each([['DEL', 'k'], ['APPEND', 'k', 'x'.repeat(500)], ['FLUSHALL']])(
  'an entry that has missed %s shows the pattern, and throws when it uses its record',
  (...command) => {
    const client = new TestServer().connect();
    client.call('SET', 'k', 'value');
    const stale = client.client.database.named('k');
    client.call(...command);
    expect(stale.bytes[stale.start]).toBe(FREED_BYTE);
    expect(() => stale.access).toThrow(StaleHandle);
  },
);
