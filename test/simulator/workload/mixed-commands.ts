/**
 * Commands of every type on keys that are changed again and again. They find faults of replicas, logs, snapshots and
 * slot moves that numbered writes of fresh keys cannot show. No single command has an expected result, but servers at
 * the same offset of a history must have the same dataset.
 *
 * The commands never block, and their replies do not matter.
 */
import type { Randomness } from '../../../src/base/platform/platform.js';
import { between, oneOf } from '../plan/draw.js';

/** The prefix of shared keys, which tells them from numbered writes. */
export const SHARED_KEY_PREFIX = 'o:';

const KEYS_OF_A_TYPE = 3;
/** Enough elements that a snapshot writes the value in pieces. */
const MANY = 400;
const MAX_LENGTH = 3000;
const LIFETIMES_MS = [1, 50, 500, 3000];

type Command = readonly string[];

/** Draws the name of a key for a type. */
type KeyOf = (type: string) => string;

type Draw = (random: Randomness, key: KeyOf) => readonly Command[];

/** Draws a single command. */
const one =
  (draw: (random: Randomness, key: KeyOf) => Command): Draw =>
  (random, key) => [draw(random, key)];

const STRINGS: readonly Draw[] = [
  one((random, key) => ['SET', key('string'), text(random)]),
  one((random, key) => ['SET', key('string'), text(random), 'PX', lifetime(random)]),
  one((random, key) => ['SET', key('string'), text(random), 'KEEPTTL']),
  one((random, key) => ['APPEND', key('string'), text(random)]),
  one((random, key) => ['SETRANGE', key('string'), number(random, 200), text(random)]),
  one((random, key) => ['SETBIT', key('string'), number(random, 2000), number(random, 1)]),
  one((_random, key) => ['GETDEL', key('string')]),
  one((random, key) => ['GETEX', key('string'), 'PX', lifetime(random)]),
  one((_random, key) => ['INCR', key('counter')]),
  one((_random, key) => ['INCRBYFLOAT', key('float'), '0.1']),
  one((random, key) => ['MSET', key('string'), text(random), key('string'), text(random)]),
];

const LISTS: readonly Draw[] = [
  one((random, key) => ['RPUSH', key('list'), text(random), text(random)]),
  one((random, key) => ['LPUSH', key('list'), text(random)]),
  one((random, key) => ['RPOP', key('list'), number(random, 3)]),
  one((_random, key) => ['LMOVE', key('list'), key('list'), 'LEFT', 'RIGHT']),
  one((random, key) => ['LSET', key('list'), '0', text(random)]),
  (random, key) => {
    const list = key('list');
    const elements = Array.from({ length: MANY }, () => text(random));
    return [
      ['RPUSH', list, ...elements],
      ['LTRIM', list, String(-MAX_LENGTH), '-1'],
    ];
  },
];

const SETS: readonly Draw[] = [
  one((random, key) => ['SADD', key('set'), number(random, 50), number(random, 50)]),
  one((random, key) => ['SADD', key('set'), text(random)]),
  one((random, key) => [
    'SADD',
    key('set'),
    ...Array.from({ length: MANY }, () => number(random, MAX_LENGTH)),
  ]),
  one((random, key) => ['SPOP', key('set'), number(random, 3)]),
  one((random, key) => ['SMOVE', key('set'), key('set'), number(random, 50)]),
  one((_random, key) => ['SUNIONSTORE', key('set'), key('set'), key('set')]),
];

const HASHES: readonly Draw[] = [
  (random, key) => setField(key('hash'), between(random, 0, 40), text(random)),
  one((random, key) => ['HINCRBY', key('hash'), 'count', number(random, 9)]),
  one((random, key) => ['HDEL', key('hash'), number(random, 40)]),
  one((random, key) => [
    'HSET',
    key('hash'),
    ...Array.from({ length: MANY }, () => [number(random, MAX_LENGTH), text(random)]).flat(),
  ]),
];

