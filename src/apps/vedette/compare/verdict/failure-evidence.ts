/** Derives from a trial's observations who was slow, and how each lost write was lost. Pure. */
import type { Evidence, Loss } from '../results.js';
import { needsFailover } from '../settings.js';
import { rounded } from '../topology-statistics.js';
import type { Observation } from '../trial/observation.js';
import { activitiesOf, PROXY, Routine, writtenTo, type Operation } from '../trial/operations.js';
import { promotedMsOf, type Promotion } from './failover-phases.js';

/** The error codes with which a master reports that it cannot accept writes yet. */
const NOT_READY = ['CLUSTERDOWN', 'LOADING', 'MASTERDOWN', 'NOREPLICAS', 'TRYAGAIN'];

export function evidenceOf(seen: Observation, promotions: readonly Promotion[]): Evidence {
  const { fault, faulted, repairMs, measuredClients, repeats, lag } = seen;
  const promotedMs = promotedMsOf(promotions);
  const affected = seen.operations.filter(
    ({ shard, client, endMs }) =>
      shard === faulted.shard && (measuredClients?.has(client) ?? true) && endMs <= seen.endMs,
  );
  // A promotion after the end of the fault is ignored, because the client did not have to follow it in time.
  const failoverMs = promotedMs !== null && promotedMs < repairMs ? promotedMs : null;
  const hasNoMaster = needsFailover(fault)
    ? failoverMs === null
    : fault === 'power' && seen.restoredMs === null;
  return {
    ...(hasNoMaster ? { serversMs: null, clientMs: null } : timesOf(seen, affected, failoverMs)),
    hasNoMaster,
    // Without a failover, a client that never writes again has no pause, which says the same.
    stuck: seen.failoverMs !== null || lag?.stuck?.isPartial ? (lag?.stuck ?? null) : null,
    idle: lag?.idle,
    spare: lag?.spare,
    ...(seen.program === undefined ? {} : writePatternOf(seen, affected)),
    lost: lossesOf(seen, promotions),
    unchecked: seen.unchecked,
    maybeRepeated: repeats.possible ?? 0,
    repeatedCommand: repeats.command,
    hasRepeatChangedData: repeats.hasChangedData,
    blockingLines: seen.blockingLines,
  };
}

/** The program's usual write pattern, as seen in the trial. */
function writePatternOf(
  { faultMs }: Observation,
  operations: readonly Operation[],
): Pick<Evidence, 'intervalMs' | 'notRepeated'> {
  const writes = operations.filter((each) => writtenTo(each) !== null);
  const gapsMs = writes.slice(1).flatMap(({ endMs }, index) => {
    const beforeMs = writes[index].endMs;
    return beforeMs <= faultMs && endMs > faultMs ? [] : endMs - beforeMs;
  });
  const later = new Set(writes.filter(({ dueMs }) => dueMs > faultMs).flatMap(activitiesOf));
  return {
    // The lower quartile, because one of a few gaps may be a stall.
    intervalMs: rounded(gapsMs.sort((a, b) => a - b)[gapsMs.length >> 2] ?? 0),
    notRepeated:
      later.size === 0 ? [] : new Routine(writes, faultMs).activities.filter((each) => !later.has(each)),
  };
}

function timesOf(
  { fault, faultMs, faulted, restoredMs }: Observation,
  operations: readonly Operation[],
  promotedMs: number | null,
): Pick<Evidence, 'serversMs' | 'clientMs'> {
  const backMs = promotedMs ?? restoredMs;
  if (backMs === null) return { serversMs: null, clientMs: null };
  const isResumed = (each: Operation): boolean => {
    if (writtenTo(each) === null) return false;
    if (promotedMs !== null) return each.endMs >= faultMs && writtenTo(each) !== faulted.address;
    // After a power failure a master accepts writes before the whole topology is back.
    return fault === 'power' ? each.dueMs > faultMs : each.endMs >= backMs;
  };
  const resumedMs = operations.find(isResumed)?.endMs ?? Infinity;
  const refusal = operations.findLast(
    ({ outcome, endMs }) =>
      outcome.kind === 'failed' &&
      NOT_READY.includes(outcome.error) &&
      endMs < resumedMs &&
      (promotedMs === null || outcome.server !== faulted.address),
  );
  // A client may write before the observer hears of the promotion.
  const readyMs = Math.min(resumedMs, Math.max(backMs, refusal?.endMs ?? 0));
  return {
    serversMs: rounded(readyMs - faultMs),
    clientMs: resumedMs === Infinity ? null : rounded(resumedMs - readyMs),
  };
}

function lossesOf(
  { operations, lostWrites, fault, faultMs, faulted, repairMs, restoredMs }: Observation,
  promotions: readonly Promotion[],
): Evidence['lost'] {
  const promotedMs = promotedMsOf(promotions);
  const ownCount = promotions.filter(({ isOfFaultedShard }) => isOfFaultedShard).length;
  const lost = new Set(lostWrites);
  const counts: Partial<Record<Loss, number>> = {};
  // A replica that has resynchronized from an empty master may still be promoted. The loss of the very first write shows that this
  // happened.
  const first = operations.find((each) => each.shard === faulted.shard && writtenTo(each) !== null);
  const hasLostAll = lost.has(first?.number ?? -1);
  const isEmptied = fault === 'restart' && (promotedMs === null || hasLostAll);
  const lossKindOf = (write: Operation): Loss => {
    if (fault === 'power' && write.endMs < repairMs) return 'power';
    if (write.shard !== faulted.shard)
      return promotions.length > ownCount ? 'second-promotion' : 'unreplicated';
    // Without a failover, a killed master has come back as the master.
    if (promotedMs === null && (fault === 'kill' || fault === 'sentinel-kill')) return 'empty-restart';
    if (isEmptied && write.dueMs < (restoredMs ?? 0)) return 'empty-restart';
    if (ownCount > 1 && (writtenTo(write) !== faulted.address || (hasLostAll && write.endMs < faultMs)))
      return 'second-promotion';
    const isFormer = [faulted.address, PROXY].includes(writtenTo(write)!);
    if (isFormer && write.endMs > (promotedMs ?? Infinity)) return 'former-master';
    return fault === 'restart' && write.dueMs > faultMs && isFormer ? 'empty-restart' : 'unreplicated';
  };
  for (const write of operations) {
    if (writtenTo(write) === null || !lost.has(write.number)) continue;
    const way = lossKindOf(write);
    counts[way] = (counts[way] ?? 0) + 1;
  }
  return counts;
}
