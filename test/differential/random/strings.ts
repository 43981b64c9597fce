/** Random commands on strings. */
import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import {
  key,
  number,
  index,
  count,
  float,
  offset,
  value,
  ttl,
  unixTime,
  command,
  row,
  maybe,
  several,
  options,
  type RandomCommand,
} from './arguments.js';
import { only } from './sequences.js';

const expiry = fc.oneof(
  row('ex', ttl),
  row('px', ttl),
  row('exat', unixTime),
  row('pxat', unixTime),
  row('keepttl'),
);

// The digests of the empty string and of `1`.
const digest = fc.constantFrom('2d06800538d394c2', '65CD25028F98F158');
const comparison = fc.oneof(
  row('ifeq', value),
  row('ifne', value),
  row('ifdeq', digest),
  row('ifdne', digest),
);

export const strings: Arbitrary<RandomCommand> = fc.oneof(
  command('set', key, value),
  command('set', key, value, options('nx', 'xx', 'get', expiry)),
  only(
    ['redis8', 'valkey9'],
    command('set', key, value, 'ifeq', value, options('get', expiry)),
    command('msetex', '2', key, value, key, value, maybe(fc.constantFrom('nx', 'xx')), maybe(expiry)),
  ),
  only(['valkey9'], command('delifeq', key, value)),
  only(
    ['redis8'],
    command('set', key, value, comparison, options('get', 'xx', expiry)),
    command('msetex', count, several(row(key, value)), options('nx', 'xx', expiry)),
    command('delex', key, maybe(comparison)),
    command('digest', key),
    command(
      'increx',
      key,
      options(
        row('byint', number),
        row('lbound', number),
        row('ubound', number),
        'saturate',
        'enx',
        'persist',
        expiry,
      ),
    ),
    command(
      'increx',
      key,
      'byfloat',
      float,
      options(row('lbound', float), row('ubound', float), 'saturate', expiry),
    ),
  ),
  command('get', key),
  command('getset', key, value),
  command('getdel', key),
  command('getex', key, options(expiry, 'persist')),
  command('setnx', key, value),
  command('setex', key, ttl, value),
  command('psetex', key, ttl, value),
  command('mset', several(row(key, value)), maybe(key)),
  command('msetnx', several(row(key, value))),
  command('mget', several(key)),
  command('strlen', key),
  command('append', key, value),
  command('setrange', key, offset, value),
  command('getrange', key, index, index),
  command('substr', key, number, number),
  command('incr', key),
  command('decr', key),
  command('incrby', key, number),
  command('decrby', key, number),
  command('incrbyfloat', key, float),
  command('lcs', key, key, options('len', 'idx', 'withmatchlen', row('minmatchlen', index))),
  command('object', 'encoding', key),
  command('setbit', key, count, fc.constantFrom('0', '1', '2')),
  command('getbit', key, count),
);
