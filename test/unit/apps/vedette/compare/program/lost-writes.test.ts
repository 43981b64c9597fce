/** A missing marker is a lost write only if no eviction can have taken it. */
import { expect, test } from 'vitest';
import { checkMarkers } from '../../../../../../src/apps/vedette/compare/program/lost-writes.js';

test.each([
  [0, { lostWrites: [0, 1, 4, 5], uncheckedWrites: 0 }],
  [9, { lostWrites: [4, 5], uncheckedWrites: 2 }],
])('with %i evicted keys', async (evicted, expected) => {
  const replies = {
    GET: String.fromCharCode(0b0011_0011),
    INFO: `maxmemory_policy:allkeys-lru\r\nevicted_keys:${evicted}\r\n`,
  };
  const connection = { call: async (name: 'GET' | 'INFO') => replies[name], close: () => undefined };
  const subject = {
    control: { roles: { master: async () => ({ openConnection: async () => connection }) } },
  };
  const writes = Array.from({ length: 8 }, (_, number) => ({
    number,
    shard: 0,
    database: 0,
    mayBeLost: true,
    isMarked: true,
  }));
  expect(
    await checkMarkers(subject as never, { writes, markerKeys: ['k'], unobservedWrites: 0 } as never),
  ).toEqual(expected);
});
