/** Random commands on streams and their consumer groups. */
import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import {
  key,
  index,
  count,
  value,
  field,
  command,
  row,
  maybe,
  several,
  options,
  type RandomCommand,
} from './arguments.js';
import { only } from './sequences.js';

const streamId = fc.oneof(
  {
    weight: 8,
    arbitrary: fc
      .tuple(fc.integer({ min: 0, max: 9 }), fc.integer({ min: 0, max: 3 }))
      .map((id) => id.join('-')),
  },
  { weight: 2, arbitrary: fc.integer({ min: 0, max: 9 }).map(String) },
  {
    weight: 1,
    arbitrary: fc.constantFrom('18446744073709551615-18446744073709551615', '1-x', '', '-', '+', '5-*'),
  },
);
const streamBound = fc.oneof(
  streamId,
  streamId.map((id) => `(${id}`),
  fc.constantFrom('-', '+'),
);
const group = fc.constantFrom('g1', 'g2');
const consumer = fc.constantFrom('alice', 'bob');
const trimming = fc.oneof(
  row('maxlen', maybe(fc.constantFrom('=', '~')), count),
  row('minid', maybe(fc.constantFrom('=', '~')), streamId),
);

const mode = fc.constantFrom('keepref', 'DELREF', 'acked');

/** `IDS n id…` with a number that is mostly correct. */
function idsOf(id: Arbitrary<string>): Arbitrary<string[]> {
  return fc
    .tuple(several(id), fc.integer({ min: 0, max: 20 }))
    .map(([ids, chance]) => ['IDS', String(ids.length + (chance === 0 ? 1 : chance === 1 ? -1 : 0)), ...ids]);
}

const entriesRead = fc.integer({ min: -2, max: 6 }).map(String);

export const streams: Arbitrary<RandomCommand> = fc.oneof(
  {
    weight: 4,
    arbitrary: command('xadd', key, options('nomkstream', trimming), streamId, several(row(field, value))),
  },
  command('xtrim', key, trimming, options(row('limit', count))),
  command('xdel', key, several(streamId)),
  command('xlen', key),
  command('xrange', key, streamBound, streamBound, options(row('count', index))),
  command('xrevrange', key, streamBound, streamBound, options(row('count', index))),
  command(
    'xread',
    options(row('count', index)),
    'streams',
    fc.oneof(row(key, streamId), row(key, key, streamId, fc.constantFrom('$', '0', '>'))),
  ),
  // 7.2 refuses an id below the greatest deleted id, 7.0 does not check it.
  command(
    'xsetid',
    key,
    fc.constantFrom('9-9', '9-10', '30', 'x'),
    options(row('entriesadded', count), row('maxdeletedid', streamId)),
  ),
  command(
    'xgroup',
    'create',
    key,
    group,
    fc.constantFrom('0', '$', '3-1', 'x'),
    options('mkstream', row('entriesread', entriesRead)),
  ),
  command(
    'xgroup',
    'setid',
    key,
    group,
    fc.constantFrom('0', '$', '3-1'),
    options(row('entriesread', entriesRead)),
  ),
  command('xgroup', 'destroy', key, group),
  command('xgroup', 'createconsumer', key, group, consumer),
  command('xgroup', 'delconsumer', key, group, consumer),
  {
    weight: 3,
    arbitrary: command(
      'xreadgroup',
      'group',
      group,
      consumer,
      options(row('count', count), 'noack'),
      'streams',
      key,
      fc.oneof(fc.constant('>'), fc.constant('>'), streamId),
    ),
  },
  command('xack', key, group, several(streamId)),
  command('xpending', key, group, maybe(streamBound, streamBound, count, maybe(consumer))),
  command('xinfo', 'stream', key),
  command('xinfo', 'groups', key),
  only(
    ['redis8'],
    command('xdelex', key, options(mode), idsOf(streamId)),
    command('xackdel', key, group, options(mode), idsOf(streamId)),
    command('xnack', key, group, fc.constantFrom('fail', 'x'), idsOf(streamId), options('force')),
    command('xcfgset', key, options(row('idmp-duration', count), row('idmp-maxsize', count))),
  ),
);

/**
 * The commands that must precede {@link claims}: they create a group and its consumers, because 7.0 creates
 * consumers at other moments.
 */
