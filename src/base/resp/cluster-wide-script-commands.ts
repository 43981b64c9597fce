/**
 * The commands in a script that concern all shards of a cluster. A client of a proxy sees the cluster as one server, so a single shard's
 * reply would be wrong. The nodes and the proxy both refuse such calls.
 */
import { isWord, toLowerAscii } from './ascii.js';
import { keySlot } from './key-slot.js';

/** A test compares these names with the request policies of the commands that scripts may call. */
const NAMES =
  'keys scan randomkey dbsize flushall flushdb info lastsave memory slowlog commandlog pubsub wait waitaof cluster';

export const ALL_SHARD_NAMES: ReadonlySet<string> = new Set(NAMES.split(' '));
/** The names as alternatives in a regular expression. */
export const ANY_ALL_SHARD_NAME = NAMES.replaceAll(' ', '|');

export const ALL_SLOTS = -1;
export const NO_SLOTS = -2;

/** The slot whose keys a command without key arguments looks at, {@link ALL_SLOTS} or {@link NO_SLOTS}. */
export function scopeOfCall(args: readonly string[]): number {
  const name = toLowerAscii(args[0]);
  const second = toLowerAscii(args[1] ?? '');
  switch (name) {
    case 'keys':
      return slotOfPattern(args[1] ?? '');
    case 'scan':
      return slotOfPattern(
        args.findLast((_, at) => at % 2 === 1 && at > 1 && isWord(args[at - 1], 'match')) ?? '',
      );
    case 'info':
      // `INFO server` is allowed, because scripts read the version from it.
      return args.length === 2 && second === 'server' ? NO_SLOTS : ALL_SLOTS;
    case 'cluster':
      return /^(?:slot-stats|countkeysinslot|getkeysinslot)$/.test(second) ? ALL_SLOTS : NO_SLOTS;
    default:
      return ALL_SHARD_NAMES.has(name) && second !== 'help' && second !== 'usage' ? ALL_SLOTS : NO_SLOTS;
  }
}

/** The slot of all keys that match a pattern, if it has a hash tag before its first wildcard. Otherwise {@link ALL_SLOTS}. */
export function slotOfPattern(pattern: string): number {
  const tagged = /^[^*?[\\{]*\{[^*?[\\}]+\}/.exec(pattern);
  return tagged === null ? ALL_SLOTS : keySlot(tagged[0]);
}

export function allShardCallError(name: string): string {
  return `CROSSSLOT '${name}' concerns all shards, so a script cannot call it through the proxy of a cluster.`;
}
