/** Adds an operator's work to a drawn plan: a random subset of the families of faults. */
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import type { AnyPlan, Plan, ServedPlan } from '../plan.js';
import { absences } from './absences.js';
import { newIdentities, relocations, renumberings, sharedAddresses } from './addresses.js';
import { blackouts, servedBlackouts } from './blackouts.js';
import { corruptLogs } from './corrupt-logs.js';
import { downWhenRefused } from './down-when-refused.js';
import { durableDisks } from './durable-disks.js';
import { failedLoads } from './failed-loads.js';
import { failedSyncs, servedFailedSyncs } from './failed-syncs.js';
import { emptyStarts } from './empty-starts.js';
import type { Family } from './family.js';
import { integrityChecks } from './integrity-checks.js';
import { knobs } from './knobs.js';
import { layoutChanges } from './layout-changes.js';
import { longAbsences, quickRestarts, reusedAddresses } from './lost-history.js';
import { lostReplies } from './lost-replies.js';
import { manyMasters } from './many-masters.js';
import { nameOutages } from './dns-outages.js';
import { oldAge } from './old-age.js';
import { partialPartitions, trials } from './partial-partitions.js';
import { proxy } from './proxy.js';
import { resharding } from './resharding.js';
import { rewinds } from './rewinds.js';
import { defaultTimes, MACHINE_FAMILIES, SERVED_FAMILIES } from './serve-families.js';
import { modeChanges, settings } from './settings.js';
import { switchovers, shutdowns, snapshotRaces } from './shutdowns.js';
import { hangingDisks, outages } from './outages.js';
import { shardElections } from './shard-elections.js';

export const FAMILIES: readonly Family[] = [
  resharding,
  shutdowns,
  snapshotRaces,
  switchovers,
  failedLoads,
  settings,
  modeChanges,
  relocations,
  sharedAddresses,
  durableDisks,
  partialPartitions,
  trials,
  emptyStarts,
  manyMasters,
  nameOutages,
  renumberings,
  newIdentities,
  downWhenRefused,
  shardElections,
  proxy,
  lostReplies,
  outages,
  hangingDisks,
  absences,
  rewinds,
  quickRestarts,
  longAbsences,
  reusedAddresses,
  blackouts,
  failedSyncs,
  integrityChecks,
  knobs,
  oldAge,
];

export const MEMBER_FAMILIES: readonly Family<ServedPlan>[] = [
  ...SERVED_FAMILIES,
  servedBlackouts,
  servedFailedSyncs,
  corruptLogs,
  integrityChecks,
  oldAge,
];

const SHARDED_FAMILIES: readonly Family<ServedPlan>[] = [
  ...MACHINE_FAMILIES,
  layoutChanges,
  servedBlackouts,
  servedFailedSyncs,
  integrityChecks,
  oldAge,
];

const CARELESS_FAMILIES: readonly Family<ServedPlan>[] = [defaultTimes, oldAge];

export const FAMILY_NAMES: readonly string[] = [
  ...new Set([...FAMILIES, ...MEMBER_FAMILIES, ...SHARDED_FAMILIES].map(({ name }) => name)),
];

/** @param chosen the names of the families to add; `random` stands for those that the plan's seed chooses */
export function withOperator(plan: Plan, chosen: readonly string[] = ['random']): Plan {
  return withFamilies(plan, FAMILIES, chosen);
}

/** As {@link withOperator}, for members of `vedette serve`. */
export function withServedOperator(plan: ServedPlan, chosen: readonly string[] = ['random']): ServedPlan {
  return withFamilies(plan, MEMBER_FAMILIES, chosen);
}

/** As {@link withOperator}, for members with `--shards`. */
export function withShardedOperator(plan: ServedPlan, chosen: readonly string[] = ['random']): ServedPlan {
  return withFamilies(plan, SHARDED_FAMILIES, chosen);
}

/** As {@link withOperator}, for members with a careless operator. */
export function withCarelessOperator(plan: ServedPlan, chosen: readonly string[] = ['random']): ServedPlan {
  return withFamilies(plan, CARELESS_FAMILIES, chosen);
}

function withFamilies<Kind extends AnyPlan>(
  plan: Kind,
  families: readonly Family<Kind>[],
  chosen: readonly string[],
): Kind {
  return families.reduce((result, family) => {
    const random = new SeededRandom(`${plan.kind}/${plan.seed}/operator/${family.name}`);
    const isDrawn = random.chance(family.share);
    const isChosen = chosen.includes(family.name) || (isDrawn && chosen.includes('random'));
    return isChosen ? family.add(result, random) : result;
  }, plan);
}
