/** Computes the figures of a trial from its observations. Pure. */
import { maxOf, minOf } from '../../../../base/platform/arrays.js';
import { valuesAtPercentiles } from '../../../../base/platform/node/histogram.js';
import type { LatencyPoint, PhaseMark, Throughput, TrialResult } from '../results.js';
import { needsFailover } from '../settings.js';
import { rounded } from '../statistics.js';
import type { Observation } from '../trial/observation.js';
import { activitiesOf, PROXY, regularWrites, writtenTo, type Operation } from '../trial/operations.js';
import { evidenceOf } from './failure-evidence.js';
import { phasesOf, promotionsIn } from './failover-phases.js';

const BUCKET_MS = 50;
const PERCENTILES = [0, 25, 50, 75, 90, 95, 99, 99.5, 99.9, 99.99, 100];
/** The histogram counts whole microseconds. */
const MICROSECONDS = 1000;

export function analyse(observation: Observation): TrialResult {
  const { faultMs, faulted, failoverMs, measuredClients, endMs } = observation;
  const serverPhases = phasesOf(observation.mode, observation.events, faulted.address, faultMs);
  const promotedAtMs = serverPhases.find(({ phase }) => phase === 'promoted')?.atMs;
  const promotedMs = promotedAtMs === undefined ? failoverMs : faultMs + promotedAtMs;
  const seen = {
    ...observation,
    operations: observation.operations.map((each) => withServer(each, faulted.address, promotedMs)),
  };
  const operations = seen.operations.filter(({ outcome }) => outcome.kind !== 'redirected');
  const writes = operations.filter(({ kind }) => kind === 'write');
  const reads = operations.filter(({ kind }) => kind === 'read');
  // Writes during the program's shutdown count toward the loss, but not toward the times.
  const timed = writes.filter((write) => write.endMs <= endMs || seen.program === undefined);
  const isMeasured = ({ client }: Operation): boolean => measuredClients?.has(client) ?? true;
  const affected = timed.filter(({ shard }) => shard === faulted.shard);
  const others = timed.filter(({ shard }) => shard !== faulted.shard && shard !== null);
  const measured = affected.filter(isMeasured);
  const afterFault = seen.events.filter(({ atMs }) => atMs >= faultMs);
  const evidence = evidenceOf(seen, promotedMs);
  const result: TrialResult = {
    windowMs:
      seen.program === undefined ? unavailableMs(measured, seen) : programPauseMs(measured, seen, promotedMs),
    otherKeysWindowMs: others.length === 0 ? null : unavailableMs(others.filter(isMeasured), seen),
    writes: {
      acknowledged: writes.filter(isAcknowledged).length,
      failed: writes.filter((write) => !isAcknowledged(write)).length,
      lost: seen.lostWrites.length,
      twice: seen.repeats.count,
      onOldMaster: affected.filter(
        (write) =>
          writtenTo(write) === faulted.address &&
          write.endMs > (promotedMs ?? Infinity) &&
          write.endMs < seen.repairMs,
      ).length,
    },
    reads: {
      answered: reads.filter(isAcknowledged).length,
      failed: reads.filter((read) => !isAcknowledged(read)).length,
      // The final check of the data counts as a read as well.
      stale:
        reads.filter(({ outcome }) => outcome.kind === 'acknowledged' && outcome.isStale).length +
        (seen.vanishedWrites?.length ?? 0),
    },
    errors: countErrors(operations),
    latency: latencyOf(operations),
    phases: [...serverPhases, ...clientPhases(seen, measured)],
    promotions: Math.max(promotionsIn(seen.mode, afterFault), failoverMs === null ? 0 : 1),
    attempts: afterFault.filter(({ event }) => event === 'attempt-started').length,
    repairAtMs: rounded(seen.repairMs - faultMs),
    stallMs: rounded(seen.stallMs),
    throughput: throughputOf(operations, seen),
    beforeFault:
      seen.writesPerSecond === undefined
        ? null
        : {
            writesPerSecond: seen.writesPerSecond,
            latency: latencyOf(operations.filter((each) => each.endMs < faultMs)),
          },
    ...(seen.check === undefined ? {} : { check: seen.check }),
    evidence,
  };
  if (seen.program === undefined) return result;
  const { output, ...program } = seen.program.result;
  const hasFailed =
    program.hasExitedEarly || program.exitStatus || evidence.stuck !== null || result.windowMs === null;
  return { ...result, program: hasFailed ? { ...program, output } : program };
}

/** Attributes a proxy's acknowledgement to a server: before the promotion it comes from the faulted master. */
function withServer(operation: Operation, faulted: string, promotedMs: number | null): Operation {
  const { outcome, endMs } = operation;
  const isEarly =
    outcome.kind === 'acknowledged' && outcome.server === PROXY && endMs < (promotedMs ?? Infinity);
  return isEarly ? { ...operation, outcome: { ...outcome, server: faulted } } : operation;
}

/**
 * The longest time without an acknowledged write that ends after the fault. Null when no write was acknowledged after
 * the end of the fault.
 */
