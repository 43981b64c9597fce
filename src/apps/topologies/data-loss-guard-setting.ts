/** Decides `data-loss-guards` for the members of a topology, which behaves like Redis unless safety is requested. Pure. */
import { ACKNOWLEDGEMENTS } from './durability.js';
import { valueOf } from './saved-configuration.js';
import type { Engine } from './programs.js';
import type { TopologySettings } from './topology.js';

export const GUARDS = 'data-loss-guards';

type Settings = Pick<TopologySettings, 'hasGuards' | 'isDurable'>;

/**
 * Returns the `data-loss-guards` setting for one member, keyed by directive; null removes the line. The member's own directives come later
 * in the file and override it.
 * @param serverLines the servers' extra lines. They decide for sentinels too, because a guarded replica waits for its sentinels to act.
 * @param savedLines the member's file from an earlier run
 */
export function guardSetting(
  { hasGuards, isDurable }: Settings,
  engine: Engine,
  serverLines: readonly string[],
  savedLines: readonly string[] = [],
): Record<string, string | null> {
  if (engine !== 'vedette') return { [GUARDS]: null };
  if (hasGuards === undefined) return {};
  if (hasGuards || isDurable === true) return { [GUARDS]: 'yes' };
  const given = valueOf(savedLines, GUARDS) ?? valueOf(serverLines, GUARDS);
  return { [GUARDS]: given ?? (requestsSafety(serverLines) ? 'yes' : 'no') };
}

function requestsSafety(lines: readonly string[]): boolean {
  const valueIn = (name: string): string => valueOf(lines, name)?.replace(/["']/g, '').toLowerCase() ?? '';
  return Number(valueIn(ACKNOWLEDGEMENTS)) > 0 || valueIn('replica-refuse-empty-master') === 'yes';
}