/** The field's number decides about its expiry, and about that of the counter. */
function setField(hash: string, field: number, value: string): readonly Command[] {
  const lifetimeMs = String(LIFETIMES_MS[(field >> 3) % LIFETIMES_MS.length]);
  const set = ['HSET', hash, String(field), value];
  switch (field % 8) {
    case 1:
      return [['HSETEX', hash, 'PX', lifetimeMs, 'FIELDS', '1', String(field), value]];
    case 2:
      return [set, ['HPEXPIRE', hash, lifetimeMs, 'LT', 'FIELDS', '2', String(field), 'count']];
    case 3:
      return [set, ['HGETEX', hash, 'PERSIST', 'FIELDS', '2', String(field - 1), 'count']];
    default:
      return [set];
  }
}

const SORTED_SETS: readonly Draw[] = [
  one((random, key) => ['ZADD', key('zset'), number(random, 100), number(random, 60)]),
  one((random, key) => ['ZINCRBY', key('zset'), '0.7', number(random, 60)]),
  one((_random, key) => ['ZPOPMIN', key('zset')]),
  one((_random, key) => ['ZRANGESTORE', key('zset'), key('zset'), '0', '20']),
  one((random, key) => [
    'ZADD',
    key('zset'),
    ...Array.from({ length: MANY }, () => [number(random, 100), number(random, MAX_LENGTH)]).flat(),
  ]),
];

const STREAMS: readonly Draw[] = [
  one((random, key) => ['XADD', key('stream'), 'MAXLEN', '~', '200', '*', 'field', text(random)]),
  one((_random, key) => ['XGROUP', 'CREATE', key('stream'), 'group', '0', 'MKSTREAM']),
  one((_random, key) => ['XREADGROUP', 'GROUP', 'group', 'one', 'COUNT', '2', 'STREAMS', key('stream'), '>']),
  one((_random, key) => ['XAUTOCLAIM', key('stream'), 'group', 'two', '0', '0', 'COUNT', '2']),
  one((_random, key) => ['XTRIM', key('stream'), 'MAXLEN', '50']),
];

const TYPES: readonly string[] = ['string', 'counter', 'list', 'set', 'hash', 'zset', 'stream'];

const KEYS: readonly Draw[] = [
  one((random, key) => ['DEL', key(oneOf(random, TYPES))]),
  one((random, key) => ['UNLINK', key(oneOf(random, TYPES)), key(oneOf(random, TYPES))]),
  one((random, key) => ['PEXPIRE', key(oneOf(random, TYPES)), lifetime(random)]),
  one((random, key) => ['EXPIREAT', key(oneOf(random, TYPES)), '1']),
  one((random, key) => ['PERSIST', key(oneOf(random, TYPES))]),
  (random, key) => {
    const type = oneOf(random, TYPES);
    return [['RENAME', key(type), key(type)]];
  },
  (random, key) => {
    const type = oneOf(random, TYPES);
    return [['COPY', key(type), key(type), 'REPLACE']];
  },
];

const GROUPS: readonly (readonly Draw[])[] = [STRINGS, LISTS, SETS, HASHES, SORTED_SETS, STREAMS, KEYS];

const TRANSACTION_SHARE = 0.15;
const OTHER_DATABASE_SHARE = 0.1;

/**
 * The commands that a client sends with a write.
 * @param tag the hash tag of the keys in a cluster, where only database 0 exists; empty elsewhere
 */
export function drawMixedCommands(random: Randomness, tag: string): readonly Command[] {
  const key: KeyOf = (type) => `${SHARED_KEY_PREFIX}${type}:${random.integer(KEYS_OF_A_TYPE)}${tag}`;
  const draw = (): readonly Command[] => oneOf(random, oneOf(random, GROUPS))(random, key);
  if (random.fraction() < TRANSACTION_SHARE) return [['MULTI'], ...draw(), ...draw(), ...draw(), ['EXEC']];
  const commands = draw();
  if (tag !== '' || random.fraction() >= OTHER_DATABASE_SHARE) return commands;
  return [['SELECT', '1'], ...commands, ['SELECT', '0']];
}

function text(random: Randomness): string {
  return 'x'.repeat(between(random, 1, 12)) + String(random.integer(1000));
}

function number(random: Randomness, max: number): string {
  return String(between(random, 0, max));
}

function lifetime(random: Randomness): string {
  return String(oneOf(random, LIFETIMES_MS));
}
