/** Random commands on hashes. */
import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import {
  randomCount,
  key,
  number,
  float,
  value,
  field,
  pattern,
  command,
  row,
  maybe,
  several,
  options,
  type RandomCommand,
  ttl,
} from './arguments.js';
import { only } from './sequences.js';

const fieldsWith = (part: Arbitrary<string | string[]>): Arbitrary<string[]> =>
  row(
    'fields',
    fc.array(part, { minLength: 1, maxLength: 3 }).map((drawn) => [String(drawn.length), ...drawn.flat()]),
  );
const fields = fieldsWith(field);
const pairs = fieldsWith(row(field, value));
/** Conditions go with these alone, because they compare times and the clocks of the servers differ. */
const unixSeconds = fc.constantFrom('33177117420', '33177117421', '33177117422', '1');
const unixMs = unixSeconds.map((seconds) => `${seconds}000`);
const condition = maybe(fc.constantFrom('nx', 'XX', 'gt', 'LT'));
const expiry = fc.oneof(
  row('ex', '100000'),
  row('px', '100000000'),
  row('exat', unixSeconds),
  row('pxat', unixMs),
);
const stray = fc.oneof(
  field,
  ttl,
  fc.constantFrom('fields', '1', '2', 'ex', 'persist', 'keepttl', 'fnx', 'fxx'),
);

const expiringFields = only(
  ['redis8', 'valkey9'],
  command('hexpire', key, '100000', maybe('nx'), fields),
  command('hpexpire', key, fc.constantFrom('100000000', '0'), fields),
  command('hexpireat', key, unixSeconds, condition, fields),
  command('hpexpireat', key, unixMs, condition, fields),
  command(
    fc.constantFrom('httl', 'hpttl', 'hexpiretime', 'hpexpiretime', 'hpersist', 'hgetdel'),
    key,
    fields,
  ),
  command('hgetex', key, maybe(fc.oneof(expiry, row('persist'))), fields),
  command(
    'hsetex',
    key,
    maybe(fc.constantFrom('fnx', 'FXX')),
    maybe(fc.oneof(expiry, row('keepttl'))),
    pairs,
  ),
);

/** Errors are those of Redis. */
const unusualArguments = only(
  ['redis8'],
  command('hexpire', key, ttl, fields, maybe(fc.oneof(stray, row('nx')))),
  command(fc.constantFrom('httl', 'hpersist', 'hgetdel'), key, maybe('fields'), several(stray)),
  command('hgetex', key, maybe(stray), fields, maybe(fc.oneof(stray, row('ex', ttl)))),
  command('hsetex', key, maybe(stray), pairs, maybe(fc.oneof(stray, row('ex', ttl)))),
);

export const hashes: Arbitrary<RandomCommand> = fc.oneof(
  { weight: 10, arbitrary: expiringFields },
  { weight: 2, arbitrary: unusualArguments },
  only(
    ['valkey9'],
    command('hsetex', key, fc.constantFrom('nx', 'XX'), pairs),
    command('hexpireat', key, unixSeconds, 'xx', fc.constantFrom('gt', 'lt'), fields),
  ),
  command('hset', key, several(row(field, value)), maybe(field)),
  command('hmset', key, several(row(field, value))),
  command('hsetnx', key, field, value),
  command('hget', key, field),
  command('hmget', key, several(field)),
  command('hgetall', key),
  command('hkeys', key),
  command('hvals', key),
  command('hlen', key),
  command('hexists', key, field),
  command('hstrlen', key, field),
  command('hdel', key, several(field)),
  command('hincrby', key, field, number),
  command('hincrbyfloat', key, field, float),
  command('hrandfield', key, maybe(randomCount, maybe('withvalues'))),
  command('hscan', key, '0', options(row('match', pattern), row('count', fc.constant('1000')))),
  command('object', 'encoding', key),
);
