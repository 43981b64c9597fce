/**
 * The kinds of the commands of Redis 7.2, and of the data commands that Redis 8 and Valkey have added. A name that is missing here
 * is {@link Kind.Other}, which is always safe: the command is forwarded, and never sent twice.
 */
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { Kind } from './kinds.js';

/** `name|subcommand` is a subcommand. */
const NAMES: readonly (readonly [Kind, string])[] = [
  [
    Kind.Read,
    `get mget getrange substr strlen lcs getbit bitcount bitpos bitfield_ro digest
     exists type ttl pttl expiretime pexpiretime keys randomkey dbsize dump touch sort_ro
     hget hmget hgetall hkeys hvals hlen hexists hstrlen hrandfield httl hpttl hexpiretime hpexpiretime
     lindex llen lpos lrange
     scard sdiff sinter sintercard sismember smismember smembers srandmember sunion
     zcard zcount zdiff zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore zrank zrevrange
     zrevrangebylex zrevrangebyscore zrevrank zscore zunion
     xlen xrange xrevrange xpending xinfo pfcount
     geodist geohash geopos geosearch georadius_ro georadiusbymember_ro
     evalsha_ro fcall_ro ping echo time info role lastsave lolwut command object pubsub
     client|getname client|info client|list client|getredir client|trackinginfo script|exists function|list function|dump
     function|stats config|get memory|usage memory|stats memory|doctor slowlog|get slowlog|len
     acl|whoami acl|cat acl|list acl|users acl|getuser acl|genpass acl|dryrun`,
  ],
  [
    Kind.Write,
    `set setnx setex psetex mset msetnx msetex append setrange getset getdel getex incr incrby incrbyfloat decr decrby
     setbit bitop bitfield delex delifeq increx
     del unlink expire pexpire expireat pexpireat persist rename renamenx copy move restore restore-asking sort
     flushdb flushall swapdb trimslots
     hset hsetnx hmset hdel hincrby hincrbyfloat hexpire hpexpire hexpireat hpexpireat hpersist hgetdel hgetex hsetex
     lpush lpushx rpush rpushx lpop rpop lmpop linsert lset lrem ltrim lmove rpoplpush
     sadd srem spop smove sdiffstore sinterstore sunionstore
     zadd zincrby zrem zremrangebylex zremrangebyrank zremrangebyscore zpopmin zpopmax zmpop zdiffstore zinterstore
     zunionstore zrangestore
     xadd xdel xtrim xsetid xack xclaim xautoclaim xgroup xdelex xackdel xnack xcfgset xidmprecord pfadd pfmerge
     geoadd georadius georadiusbymember geosearchstore
     function|load function|delete function|flush function|restore`,
  ],
  [Kind.Publish, 'publish spublish'],
  [Kind.ScriptCall, 'evalsha fcall'],
  [Kind.Eval, 'eval'],
  [Kind.ReadOnlyEval, 'eval_ro'],
  [Kind.ScriptLoad, 'script|load'],
  [Kind.ScriptFlush, 'script|flush'],
  [Kind.Scan, 'scan hscan sscan zscan'],
  [Kind.BlockingWrite, 'blpop brpop brpoplpush blmove blmpop bzpopmin bzpopmax bzmpop'],
  [Kind.Wait, 'wait waitaof'],
  [Kind.Multi, 'multi'],
  [Kind.Exec, 'exec'],
  [Kind.Discard, 'discard'],
  [Kind.Watch, 'watch'],
  [Kind.Unwatch, 'unwatch'],
  [Kind.Login, 'auth hello'],
  [Kind.Select, 'select'],
  [Kind.Reset, 'reset'],
  [Kind.Setting, 'client|setname client|setinfo client|no-evict client|no-touch client|capa'],
  [Kind.ClientId, 'client|id'],
  [Kind.Tracking, 'client|tracking'],
  [Kind.Caching, 'client|caching'],
  [Kind.ReplyMode, 'client|reply'],
  [Kind.Subscription, 'subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe'],
  [Kind.Monitor, 'monitor'],
  [Kind.Quit, 'quit'],
  [Kind.Shutdown, 'shutdown'],
  [Kind.Tunnel, 'sync psync replconf script|debug'],
  [Kind.Http, 'post host:'],
  [Kind.Reserved, 'session'],
  [Kind.ByArguments, 'client script function config memory slowlog acl xread xreadgroup'],
];

const KINDS: ReadonlyMap<string, Kind> = new Map(
  NAMES.flatMap(([kind, names]) => names.split(/\s+/).map((name) => [name, kind] as const)),
);

export const LONGEST_NAME_BYTES = 24;

/** A hash table with open addressing, in which a name is found by its bytes. */
const SLOT_MASK = 1023;
const slotNames = new Array<Buffer | null>(SLOT_MASK + 1).fill(null);
const slotKinds = new Uint8Array(SLOT_MASK + 1);

for (const [name, kind] of KINDS) {
  if (name.includes('|')) continue;
  const bytes = Buffer.from(name, 'latin1');
  let slot = homeSlot(bytes, 0, bytes.length);
  while (slotNames[slot] !== null) slot = (slot + 1) & SLOT_MASK;
  slotNames[slot] = bytes;
  slotKinds[slot] = kind;
}

function homeSlot(bytes: Buffer, start: number, length: number): number {
  let hash = 0;
  for (let at = start; at < start + length; at++) hash = (hash * 37 + (bytes[at] | 0x20)) & 0xfffff;
  return hash & SLOT_MASK;
}

export const NAME_INDEX_COUNT = SLOT_MASK + 1;

export function kindOfName(bytes: Buffer, start: number, length: number): Kind {
  const index = indexOfName(bytes, start, length);
  return index < 0 ? Kind.Other : slotKinds[index];
}

/** A number for each known name, below {@link NAME_INDEX_COUNT}; -1 for other names. */
export function indexOfName(bytes: Buffer, start: number, length: number): number {
  if (length > LONGEST_NAME_BYTES) return -1;
  for (let slot = homeSlot(bytes, start, length); ; slot = (slot + 1) & SLOT_MASK) {
    const name = slotNames[slot];
    if (name === null) return -1;
    if (name.length !== length) continue;
    let i = 0;
    while (i < length && lowerCase(bytes[start + i]) === name[i]) i++;
    if (i === length) return slot;
  }
}

function lowerCase(byte: number): number {
  return byte >= 65 && byte <= 90 ? byte + 32 : byte;
}

/** The kind of a command whose name has {@link Kind.ByArguments}. The first arguments are enough. */
export function kindOfArguments(args: readonly string[]): Kind {
  const name = toLowerAscii(args[0]);
  if (name === 'xread') return blockTimeoutIndex(args) < 0 ? Kind.Read : Kind.BlockingRead;
  if (name === 'xreadgroup') return blockTimeoutIndex(args) < 0 ? Kind.Write : Kind.BlockingWrite;
  return KINDS.get(`${name}|${toLowerAscii(args[1] ?? '')}`) ?? Kind.Other;
}

/** The index of the value of BLOCK in XREAD or XREADGROUP; -1 without that option. */
export function blockTimeoutIndex(args: readonly string[]): number {
  for (let i = 1; i + 1 < args.length && !isWord(args[i], 'streams'); i++) {
    if (isWord(args[i], 'block')) return i + 1;
    if (isWord(args[i], 'group')) i += 2;
  }
  return -1;
}
