/** The consistency check of a durable group, in virtual time. */
import { expect, test } from 'vitest';
import { CheckedGroup } from '../../../support/checked-group.js';
import type { Args } from '../../../support/diverged-group.js';

const LATER_MS = 4_102_444_800_000;
/** Each type in a small form, and in one that is hashed in steps. */
const FILL = `
for name, size in pairs({small = 5, large = 2500}) do
  for i = 1, size do
    redis.call('APPEND', 'string:' .. name, string.rep('x', 41))
    redis.call('RPUSH', 'list:' .. name, i)
    redis.call('SADD', 'set:' .. name, i, '922337203685477580' .. i % 8)
    redis.call('HSET', 'hash:' .. name, i, i)
    redis.call('ZADD', 'zset:' .. name, i, i, '-0', 'zero')
    redis.call('XADD', 'stream:' .. name, i .. '-1', 'f', i)
    redis.call('SET', 'plain:' .. i, i)
  end
  redis.call('XGROUP', 'CREATE', 'stream:' .. name, 'g', 0)
  redis.call('XREADGROUP', 'GROUP', 'g', 'alice', 'COUNT', 300, 'STREAMS', 'stream:' .. name, '>')
  redis.call('HPEXPIREAT', 'hash:' .. name, '${LATER_MS}', 'FIELDS', 1, 2)
end`;

const CHANGES = ['small', 'large'].flatMap((size): Args[] => [
  ['SETRANGE', `string:${size}`, size === 'small' ? 204 : 102_499, 'y'],
  ['LMOVE', `list:${size}`, `list:${size}`, 'LEFT', 'RIGHT'],
  ['SREM', `set:${size}`, '9223372036854775801'],
  ['HPEXPIREAT', `hash:${size}`, LATER_MS + 1, 'FIELDS', 1, 2],
  ['ZINCRBY', `zset:${size}`, 0.001, 3],
  ['XACK', `stream:${size}`, 'g', size === 'small' ? '5-1' : '300-1'],
]);

function filled(): CheckedGroup {
  const group = new CheckedGroup();
  expect(group.call('a', 'EVAL', FILL, 0)).toBeNull();
  return group;
}

test('a check names each differing key of any type, and a resynchronization repairs them', () => {
  const group = filled();
  group.diverge('c', ...CHANGES, ['MOVE', 'plain:1', 3]);
  const report = group.verify();
  expect(group.dissenters(report)).toEqual(['c differs']);
  expect(report).toMatchObject({ hasMajority: true, hasMoreDifferences: false });
  expect(report.differences.map(({ database, key, kind }) => `${database} ${key} ${kind}`).sort()).toEqual(
    [...CHANGES.map(([, key]) => `0 ${key} different`), '0 plain:1 missing', '3 plain:1 extra'].sort(),
  );
  group.diverge('c', ['FLUSHALL']);
  expect(group.verify().hasMoreDifferences).toBe(true);
  expect(group.call('c', 'REPLCONF', 'VERIFY', 'RESYNC')).toBe('OK');
  expect(group.dissenters()).toEqual([]);
});

test('other encodings, reads, and changes during the walk are no difference', () => {
  const group = filled();
  for (const limit of ['set-max-intset', 'hash-max-listpack', 'zset-max-listpack'])
    group.call('c', 'CONFIG', 'SET', `${limit}-entries`, 1);
  group.call('a', 'PFADD', 'visitors', 1, 2);
  group.call('c', 'REPLCONF', 'VERIFY', 'RESYNC');
  group.advance(1000);
  expect(group.call('b', 'PFCOUNT', 'visitors')).toBe(2);
  group.call('a', 'XREADGROUP', 'GROUP', 'g', 'alice', 'STREAMS', 'stream:small', 0);
  expect(group.call('c', 'OBJECT', 'ENCODING', 'set:small')).not.toBe(
    group.call('a', 'OBJECT', 'ENCODING', 'set:small'),
  );
  const report = group.verifyAround([...CHANGES, ['SET', 'new', 1], ['FLUSHDB']]);
  expect(report.members.map(({ state, keys }) => `${state} ${keys}`)).toEqual(Array(3).fill('agrees 2514'));
});

test('a snapshot does not wait for a check, which is repeated', () => {
  const group = filled();
  for (const name of 'ab') {
    const report = group.verify(() => expect(group.call(name, 'BGSAVE')).toBe('Background saving started'));
    expect(group.dissenters(report)).toEqual([]);
  }
});

test('function libraries are compared', () => {
  const group = new CheckedGroup();
  group.call('b', 'CONFIG', 'SET', 'replica-read-only', 'no');
  group.call('b', 'FUNCTION', 'LOAD', "#!lua name=l\nredis.register_function('f', function() end)");
  expect(group.verify().differences).toMatchObject([{ database: -1, key: '#!lua name=l', kind: 'extra' }]);
});

test.each(['kill', 'freeze'] as const)(
  'after a %s a server is unanswered, and its earlier difference stays',
  (fault) => {
    const group = new CheckedGroup();
    group.diverge('c', ['SET', 'stray', 1]);
    group.verify();
    expect(group.dissenters(group.verify(() => group.each('c', fault)))).toEqual(['c unanswered']);
    expect(group.call('a', 'INFO', 'consistency')).toContain('consistency_outcome:inconsistent');
  },
);

test('checks follow the interval, and their result survives a restart with another master', () => {
  const group = new CheckedGroup({ directives: ['consistency-check-interval 40'] });
  const resultAt = (name: string) => group.service(name).replication.consistency.lastResult.summary;
  group.until(() => resultAt('b') !== null && resultAt('c') !== null, 21_000);
  const first = resultAt('b');
  expect(first).toMatchObject({ differing: [], unanswered: [] });
  group.each('abc', 'kill');
  group.each('bc', 'start');
  group.write();
  group.advance(25_000);
  expect(resultAt('b')).toEqual(first);
  group.advance(40_000);
  expect(resultAt('b')?.unanswered).toHaveLength(1);
});

test('a client cannot begin a round, and requests at the wrong server are refused', () => {
  const group = new CheckedGroup();
  group.call('b', 'REPLCONF', 'CAPA', 'verify {"round":{"id":"1","bucketCount":1,"listedBuckets":[]}}');
  expect(group.call('b', 'REPLCONF', 'FINGERPRINT', 1)).toContain('"ready"');
  for (const [name, action] of [
    ['b', 'START'],
    ['a', 'RESYNC'],
    ['a', 'OTHER'],
  ])
    expect(group.call(name, 'REPLCONF', 'VERIFY', action)).toBeInstanceOf(Error);
});