export function unavailableMs(
  writes: readonly Operation[],
  { faultMs, repairMs }: Pick<Observation, 'faultMs' | 'repairMs'>,
): number | null {
  const times = writes
    .filter(isAcknowledged)
    .map(({ endMs }) => endMs)
    .sort((a, b) => a - b);
  const lastMs = times.at(-1);
  if (lastMs === undefined || lastMs < repairMs) return null;
  // Failed writes at the end extend the time as well.
  times.push(
    maxOf(
      writes.map(({ dueMs }) => dueMs),
      lastMs,
    ),
  );
  return maxGapMs(times, faultMs);
}

/**
 * Like {@link unavailableMs}, for the user's program. The program may exit before the fault ends, and sends nothing while it hangs, so the
 * time until its exit counts. So does the pause in each of its regular writes.
 */
function programPauseMs(
  writes: readonly Operation[],
  seen: Observation,
  promotedMs: number | null,
): number | null {
  const { fault, faultMs, faulted, repairMs, restoredMs, endMs } = seen;
  // From this time on, a write to the faulted master shows that the program has recovered from the fault.
  const recoveryMs =
    needsFailover(fault) || promotedMs !== null
      ? repairMs
      : (restoredMs ?? faultMs + (repairMs - faultMs) / 2);
  const acknowledged = writes.filter(isAcknowledged);
  const hasRecovered = acknowledged.some(
    (write) => write.endMs >= (writtenTo(write) === faulted.address ? recoveryMs : faultMs),
  );
  if (!hasRecovered) return null;
  const times = [...acknowledged.map((write) => write.endMs), endMs].sort((a, b) => a - b);
  const timesOf = (command: string): number[] =>
    acknowledged.filter((write) => activitiesOf(write).includes(command)).map((write) => write.endMs);
  return maxOf(
    [times, ...regularWrites(acknowledged, faultMs).map(timesOf)].map((each) => maxGapMs(each, faultMs)),
  );
}

/** The longest gap between two consecutive times that ends after the fault. */
function maxGapMs(times: readonly number[], faultMs: number): number {
  let maxMs = 0;
  for (let i = 1; i < times.length; i++) {
    if (times[i]! >= faultMs) maxMs = Math.max(maxMs, times[i]! - times[i - 1]!);
  }
  return rounded(maxMs);
}

/**
 * The phases that clients notice: the first write on another server, the last client's move to that server, and all members being in sync
 * again.
 */
function clientPhases(seen: Observation, affected: readonly Operation[]): PhaseMark[] {
  const { faultMs, faulted, rejoinedMs } = seen;
  const firstByClient = new Map<number, number>();
  for (const write of affected) {
    const server = writtenTo(write);
    if (write.endMs < faultMs || server === null || server === faulted.address) continue;
    const known = firstByClient.get(write.client) ?? Infinity;
    firstByClient.set(write.client, Math.min(known, write.endMs));
  }
  const marks: PhaseMark[] = [];
  if (firstByClient.size > 0) {
    const times = [...firstByClient.values()];
    marks.push({ phase: 'first-write', observer: 'clients', atMs: rounded(minOf(times) - faultMs) });
    if (firstByClient.size === new Set(affected.map(({ client }) => client)).size) {
      marks.push({
        phase: 'clients-moved',
        observer: 'clients',
        atMs: rounded(maxOf(times) - faultMs),
      });
    }
  }
  if (rejoinedMs !== null)
    marks.push({ phase: 'rejoined', observer: 'all', atMs: rounded(rejoinedMs - faultMs) });
  return marks;
}

function latencyOf(operations: readonly Operation[]): LatencyPoint[] {
  const latencies = operations
    .filter(isAcknowledged)
    .map(({ endMs, dueMs }) => Math.max(1, Math.round((endMs - dueMs) * MICROSECONDS)));
  const values = valuesAtPercentiles(latencies, PERCENTILES);
  return PERCENTILES.map((percentile, index) => ({ percentile, ms: values[index]! / MICROSECONDS }));
}

function throughputOf(operations: readonly Operation[], { faultMs, endMs }: Observation): Throughput {
  const times = operations.map((operation) => Math.min(operation.endMs, endMs) - faultMs);
  const fromMs = Math.floor(Math.min(0, minOf(times)) / BUCKET_MS) * BUCKET_MS;
  const count = Math.floor((Math.max(0, endMs - faultMs) - fromMs) / BUCKET_MS) + 1;
  const acknowledged = new Array<number>(count).fill(0);
  const failed = new Array<number>(count).fill(0);
  operations.forEach((operation, index) => {
    const bucket = Math.floor((times[index]! - fromMs) / BUCKET_MS);
    const counts = isAcknowledged(operation) ? acknowledged : failed;
    counts[bucket]!++;
  });
  return { bucketMs: BUCKET_MS, fromMs, acknowledged, failed };
}

function countErrors(operations: readonly Operation[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { outcome } of operations) {
    if (outcome.kind === 'failed') counts[outcome.error] = (counts[outcome.error] ?? 0) + 1;
  }
  return counts;
}

function isAcknowledged({ outcome }: Operation): boolean {
  return outcome.kind === 'acknowledged';
}
