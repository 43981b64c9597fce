/**
 * The deliberate differences between this server and the oracles, each with its reason. A test names what it compares:
 * a request such as `client kill id x`, or a part of a reply such as `INFO Server run_id`. Whatever is not listed here
 * must be equal.
 *
 * This server follows Redis 7.2, and has the commands, options and corrections that Redis 8.8 and Valkey 9.1 have added.
 * Where those two differ, it follows Redis.
 */
import { expect } from 'vitest';
import { ALL_CURRENT_ORACLES, ALL_ORACLES, type Oracle } from '../support/oracles.js';

interface Difference {
  readonly oracles: readonly Oracle[];
  readonly reason: string;
  /** A text must equal the subject, in any case. */
  readonly subjects: readonly (string | RegExp)[];
  /** The difference holds only if the oracle's reply, as JSON, matches this. */
  readonly theirs?: RegExp;
  /** The servers would have different data or state afterwards, so random sequences leave the request out. */
  readonly changesState?: true;
  /** The parts of both replies, as JSON, that may differ. The rest is still compared. */
  readonly onlyIn?: RegExp;
}

const DATA_COMMANDS: readonly Difference[] = [
  {
    oracles: ['redis8'],
    reason: 'This server adds the sentence of Redis 7.4 to its error for a wrong number of fields.',
    subjects: [/^hexpire /i],
    theirs: /ERR (unknown argument: |wrong number of arguments")/,
  },
  {
    oracles: ['redis'],
    reason: 'It looks for the key before it checks the arguments, later releases afterwards.',
    subjects: [/^bit(count|pos) /i],
    theirs: /^(0|-1)$|WRONGTYPE/,
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'Their SORT refuses an empty string as a number. Redis 7.0 reads it as 0.',
    subjects: [/^sort(_ro)? /i],
    theirs: /scores can't be converted into double/,
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'For the same reason their numeric SORT may store nothing.',
    subjects: [/^sort (?!.* alpha\b).* store /i],
    theirs: /scores can't be converted into double/,
    changesState: true,
  },
  {
    oracles: ['valkey9'],
    reason: 'Its BITCOUNT takes a start without an end.',
    subjects: [/^bitcount \S* \S*$/i],
  },
  {
    oracles: ['valkey9'],
    reason: 'Its BITCOUNT checks the unit before the end.',
    subjects: [/^bitcount /i],
    theirs: /ERR syntax error/,
  },
  {
    oracles: ['redis'],
    reason: 'Its LREM accepts the lowest integer, which later releases refuse.',
    subjects: [/^lrem \S* -9223372036854775808 /i],
    changesState: true,
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason:
      'Their SET with a past time deletes the key at once. In Redis 7.2 it counts until it is found expired.',
    subjects: ['dbsize'],
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason:
      'Their LSET cuts an index to 32 bits, and so changes an element for an index that is out of range.',
    subjects: [/^lset \S* -?\d{10}/i],
    changesState: true,
  },
  {
    oracles: ['redis', 'valkey9'],
    reason: 'Redis 7.0 lacks the id `+` of XREAD. Valkey finds no entry for it when none has the last id.',
    subjects: [/^xread .*\+/i],
  },
  {
    oracles: ['redis'],
    reason: 'It lacks the id `+`, so it has no error of its own for that id in XREADGROUP.',
    subjects: [/^xreadgroup .*\+/i],
    theirs: /Invalid stream ID/,
  },
  {
    oracles: ['valkey9'],
    reason:
      'It keeps an ENTRIESREAD that is too high, and shows a negative lag. Redis 8.8 lowers the number.',
    subjects: [/^xgroup .* entriesread [1-9]/i],
    changesState: true,
  },
  {
    oracles: ['valkey9'],
    reason: 'It refuses NX and XX after IFEQ, which Redis accepts.',
    subjects: [/^set .* ifeq .* [nx]x\b/i],
    changesState: true,
  },
  {
    oracles: ['valkey9'],
    reason: 'It has another text than Redis for a missing member.',
    subjects: [/^geo(radiusbymember|search)/i],
    theirs: /ERR member .* does not exist/,
  },
  {
    oracles: ['valkey9'],
    reason: 'It checks the time before it looks for the key, Redis afterwards.',
    subjects: [/^getex /i],
    theirs: /ERR (invalid expire time|value is not an integer)/,
  },
  {
    oracles: ['valkey9'],
    reason: 'It refuses an unknown type, for which Redis returns no keys.',
    subjects: [/^scan .*type x/i],
    changesState: true,
  },
  {
    oracles: ['valkey9'],
    reason: 'It refuses hexadecimal scores, which Redis accepts.',
    subjects: [/^b?z.*0x10/i],
    changesState: true,
  },
  {
    oracles: ['valkey9'],
    reason: 'It embeds longer strings than Redis does.',
    subjects: [/^object encoding /i],
    theirs: /embstr/,
  },
  {
    oracles: ['valkey9'],
    reason: 'It aborts a transaction that contains MULTI or WATCH. Redis refuses only that command.',
    subjects: [/^(multi|watch).* \(in a transaction\)$/i],
    changesState: true,
  },
];

/** The subjects that begin alike: `named('INFO', 'a b')` gives `INFO a` and `INFO b`. */
function named(start: string, names: string, end = ''): string[] {
  return names
    .trim()
    .split(/\s+/)
    .map((name) => `${start} ${name} ${end}`.trimEnd());
}

const INFO_FIELDS: readonly Difference[] = [
  {
    oracles: ['redis', 'redis8'],
    reason: 'It is a field of Valkey.',
    subjects: ['INFO acl_access_denied_db'],
  },
  {
    oracles: ['redis', 'valkey9'],
    reason: 'It is the name in Redis 7.4 and later.',
    subjects: ['INFO expired_subkeys'],
  },
  {
    oracles: ['redis'],
    reason: 'Redis 8.8 and Valkey 9.1 have them.',
    subjects: [
      /^INFO client_(query|output)_buffer_limit_disconnections$/,
      ...named('INFO', 'pubsub_clients watching_clients total_watched_keys evicted_scripts'),
    ],
  },
  { oracles: ALL_ORACLES, reason: 'Only this server has it.', subjects: ['INFO vedette_version'] },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'They have added sections and fields, mostly about their threads, buffers and modules.',
    subjects: [/^INFO has no /],
  },
  {
    oracles: ['valkey9'],
    reason: 'It has renamed the one and removed the other.',
    subjects: named('INFO', 'redis_mode atomicvar_api'),
  },
  {
    oracles: ['redis'],
    reason: 'Redis 7.2 has added them.',
    subjects: [
      /^INFO (instantaneous_)?eventloop_/,
      /^INFO acl_access_denied_/,
      ...named('INFO', 'listener0 total_blocking_keys total_blocking_keys_on_nokey'),
    ],
  },
];

