/**
 * The positions of the keys, or shard channels, that decide which node serves a command. They are computed once per
 * command, so that most requests do not need the key specifications.
 */
import type { Command, KeySpec } from '../../server/dispatch/command.js';

export type RoutingKeys =
  | { readonly kind: 'none' }
  /** Every `step` arguments from `first` to `last`. A negative `last` counts from the end. */
  | { readonly kind: 'range'; readonly first: number; readonly last: number; readonly step: number }
  | { readonly kind: 'search' };

const NONE: RoutingKeys = { kind: 'none' };
const SEARCH: RoutingKeys = { kind: 'search' };

/** Commands on shard channels, which have slots like keys but are not stored. */
export function isShardPubSub({ name }: Command): boolean {
  return name === 'spublish' || name === 'ssubscribe' || name === 'sunsubscribe';
}

export function routingKeysOf(command: Command): RoutingKeys {
  const { keys = [], findKeys: ownFinder } = command.spec;
  if (ownFinder !== undefined) return SEARCH;
  const specs = isShardPubSub(command) ? keys : keys.filter(({ flags }) => !flags.includes('not_key'));
  const [only] = specs;
  if (only === undefined) return NONE;
  return specs.length === 1 ? rangeOf(only) : SEARCH;
}

function rangeOf({ begin, find }: KeySpec): RoutingKeys {
  if (begin === 'unknown' || find === 'unknown' || !('index' in begin) || !('lastKey' in find)) return SEARCH;
  const { lastKey, step, limit } = find;
  if (limit > 1) return SEARCH;
  return { kind: 'range', first: begin.index, last: lastKey < 0 ? lastKey : begin.index + lastKey, step };
}

/** Calls `take` with each key until it returns false. Invalid arguments have no keys. */
export function eachRoutingKey(
  routing: RoutingKeys,
  command: Command,
  args: readonly string[],
  take: (key: string) => boolean,
): void {
  switch (routing.kind) {
    case 'none':
      return;
    case 'range': {
      const last = routing.last < 0 ? args.length + routing.last : routing.last;
      if (last >= args.length) return;
      for (let i = routing.first; i <= last; i += routing.step) if (!take(args[i])) return;
      return;
    }
    case 'search':
      for (const position of command.keyPositions(args) ?? []) if (!take(args[position])) return;
  }
}
