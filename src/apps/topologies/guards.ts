/** Decides `data-loss-guards` for the members of a topology, which stands in for Redis unless it is asked for safety. Pure. */
import { ACKNOWLEDGEMENTS } from './durability.js';
import { valueOf } from './kept-configuration.js';
import type { Engine } from './programs.js';
import type { TopologySettings } from './topology.js';

const GUARDS = 'data-loss-guards';

type Settings = Pick<TopologySettings, 'hasGuards' | 'isDurable'>;

/**
 * The line for one member: its value by the word before it, where null removes the line. A member's own directives follow it and
 * override it.
 * @param serverLines the servers' own lines. Sentinels follow them too, because a guarded replica waits for its sentinels to act.
 * @param keptLines the member's file from an earlier run
 */
export function guardSetting(
  { hasGuards, isDurable }: Settings,
  engine: Engine,
  serverLines: readonly string[],
  keptLines: readonly string[] = [],
): Record<string, string | null> {
  if (engine !== 'vedette') return { [GUARDS]: null };
  if (hasGuards === undefined) return {};
  if (hasGuards || isDurable === true) return { [GUARDS]: 'yes' };
  const given = valueOf(keptLines, GUARDS) ?? valueOf(serverLines, GUARDS);
  return { [GUARDS]: given ?? (asksForSafety(serverLines) ? 'yes' : 'no') };
}

function asksForSafety(lines: readonly string[]): boolean {
  const valueIn = (name: string): string => valueOf(lines, name)?.replace(/["']/g, '').toLowerCase() ?? '';
  return Number(valueIn(ACKNOWLEDGEMENTS)) > 0 || valueIn('replica-refuse-empty-master') === 'yes';
}
