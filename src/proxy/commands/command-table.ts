/**
 * The kinds of commands by name. Reads and writes come from the server's command table; this file lists the others. An unknown name
 * is {@link Kind.Other}, which is always safe: the command is forwarded, and never sent twice.
 */
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { BLOCKING_WRITES, READS, SCANS, WRITES } from './declared-commands.js';
import { Kind } from './kinds.js';

/** `name|subcommand` is a subcommand. A later row overrides an earlier one. */
const NAMES: readonly (readonly [Kind, string])[] = [
  [Kind.Read, READS],
  [Kind.Scan, SCANS],
  [Kind.Write, WRITES],
  [Kind.BlockingWrite, BLOCKING_WRITES],
  // These commands read no data, but may also run twice.
  [
    Kind.Read,
    `ping echo time info role lastsave command pubsub
     client|getname client|info client|list client|getredir client|trackinginfo script|exists function|list function|dump
     function|stats config|get memory|stats memory|doctor slowlog|get slowlog|len
     acl|whoami acl|cat acl|list acl|users acl|getuser acl|genpass acl|dryrun`,
  ],
  // MIGRATE also writes to another server.
  [Kind.Other, 'migrate'],
  [Kind.Publish, 'publish spublish'],
  [Kind.ScriptCall, 'evalsha fcall'],
  [Kind.Eval, 'eval'],
  [Kind.ReadOnlyEval, 'eval_ro'],
  [Kind.ScriptLoad, 'script|load'],
  [Kind.ScriptFlush, 'script|flush'],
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

const SUBCOMMAND_KINDS = new Map<string, Kind>();

export const MAX_NAME_BYTES = 24;

/** A hash table with open addressing, in which a name is found by its bytes. */
const SLOT_MASK = 1023;
const slotNames = new Array<Buffer | null>(SLOT_MASK + 1).fill(null);
const slotKinds = new Uint8Array(SLOT_MASK + 1);

for (const [kind, names] of NAMES) for (const name of names.split(/\s+/)) setKind(name, kind);

function setKind(name: string, kind: Kind): void {
  if (name.includes('|')) return void SUBCOMMAND_KINDS.set(name, kind);
  const bytes = Buffer.from(name, 'latin1');
  let slot = homeSlot(bytes, 0, bytes.length);
  while (slotNames[slot]?.equals(bytes) === false) slot = (slot + 1) & SLOT_MASK;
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
  if (length > MAX_NAME_BYTES) return -1;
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
  return SUBCOMMAND_KINDS.get(`${name}|${toLowerAscii(args[1] ?? '')}`) ?? Kind.Other;
}

/** The index of the value of BLOCK in XREAD or XREADGROUP; -1 without that option. */
export function blockTimeoutIndex(args: readonly string[]): number {
  for (let i = 1; i + 1 < args.length && !isWord(args[i], 'streams'); i++) {
    if (isWord(args[i], 'block')) return i + 1;
    if (isWord(args[i], 'group')) i += 2;
  }
  return -1;
}
