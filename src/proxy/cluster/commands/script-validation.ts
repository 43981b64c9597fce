/**
 * Refuses a script that calls a command for all shards (base/resp/cluster-wide-script-commands.ts), for nodes that do not guard scripts themselves. The proxy
 * can only read the source, so it also refuses a call that the script would not have reached.
 */
import {
  ALL_SLOTS,
  allShardCallError,
  ANY_ALL_SHARD_NAME,
  NO_SLOTS,
  scopeOfCall,
  slotOfPattern,
} from '../../../base/resp/cluster-wide-script-commands.js';
import { toLowerAscii } from '../../../base/resp/ascii.js';
import { argumentsOf } from '../../framing/command-scanner.js';
import { errorReply } from '../../proxy-replies.js';
import type { ScriptStore } from '../../script-store.js';
import type { RoutingContext } from './multi-step-command.js';

const STRING = `'[^'\\n]*'|"[^"\\n]*"`;
/** Comments are matched so that they are skipped. Then follow the name and the second argument of a call. */
const CALLS = new RegExp(
  `--\\[\\[[^]*?(?:\\]\\]|$)|--.*|${STRING}|call\\s*[(,]\\s*(?:['"](${ANY_ALL_SHARD_NAME})['"](?:\\s*,\\s*['"](\\w+)['"])?|ARGV\\[(\\d+)\\]|(unpack\\(ARGV\\)))`,
  'gi',
);
/** Matches a string literal with a wildcard that is not appended to another string. */
const PATTERNS = /[(,=]\s*['"]([^'"\n*]*\*)/g;
const MAX_DIGESTS = 10_000;

/** A cache by digest: the source, or the store's script count at the time when the source was unknown. */
const sources = new WeakMap<ScriptStore, Map<string, string | number>>();

/**
 * The error for EVAL or a related command; null if it may be sent.
 * @param slot the slot of its first key; negative without one
 */
export function validateScript(
  routing: RoutingContext,
  name: string,
  command: Buffer,
  slot: number,
): Buffer | null {
  const { map } = routing;
  const shard = slot < 0 ? map.messageShard : map.owners.of(slot);
  if (shard?.supportsProxyFeatures === true || !name.startsWith('eval')) return null;
  const args = argumentsOf(command);
  if (args.length < 3) return null;
  const source = name.startsWith('evalsha') ? sourceOf(routing, toLowerAscii(args[1])) : args[1];
  if (source === null || map.masters.length === 1) return null;
  const values = args.slice(3 + Number(args[2]));
  let mayList: boolean | undefined;
  for (const [, named, second, index, unpacked] of source.matchAll(CALLS)) {
    const given =
      index === undefined
        ? values.slice(0, unpacked === undefined ? 0 : 2)
        : values.slice(+index - 1, +index + 1);
    const call = named === undefined ? given : [named, ...(second === undefined ? [] : [second])];
    if (call.length === 0 || scopeOfCall(call) === NO_SLOTS) continue;
    const called = toLowerAscii(call[0]);
    if ((called !== 'keys' && called !== 'scan') || !(mayList ??= staysInSlot(source, args, values, slot)))
      return errorReply(`${allShardCallError(called)} Nothing was changed.`);
  }
  return null;
}

/** Whether the script has a key with a hash tag, and all patterns in sight have that tag. */
function staysInSlot(
  source: string,
  args: readonly string[],
  values: readonly string[],
  slot: number,
): boolean {
  if (slot < 0 || slotOfPattern(args[3]) === ALL_SLOTS) return false;
  const literals = [...source.matchAll(PATTERNS)].map(([, pattern]) => pattern);
  return [...literals, ...values].every((arg) => !arg.includes('*') || slotOfPattern(arg) === slot);
}

function sourceOf({ context: { scripts, platform } }: RoutingContext, digest: string): string | null {
  const known = sources.get(scripts) ?? new Map<string, string | number>();
  sources.set(scripts, known);
  let source = known.get(digest);
  if (typeof source !== 'string' && source !== scripts.additions) {
    if (known.size >= MAX_DIGESTS) known.clear();
    const found = scripts.find(digest, platform.hash);
    // Only sources with suspicious calls are cached, so that an ordinary script costs nothing further.
    source = found === null ? scripts.additions : mayCallAllShards(found) ? found : '';
    known.set(digest, source);
  }
  return typeof source === 'string' && source !== '' ? source : null;
}

function mayCallAllShards(source: string): boolean {
  return [...source.matchAll(CALLS)].some(([text]) => /^call/i.test(text));
}