const DECLARATIONS: readonly Difference[] = [
  {
    oracles: ['valkey9'],
    reason: 'It had the command before Redis.',
    subjects: ['COMMAND DOCS cluster|slot-stats'],
  },
  {
    oracles: ['valkey9'],
    reason: 'It has got the command in another release.',
    subjects: ['COMMAND DOCS msetex'],
  },
  {
    oracles: ['valkey9'],
    reason:
      'It has got the expiry of fields in another release than Redis, and declares the commands in its own way.',
    subjects: [/^COMMAND (DOCS )?h(p?expire(at|time)?|p?ttl|persist|getex|setex|getdel)( |$)/],
  },
  {
    oracles: ALL_ORACLES,
    reason:
      'MIGRATE waits for its target while other clients are served, which a transaction or a script cannot do.',
    subjects: ['COMMAND migrate flags'],
  },
  {
    oracles: ALL_ORACLES,
    reason:
      'This server executes commands while it loads even a small dataset, and then describes the cluster.',
    subjects: [
      /^COMMAND cluster\|(info|nodes|replicas|slaves|links|myid|myshardid|count-failure-reports|slots|shards|keyslot) flags$/,
    ],
  },
  {
    oracles: ['redis'],
    reason: 'Redis 7.2 has changed tips, arities, and the flag of blocking commands in scripts.',
    subjects: [
      ...named(
        'COMMAND',
        `acl|deluser acl|save acl|setuser client|setname config|resetstat config|rewrite latency|reset
        randomkey scan msetnx`,
        'tips',
      ),
      ...named('COMMAND', 'command|getkeys command|getkeysandflags zrank zrevrank', 'arity'),
      ...named('COMMAND', 'blpop brpop blmove brpoplpush bzpopmin bzpopmax wait', 'flags'),
    ],
  },
  {
    oracles: ['redis'],
    reason: 'Later releases document added or simplified arguments, or a deprecation.',
    subjects: named(
      'COMMAND DOCS',
      `bitop client|kill client|list client|pause command|getkeys command|getkeysandflags config|get
      geohash geopos georadius georadiusbymember migrate module|loadex pfmerge psetex psubscribe quit setex setnx
      xinfo|stream zrank zrevrank`,
    ),
  },
  {
    oracles: ALL_ORACLES,
    reason: 'This server documents the options of both Redis 8.8 and Valkey 9.1.',
    subjects: named(
      'COMMAND DOCS',
      `bgsave bitcount bitop client|kill client|list cluster|replicate cluster|setslot geosearch
      geosearchstore hscan hsetex set shutdown xadd xreadgroup xtrim zinter zinterstore zscan zunion zunionstore`,
    ),
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'They have added entries to the history, or corrected the arguments.',
    subjects: named(
      'COMMAND DOCS',
      'acl|log georadius_ro georadiusbymember georadiusbymember_ro xinfo|consumers xinfo|stream',
    ),
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason:
      'They declare WAIT and WAITAOF as blocking, and that SINTERSTORE overwrites its key. Redis 7.2 does not.',
    subjects: [/^COMMAND wait(aof)? (flags|categories)$/, 'COMMAND sinterstore key specifications'],
  },
  {
    oracles: ['redis8'],
    reason: 'It refuses subscriptions above maxmemory. Redis 7.2 and Valkey accept them.',
    subjects: [/^COMMAND [ps]?subscribe flags$/],
  },
  {
    oracles: ['valkey9'],
    reason:
      'It has other flags than Redis: for a busy script, for loading, for transactions and for its command log.',
    subjects: [/^COMMAND (multi|exec|watch|select|client\|.*|memory\|.*|script\|(exists|flush)) flags$/],
  },
  {
    oracles: ['valkey9'],
    reason: 'It takes the name of an engine, and checks the ranges of slots later.',
    subjects: [/^COMMAND (DOCS )?(script\|debug|cluster\|migrateslots)( arity)?$/],
  },
  {
    oracles: ['valkey9'],
    reason: 'Only it has REPLICATE NO ONE.',
    subjects: ['COMMAND cluster|replicate arity'],
  },
  {
    oracles: ['valkey9'],
    reason: 'It has withdrawn the deprecations of Redis, and documents further fields of replies.',
    subjects: named(
      'COMMAND DOCS',
      `acl|getuser acl|setuser brpoplpush cluster|count-failure-reports cluster|shards cluster|slots
      georadius getset hello hmset psetex quit rpoplpush setex setnx substr zrangebylex zrangebyscore zrevrange
      zrevrangebylex zrevrangebyscore`,
    ),
  },
];

