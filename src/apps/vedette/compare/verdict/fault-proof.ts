/** Decides whether a restart was one. A master that is back only after its timeout has been replaced like a killed one. Pure. */
import { formatSeconds } from '../topology-statistics.js';
import type { TrialResult } from '../results.js';
import type { Column } from '../settings.js';
import type { Observation } from '../trial/observation.js';

/** The reason why the trial does not show what a restart does; null if it does, and for other faults. */
export function whyUnproven(
  { engine, variant }: Pick<Column, 'engine' | 'variant'>,
  { restart, faultMs, failoverMs }: Pick<Observation, 'restart' | 'faultMs' | 'failoverMs'>,
  { evidence }: Pick<TrialResult, 'evidence'>,
): string | null {
  // The members of `vedette serve` notice a dead process immediately, so no restart can come before their failover.
  if (restart === undefined || failoverMs === null || variant === 'served') return null;
  if (evidence?.lost['empty-restart'] !== undefined) return null;
  const { tookMs, timeoutMs, hasGuards } = restart;
  // With down-when-refused or the guards, the servers replace a master that has restarted in time too.
  const isByDesign = failoverMs - faultMs < timeoutMs || (hasGuards && tookMs < timeoutMs);
  if (engine.name === 'vedette' && isByDesign) return null;
  return (
    `The restart took ${formatSeconds(tookMs)}, and at a timeout of ${formatSeconds(timeoutMs)} the servers replaced the master as after a kill. ` +
    'Raise --down-after, or use an idle machine.'
  );
}
