/** Derives from a trial's observations who was slow, what a stuck client did, and how each lost write was lost. Pure. */
import type { Evidence, Loss, Stuck } from '../results.js';
import { needsFailover } from '../settings.js';
import { rounded } from '../statistics.js';
import type { Observation } from '../trial/observation.js';
import {
  activitiesOf,
  NO_REPLY,
  PROXY,
  regularWrites,
  strandedAt,
  writesBefore,
  writtenTo,
  type Operation,
} from '../trial/operations.js';

/** The error codes with which a master reports that it cannot accept writes yet. */
const NOT_READY = ['CLUSTERDOWN', 'LOADING', 'MASTERDOWN', 'NOREPLICAS', 'TRYAGAIN'];

export function evidenceOf(seen: Observation, promotedMs: number | null): Evidence {
  const { fault, faulted, repairMs, measuredClients, repeats } = seen;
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
    stuck:
      failoverMs === null || seen.failoverMs === null
        ? silentPartOf(seen, affected)
        : stuckOf(seen, affected, failoverMs),
    ...(seen.program === undefined ? {} : writePatternOf(seen, affected)),
    lost: lossesOf(seen, promotedMs),
    unchecked: seen.unchecked,
    maybeRepeated: repeats.possible ?? 0,
    ...(repeats.command === undefined ? {} : { repeatedCommand: repeats.command }),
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
  const later = commandsOf(writes.filter(({ dueMs }) => dueMs > faultMs));
  const missing =
    later.size === 0
      ? []
      : [...writesBefore(writes, faultMs).keys()].filter((activity) => !later.has(activity));
  return {
    // The lower quartile, because one of a few gaps may be a stall.
    intervalMs: rounded(gapsMs.sort((a, b) => a - b)[gapsMs.length >> 2] ?? 0),
    notRepeated: missing.filter((activity) => !missing.some((other) => other.startsWith(`${activity} `))),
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

/** For a trial without a failover: finds a regular write that did not resume with the others when the master was back. */
function silentPartOf(
  { fault, faultMs, repairMs, restoredMs }: Observation,
  operations: readonly Operation[],
): Stuck | null {
  const fromMs = fault === 'power' ? repairMs : (restoredMs ?? Infinity);
  const resumed = commandsOf(operations.filter((each) => writtenTo(each) !== null && each.endMs >= fromMs));
  const missing = regularWrites(operations, faultMs).find((command) => !resumed.has(command));
  return resumed.size === 0 || missing === undefined
    ? null
    : { state: 'silent', detail: missing, isPartial: true };
}

function stuckOf(seen: Observation, operations: readonly Operation[], promotedMs: number): Stuck | null {
  const { faulted, faultMs, repairMs, unanswered, program } = seen;
  const isFormer = ({ outcome }: Operation): boolean => outcome.server === faulted.address;
  const moved = operations.filter(
    (each) => each.outcome.kind === 'acknowledged' && !isFormer(each) && each.endMs >= faultMs,
  );
  const movedInTime = moved.filter(({ endMs }) => endMs < repairMs);
  // The second half of the wait shows the state in which the client has ended up.
  const lateMs = (promotedMs + repairMs) / 2;
  const overdue = unanswered.filter(({ sentMs }) => sentMs < lateMs);
  if (movedInTime.some(({ kind }) => kind === 'write')) {
    const [stranded] = strandedAt(faulted.address, unanswered, commandsOf(movedInTime)).filter((each) =>
      overdue.includes(each),
    );
    if (stranded !== undefined) return { state: 'waiting', detail: stranded.command, isPartial: true };
    const everMoved = commandsOf(moved);
    const refused = operations.filter(
      (each) => isFormer(each) && errorOf(each) === 'READONLY' && !everMoved.has(each.command),
    );
    if (refused.length > 1) return { state: 'former-master', detail: 'READONLY', isPartial: true };
    const inTime = commandsOf(movedInTime);
    const missing = regularWrites(operations, faultMs).find((command) => !inTime.has(command));
    if (missing === undefined) return null;
    const staysBehind = operations.some(
      (each) =>
        activitiesOf(each).includes(missing) &&
        writtenTo(each) === faulted.address &&
        each.endMs >= lateMs &&
        each.endMs < repairMs,
    );
    return staysBehind
      ? { state: 'former-master', isPartial: true }
      : { state: 'silent', detail: missing, isPartial: true };
  }
  const late = operations.filter(
    ({ kind, endMs }) => kind === 'write' && endMs >= lateMs && endMs < repairMs,
  );
  if (late.some((each) => writtenTo(each) === faulted.address)) return { state: 'former-master' };
  const refusal = late.findLast(
    (each) =>
      !isFormer(each) &&
      each.outcome.server !== undefined &&
      ![NO_REPLY, 'MOVED'].includes(errorOf(each) ?? NO_REPLY),
  );
  // The built-in clients do not record where an error came from.
  const error =
    refusal === undefined
      ? late.map(errorOf).findLast((code) => code === 'NOREPLICAS' && program === undefined)
      : errorOf(refusal);
  if (typeof error === 'string') return { state: 'refused', detail: error };
  const waiting = overdue.find(({ server }) => server === faulted.address || server === PROXY);
  if (waiting !== undefined) return { state: 'waiting', detail: waiting.command };
  const hasLookedUp =
    program?.lookUps.some(
      ({ server, atMs }) => server !== faulted.address && atMs >= promotedMs && atMs < repairMs,
    ) ?? true;
  return { state: !hasLookedUp && program?.usesProxy === false ? 'never-asked' : 'silent' };
}

function lossesOf(
  { operations, lostWrites, fault, faultMs, faulted, repairMs, restoredMs }: Observation,
  promotedMs: number | null,
): Evidence['lost'] {
  const lost = new Set(lostWrites);
  const counts: Partial<Record<Loss, number>> = {};
  // A replica that has resynchronized from an empty master may still be promoted. The loss of the very first write shows that this
  // happened.
  const first = operations.find((each) => each.shard === faulted.shard && writtenTo(each) !== null);
  const isEmptied = fault === 'restart' && (promotedMs === null || lost.has(first?.number ?? -1));
  const lossKindOf = (write: Operation): Loss => {
    if (fault === 'power' && write.endMs < repairMs) return 'power';
    if (write.shard !== faulted.shard) return 'unreplicated';
    // Without a failover, a killed master has come back as the master.
    if (promotedMs === null && (fault === 'kill' || fault === 'sentinel-kill')) return 'empty-restart';
    if (isEmptied && write.dueMs < (restoredMs ?? 0)) return 'empty-restart';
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

function commandsOf(operations: readonly Operation[]): Set<string | undefined> {
  return new Set(operations.flatMap(activitiesOf));
}

function errorOf({ outcome }: Operation): string | null {
  return outcome.kind === 'acknowledged' ? null : outcome.error;
}