const OTHER_COMMANDS: readonly Difference[] = [
  {
    oracles: ['redis'],
    reason: 'It digests a score with 17 digits, later releases with the fewest.',
    subjects: ['debug digest'],
  },
  {
    oracles: ['redis'],
    reason: 'It passes a Lua number with 17 digits, later releases with the fewest.',
    subjects: [/^the Lua number /],
  },
  {
    oracles: ['valkey9'],
    reason: 'It shows `alldbs` in every selector. This server leaves it out, because Redis refuses it.',
    subjects: ['acl list'],
    onlyIn: /"alldbs",/g,
  },
  {
    oracles: ['valkey9'],
    reason: 'It checks these arguments in another way than Redis.',
    subjects: ['client pause 10 write foo', 'client list id foo', 'client kill id x'],
  },
  {
    oracles: ['valkey9'],
    reason: 'Its errors do not name Redis, nor the SHA-1 of a script.',
    subjects: ['acl load', 'acl save', /^EVAL /],
    onlyIn: /Redis |redis lib |(Lua redis lib c|C)(?=ommand arguments)|[0-9a-f]{40}, /g,
  },
  { oracles: ['valkey9'], reason: 'It can have further engines.', subjects: [/^EVAL #!python/] },
];

const CLUSTER: readonly Difference[] = [
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'This server has its own protocol to move whole slots.',
    subjects: named('no command', 'cluster|migration'),
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason:
      'Each of the two has its own CLUSTER SYNCSLOTS. This server takes both, and only from its master.',
    subjects: [/^COMMAND (DOCS )?cluster\|syncslots/],
  },
  {
    oracles: ['redis', 'redis8'],
    reason: 'This server also takes the TIMEOUT of Valkey.',
    subjects: ['COMMAND DOCS cluster|setslot'],
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'They have added counters, most of them for their own ways to move slots and to send messages.',
    subjects: [/^CLUSTER INFO cluster_(slot_migration_|(voting_)?nodes_p?fail|stats_.*bytes_)/],
  },
  {
    oracles: ['redis'],
    reason: 'Later releases accept a pattern with the hash tag of the key, and their errors say so.',
    subjects: [/^in a cluster: SORT .* (BY|GET) /],
    onlyIn: / when keys formed by the pattern may be in different slots/g,
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'The order of keys is that of a hash table.',
    subjects: ['in a cluster: CLUSTER GETKEYSINSLOT 12182 10'],
    onlyIn: /(?<=\{foo\})[12]/g,
  },
  {
    oracles: ['redis8'],
    reason: 'It does not redirect SUNSUBSCRIBE. Redis 7.2 and Valkey do.',
    subjects: ['in a cluster: SUNSUBSCRIBE foo'],
  },
  {
    oracles: ['valkey9'],
    reason: 'It has other texts than Redis for these errors.',
    subjects: [/^in a cluster: (CLUSTER MEET 127.0.0.1 (0|60000)|CLUSTER FAILOVER a b|SELECT 1|MOVE .*)$/],
  },
  {
    oracles: ['valkey9'],
    reason: 'It adds the id of each shard.',
    subjects: ['in a cluster: CLUSTER SHARDS'],
  },
  {
    oracles: ['valkey9'],
    reason: 'It accepts them for clients that can follow a redirection to the master.',
    subjects: named('outside a cluster:', 'READONLY READWRITE'),
  },
];

const SENTINEL: readonly Difference[] = [
  {
    oracles: ALL_ORACLES,
    reason: 'They are extensions of Vedette.',
    subjects: named(
      "a sentinel's command",
      'sentinel|challenge sentinel|ckfailover sentinel|forget sentinel|history sentinel|ranking sentinel|standing sentinel|stand-down',
    ),
  },
  {
    oracles: ALL_ORACLES,
    reason: "Vedette's sentinels do not have them, because a sentinel has no keys.",
    subjects: named("a sentinel's command", 'client|caching client|tracking client|no-touch'),
  },
  {
    oracles: ALL_ORACLES,
    reason: 'Redis 8.12 has added it.',
    subjects: ['SENTINEL CONFIG tls-verify-hostnames'],
  },
  {
    oracles: ['redis'],
    reason: 'Redis 7.2 has added it.',
    subjects: ["a sentinel's command client|setinfo", 'SENTINEL CONFIG loglevel'],
  },
  {
    oracles: ['redis8'],
    reason: 'It ends the error earlier if the command has no arguments.',
    subjects: named('to a sentinel:', 'SAVE MULTI'),
    onlyIn: /, with args beginning with: /g,
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'They count the times of TILT.',
    subjects: ['INFO sentinel_total_tilt'],
  },
  {
    oracles: ['redis', 'redis8'],
    reason: 'They are names of Valkey.',
    subjects: [/^a sentinel's command sentinel\|.*primar/],
  },
];

const DIRECTIVES: readonly Difference[] = [
  {
    oracles: ALL_ORACLES,
    reason: 'This server has the directives of Redis 7.2, Redis 8.8 and Valkey 9.1, and some of its own.',
    subjects: [/^no directive /],
  },
  {
    oracles: ALL_ORACLES,
    reason: 'This server has the values of all of them, so its errors list more words.',
    subjects: [
      /^CONFIG SET (shutdown-on-sig\w+|loglevel|log-format|maxmemory-policy|repl-diskless-load|cluster-slot-stats-enabled) /,
    ],
    onlyIn: /(argument\(s\) must be one of the following|argument must be 'yes' or 'no').*/g,
  },
  {
    oracles: ALL_ORACLES,
    reason: 'This server accepts the letters of Redis 8.8, and shows them in the order of Redis 7.2.',
    subjects: named('CONFIG SET notify-keyspace-events', 'local hostname'),
  },
  {
    oracles: ['redis8'],
    reason: 'Its error lists the letters of its new events.',
    subjects: [/^CONFIG SET notify-keyspace-events /],
    onlyIn: /ocaSTIV/g,
  },
  {
    oracles: ALL_ORACLES,
    reason: 'This server does not skip a command that it cannot apply.',
    subjects: ['default of propagation-error-behavior'],
  },
  {
    oracles: ['valkey9'],
    reason: 'It has other defaults than Redis.',
    subjects: [
      /^default of .*lazy/,
      ...named('default of', 'hide-user-data-from-log log-format repl-backlog-size syslog-ident'),
    ],
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'These directives have no effect here, so this server accepts values that they refuse.',
    subjects: [
      /^CONFIG SET (locale-collate|cluster-slot-stats-enabled|array-.*|key-memory-histograms|cluster-announce-client-ipv.|rdma-bind) /,
    ],
    theirs: /ERR/,
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'They accept fewer values than Redis 7.2.',
    subjects: [/^CONFIG SET dbfilename /],
    theirs: /can't be empty/,
  },
  {
    oracles: ['redis'],
    reason: 'It accepts more than the 64 samples of later releases.',
    subjects: [/^CONFIG SET maxmemory-samples /],
  },
  {
    oracles: ['valkey9'],
    reason: 'It takes a negative time, and names of nodes with blanks, which Redis refuses.',
    subjects: ['CONFIG SET cluster-blacklist-ttl -1', /^CONFIG SET cluster-announce-human-nodename /],
  },
  {
    oracles: ['valkey9'],
    reason: 'It has removed `dynamic-hz`.',
    subjects: ['CONFIG GET MAXMEMORY *hz'],
    onlyIn: /"dynamic-hz=yes",/g,
  },
  {
    oracles: ['valkey9'],
    reason: 'It writes words that Redis refuses. This server writes those that both read.',
    subjects: ['CONFIG REWRITE'],
    onlyIn: / alldbs|"(master|primary)auth .*?x01\\"",/g,
  },
];

const FILES: readonly Difference[] = [
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'Their checkers print whole paths, further counts, and lines of their log.',
    subjects: [/^check-aof of /],
    onlyIn:
      /(?<=Checking RDB file )[^"]*\/|"(\[info\] \d+ (subexpires|functions)|[^"]*(slot migration log|Check RDB returned))[^"]*",/g,
  },
  {
    oracles: ['valkey9'],
    reason: 'Its checker takes its own snapshot for a file of commands.',
    subjects: ['check-aof of its own log'],
  },
  {
    oracles: ALL_CURRENT_ORACLES,
    reason: 'They embed a string together with its key, so the length of the key decides too.',
    subjects: ['encoding of a loaded string'],
  },
];

const DIFFERENCES = [
  DATA_COMMANDS,
  INFO_FIELDS,
  DECLARATIONS,
  OTHER_COMMANDS,
  CLUSTER,
  SENTINEL,
  DIRECTIVES,
  FILES,
].flat();

function differencesOf(oracle: Oracle, subject: string): Difference[] {
  const names = (each: string | RegExp): boolean =>
    typeof each === 'string' ? each.toLowerCase() === subject.toLowerCase() : each.test(subject);
  return DIFFERENCES.filter(({ oracles, subjects }) => oracles.includes(oracle) && subjects.some(names));
}

function jsonOf(reply: unknown): string {
  return JSON.stringify(reply ?? null, (_key, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value,
  );
}

/** Whether the oracle may differ from this server in the whole subject. */
export function isDeliberate(oracle: Oracle, subject: string, theirReply?: unknown): boolean {
  return differencesOf(oracle, subject).some(
    ({ theirs, onlyIn }) => onlyIn === undefined && (theirs?.test(jsonOf(theirReply)) ?? true),
  );
}

export function changesState(oracle: Oracle, request: string): boolean {
  return differencesOf(oracle, request).some((difference) => difference.changesState === true);
}

/** Expects equal values, apart from the deliberate differences. The test goes on after a failure. */
export function expectSame(oracle: Oracle, subject: string, ours: unknown, theirs: unknown): void {
  if (isDeliberate(oracle, subject, theirs)) return;
  const parts = differencesOf(oracle, subject).flatMap(({ onlyIn }) => onlyIn ?? []);
  const compared = (reply: unknown): unknown =>
    parts.length === 0 ? reply : parts.reduce((text, part) => text.replace(part, ''), jsonOf(reply));
  expect.soft({ subject, value: compared(ours) }).toEqual({ subject, value: compared(theirs) });
}