export const BEFORE_CLAIMS: readonly RandomCommand[] = [
  ['xgroup', 'create', 'k1', 'g1', '0', 'mkstream'],
  ['xgroup', 'createconsumer', 'k1', 'g1', 'alice'],
  ['xgroup', 'createconsumer', 'k1', 'g1', 'bob'],
];

/** Small counts, because Redis allocates memory for the requested number of entries. */
const claimCount = fc.constantFrom('-1', '0', '1', '2', '5', 'x', '9223372036854775808');
const claimed = row(fc.constant('k1'), fc.constant('g1'), consumer);

export const claims: Arbitrary<RandomCommand> = fc.oneof(
  command('xadd', fc.constant('k1'), streamId, fc.constant(['f', 'v'])),
  command('xdel', fc.constant('k1'), several(streamId)),
  command(
    'xreadgroup',
    'group',
    fc.constant('g1'),
    consumer,
    maybe('count', count),
    'streams',
    fc.constant('k1'),
    fc.constantFrom('>', '0'),
  ),
  command('xack', fc.constant(['k1', 'g1']), several(streamId)),
  command('xpending', fc.constant(['k1', 'g1']), maybe(streamBound, streamBound, count, maybe(consumer))),
  command(
    'xclaim',
    claimed,
    '0',
    several(streamId),
    options('force', 'justid', row('retrycount', count), row('lastid', streamId)),
  ),
  command('xautoclaim', claimed, '0', streamBound, options(row('count', claimCount), 'justid')),
);

const longStream = fc.constant('k1');
const usedId = fc.integer({ min: 0, max: 32 }).map((sequence) => `1-${sequence}`);
const longTrimming = row(
  fc.oneof(
    row('maxlen', maybe('~'), fc.integer({ min: 5, max: 30 }).map(String)),
    row('minid', maybe('~'), usedId),
  ),
  options(row('limit', count)),
);

/** The commands that must precede {@link longStreams}: a stream of several nodes, and two groups. */
export const BEFORE_LONG_STREAMS: readonly RandomCommand[] = [
  ['config', 'set', 'stream-node-max-entries', '4', 'stream-node-max-bytes', '200'],
  ...Array.from({ length: 24 }, () => ['xadd', 'k1', '1-*', 'f1', 'v']),
  ...['g1', 'g2'].flatMap((name) => [
    ['xgroup', 'create', 'k1', name, '0'],
    ['xreadgroup', 'group', name, 'alice', 'count', '4', 'streams', 'k1', '>'],
    ['xreadgroup', 'group', name, 'bob', 'count', '4', 'noack', 'streams', 'k1', '>'],
    ['xgroup', 'createconsumer', 'k1', name, 'bob'],
  ]),
];

/** Commands that mostly succeed, so that nodes, pending entries and the modes of deletion meet each other. */
export const longStreams: Arbitrary<RandomCommand> = fc.oneof(
  command('xadd', longStream, maybe(longTrimming), '1-*', several(row(field, value), 2)),
  command('xtrim', longStream, longTrimming),
  command('xdel', longStream, usedId),
  command('xrange', longStream, usedId, '+', maybe('count', count)),
  command('xrevrange', longStream, usedId, '-', maybe('count', count)),
  command(
    'xreadgroup',
    'group',
    group,
    consumer,
    'count',
    count,
    'streams',
    longStream,
    fc.constantFrom('>', '>', '0'),
  ),
  command('xack', longStream, group, several(usedId)),
  command('xpending', longStream, group, '-', '+', '100', maybe(consumer)),
  // Here the entries that ACKED trims behind a kept one count for `max-deleted-entry-id`.
  only(['redis', 'valkey9'], command('xinfo', 'stream', longStream)),
  command('xread', 'streams', longStream, '+'),
  {
    weight: 6,
    arbitrary: only(
      ['redis8'],
      command('xadd', longStream, mode, longTrimming, '1-*', 'f1', value),
      command('xtrim', longStream, longTrimming, mode),
      command('xdelex', longStream, maybe(mode), idsOf(usedId)),
      command('xackdel', longStream, group, maybe(mode), idsOf(usedId)),
      command(
        'xnack',
        longStream,
        group,
        fc.constantFrom('silent', 'fail'),
        idsOf(usedId),
        options('force', row('retrycount', fc.constantFrom('0', '7', '-1'))),
      ),
      command(
        'xreadgroup',
        'group',
        group,
        consumer,
        'claim',
        fc.constantFrom('0', '100000'),
        'count',
        count,
        'streams',
        longStream,
        '>',
      ),
    ),
  },
);
