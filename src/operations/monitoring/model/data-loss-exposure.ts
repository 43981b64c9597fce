/** Says what a crash and a partition would cost the healthy groups that replicate asynchronously. Pure. */
import { maxOf } from '../../../base/platform/arrays.js';
import { formatDuration } from '../../../base/text/format.js';
import type { AssessmentContext } from './rules/rule.js';
import { numberSetting, type Group } from './topology.js';

/** Uses the worst figures of all groups. Undefined if all groups are durable, or have no failover. */
export function exposureOf({ groups, readings }: AssessmentContext): string | undefined {
  const plain = groups.filter(({ limits }) => !limits.membersOnly);
  if (plain.length === 0 || readings.mode === 'standalone') return undefined;
  const pause = formatDuration(maxOf(plain.map(({ takesAfterExitMs }) => takesAfterExitMs)));
  const limitMs = maxOf(plain.map(isolatedWritesMs));
  const partition = Number.isNaN(limitMs)
    ? 'the writes'
    : limitMs === Infinity
      ? 'all writes'
      : `about ${formatDuration(limitMs)} of writes`;
  return `A crash costs about ${pause} of downtime and the unreplicated writes, and a partition ${partition} at the isolated master.`;
}

/** For how long a master that is cut off from all others accepts writes; NaN if it does not show its settings. */
export function isolatedWritesMs({ master, electors }: Group): number {
  const setting = (name: string): number => numberSetting(master, name) ?? NaN;
  const isUnlimited = setting('min-replicas-to-write') === 0 || setting('min-replicas-max-lag') === 0;
  const lagMs = isUnlimited ? Infinity : 1000 * setting('min-replicas-max-lag');
  return electors === 'sentinels' ? lagMs : Math.min(lagMs, setting('cluster-node-timeout'));
}
