/**
 * For some commands, the replies of this server and of an oracle are converted into values that must be equal, for the
 * reasons given here. All other replies must be equal to the byte, unless ../differences.ts lists them.
 */
import type { Oracle } from '../../support/oracles.js';
import { DoubleReply, ErrorReply, type TestReply } from '../../support/resp.js';
import type { RandomCommand } from './arguments.js';

/** Converts a reply into the value that is compared. */
type Rule = (reply: TestReply) => unknown;

const exactly: Rule = (reply) => reply;

/**
 * The order of members differs between a hash table and the listpack of 7.2, and between this hash table and
 * that of Redis.
 */
const unordered: Rule = (reply) => {
  if (Array.isArray(reply)) return sorted(reply);
  if (typeof reply === 'object' && reply !== null && 'set' in reply) return { set: sorted(reply.set) };
  if (typeof reply === 'object' && reply !== null && 'map' in reply) return { map: sorted(reply.map) };
  return reply;
};

/** Pairs of fields and values in any order; a flat array in RESP2. */
const unorderedPairs: Rule = (reply) => {
  if (!Array.isArray(reply)) return unordered(reply);
  const pairs: TestReply[][] = [];
  for (let i = 0; i < reply.length; i += 2) pairs.push(reply.slice(i, i + 2));
  return sorted(pairs);
};

function sorted(items: readonly unknown[]): string[] {
  return items.map((item) => JSON.stringify(item)).sort();
}

/** The reply of a scan: the cursor, then elements that `rule` compares. */
function scanned(rule: Rule): Rule {
  return (reply) => (Array.isArray(reply) ? [reply[0], rule(reply[1])] : reply);
}

/**
 * 7.2 writes a double with the fewest digits, 7.0 with 17 digits. In 7.0 a result that is not stored can be
 * -0.
 */
const withDoubles: Rule = (reply) => {
  if (reply instanceof ErrorReply) return reply;
  if (reply instanceof DoubleReply) return { double: Number(reply.text.replace('inf', 'Infinity')) + 0 };
  if (Array.isArray(reply)) return reply.map(withDoubles);
  return typeof reply === 'string' && reply !== '' && !Number.isNaN(Number(reply))
    ? Number(reply) + 0
    : reply;
};

/** In RESP3 Redis writes the digits of a long double, and this server those of the nearest double. */
const nearestDoubles: Rule = (reply) =>
  Array.isArray(reply)
    ? reply.map((item) => (item instanceof DoubleReply ? withDoubles(item) : item))
    : reply;

/** Random elements: only their number and type are compared. */
const byShape: Rule = (reply) => {
  if (Array.isArray(reply)) return reply.map(byShape);
  return reply === null || reply instanceof ErrorReply ? reply : typeof reply;
};

/** The clocks of the servers differ slightly, so positive times count as equal. */
const aboutTheSame: Rule = (reply) =>
  (typeof reply === 'number' || typeof reply === 'bigint') && reply > 0 ? reply > 0 : reply;

const eachAboutTheSame: Rule = (reply) => (Array.isArray(reply) ? reply.map(aboutTheSame) : reply);

/** Idle times of pending entries start at different moments, so they are omitted. */
const withoutIdleTimes: Rule = (reply) =>
  Array.isArray(reply)
    ? reply.map((entry) =>
        Array.isArray(entry) && entry.length === 4 ? [entry[0], entry[1], entry[3]] : entry,
      )
    : reply;

/** XREADGROUP with CLAIM has the idle time as the third element of each entry. */
const withoutClaimedIdleTimes: Rule = (reply) => {
  if (!Array.isArray(reply)) return reply;
  return typeof reply[2] === 'number' ? [reply[0], reply[1], reply[3]] : reply.map(withoutClaimedIdleTimes);
};

/**
 * Fields that differ: this server has no radix tree, and 7.2 also creates a consumer when it finds no entries
 * to read. Redis 8 has the fields about producers for every stream, this server only for those that use them.
 */
const FIELDS_OF_THEIR_OWN = [
  'radix-tree-keys',
  'radix-tree-nodes',
  'consumers',
  ...['idmp-duration', 'idmp-maxsize', 'pids-tracked', 'iids-tracked', 'iids-added', 'iids-duplicates'],
];

/** Redis 7.0 miscounts the entries of a group after trimming and deleting. Valkey shows a lag for an empty stream. */
const MISCOUNTED: Readonly<Record<Oracle, readonly string[]>> = {
  redis: ['entries-read', 'lag'],
  redis8: [],
  valkey9: ['lag'],
};

function streamInfoWithout(fields: readonly unknown[]): Rule {
  const rule: Rule = (reply) => {
    if (typeof reply === 'object' && reply !== null && !Array.isArray(reply) && 'map' in reply) {
      return { map: reply.map.filter(([field]) => !fields.includes(field)) };
    }
    if (!Array.isArray(reply)) return reply;
    if (typeof reply[0] !== 'string') return reply.map(rule);
    return reply.filter((_, index) => !fields.includes(reply[index - (index % 2)]));
  };
  return rule;
}

/**
 * 7.2 stores small lists and sets as listpacks, 7.0 does not. In Redis, SORT can also change the encoding of
 * a sorted set.
 */
const COLLECTION_ENCODINGS: ReadonlySet<unknown> = new Set([
  'listpack',
  'listpackex',
  'quicklist',
  'hashtable',
  'intset',
  'skiplist',
]);

const encoding: Rule = (reply) => (COLLECTION_ENCODINGS.has(reply) ? 'some' : reply);

const RULES: Readonly<Record<string, Rule>> = {
  keys: unordered,
  scan: scanned(unordered),
  smembers: unordered,
  sinter: unordered,
  sunion: unordered,
  sdiff: unordered,
  sscan: scanned(unordered),
  hkeys: unordered,
  hvals: unordered,
  hgetall: unorderedPairs,
  hscan: scanned(unorderedPairs),
  zscan: scanned((reply) => unorderedPairs(withDoubles(reply) as TestReply)),
  srandmember: byShape,
  hrandfield: byShape,
  zrandmember: byShape,
  ttl: aboutTheSame,
  pttl: aboutTheSame,
  expiretime: aboutTheSame,
  pexpiretime: aboutTheSame,
  httl: eachAboutTheSame,
  hpttl: eachAboutTheSame,
  hexpiretime: eachAboutTheSame,
  hpexpiretime: eachAboutTheSame,
  xpending: withoutIdleTimes,
  xreadgroup: withoutClaimedIdleTimes,
  object: encoding,
  increx: nearestDoubles,
};

export function ruleFor(command: RandomCommand, oracle: Oracle): Rule {
  const name = command[0].toLowerCase();
  if (name === 'xinfo') return streamInfoWithout([...FIELDS_OF_THEIR_OWN, ...MISCOUNTED[oracle]]);
  // The reply says whether the consumer is new, which differs in 7.0; see FIELDS_OF_THEIR_OWN.
  if (name === 'xgroup' && command[1].toLowerCase() === 'createconsumer') return byShape;
  // With BY nosort, the order is that of the set.
  if (name.startsWith('sort') && command.includes('nosort')) return unordered;
  return RULES[name] ?? (/^b?z|^geo/.test(name) ? withDoubles : exactly);
}
