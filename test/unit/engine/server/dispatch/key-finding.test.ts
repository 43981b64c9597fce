/** The keys among the arguments of a command, and the key range in the reply of COMMAND. */
import { describe, expect, test } from 'vitest';
import { requestOf } from '../../../../../src/base/resp/command-writer.js';
import {
  keyAt,
  keyRange,
  keysCountedAt,
  type CommandSpec,
  type KeySpec,
} from '../../../../../src/engine/server/dispatch/command.js';
import { KeyFinder } from '../../../../../src/engine/server/dispatch/key-finding.js';
import { legacyKeyRange } from '../../../../../src/engine/server/dispatch/legacy-key-range.js';

const behindKeyword: KeySpec = {
  flags: ['RW'],
  begin: { keyword: 'STREAMS', startFrom: 1 },
  find: { lastKey: -1, step: 1, limit: 2 },
};

function keysOf(keys: readonly KeySpec[], ...args: string[]): string[] {
  const spec: CommandSpec = {
    name: 'x',
    summary: '',
    since: '',
    group: 'generic',
    arity: -1,
    flags: [],
    keys,
  };
  const { positions, count } = new KeyFinder(spec, false).find(requestOf(args));
  return positions.slice(0, count).map((position) => args[position]);
}

describe('finding keys', () => {
  test('keys at fixed positions are found', () => {
    expect(keysOf([keyAt(1)], 'get', 'a')).toEqual(['a']);
    expect(keysOf([keyRange(1, -1, 2)], 'mset', 'a', '1', 'b', '2')).toEqual(['a', 'b']);
    expect(keysOf([keyRange(1, -2, 1)], 'blpop', 'a', 'b', '0')).toEqual(['a', 'b']);
  });

  test('keys after a count are found', () => {
    const keys = [keyAt(1), keysCountedAt(2)];
    expect(keysOf(keys, 'zunionstore', 'to', '2', 'a', 'b', 'weights')).toEqual(['to', 'a', 'b']);
    expect(keysOf([keysCountedAt(2)], 'eval', 'x', '0', 'a')).toEqual([]);
    expect(keysOf([keysCountedAt(2)], 'eval', 'x', '3', 'a')).toEqual([]);
    expect(keysOf([keysCountedAt(2)], 'eval', 'x', '-1', 'a')).toEqual([]);
    expect(keysOf([keysCountedAt(2)], 'eval', 'x', '\xb2', 'a')).toEqual([]);
  });

  test('keys after a keyword in upper or lower case are found', () => {
    expect(keysOf([behindKeyword], 'xread', 'count', '1', 'streams', 'a', 'b', '0', '0')).toEqual(['a', 'b']);
    expect(keysOf([behindKeyword], 'xread', 'count', '1')).toEqual([]);
  });

  test('arguments with the flag not_key are not found', () => {
    expect(keysOf([keyAt(1, 'not_key')], 'spublish', 'channel')).toEqual([]);
  });
});

describe('the key range of COMMAND', () => {
  test.each([
    ['one range', [keyRange(1, -1, 2)], { first: 1, last: -1, step: 2, isMovable: false }],
    ['consecutive ranges are joined', [keyAt(1), keyAt(2)], { first: 1, last: 2, step: 1, isMovable: false }],
    [
      'a range followed by a count is movable',
      [keyAt(1), keysCountedAt(2)],
      { first: 1, last: 1, step: 1, isMovable: true },
    ],
    ['a count is movable', [keysCountedAt(1)], { first: 0, last: 0, step: 0, isMovable: true }],
    ['separate ranges are movable', [keyAt(1), keyAt(3)], { first: 1, last: 1, step: 1, isMovable: true }],
    ['a command without keys has no range', [], { first: 0, last: 0, step: 0, isMovable: false }],
    [
      'an incomplete range is movable',
      [keyAt(3, 'incomplete')],
      { first: 3, last: 3, step: 1, isMovable: true },
    ],
  ])('%s', (_what, keys, range) => {
    expect(legacyKeyRange(keys)).toEqual(range);
  });
});
