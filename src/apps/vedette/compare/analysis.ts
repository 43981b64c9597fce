/** Computes the figures of a trial from its observations. Pure. */
import { build } from 'hdr-histogram-js';
import { maxOf, minOf } from '../../../base/platform/arrays.js';
import type { Observation, ProgramObservation } from './observation.js';
import type { Operation } from './operations.js';
import { phasesOf, promotionsIn } from './phases.js';
import { rounded } from './statistics.js';
import type { LatencyPoint, PhaseMark, Throughput, TrialResult } from './results.js';

const BUCKET_MS = 50;
const PERCENTILES = [0, 25, 50, 75, 90, 95, 99, 99.5, 99.9, 99.99, 100];
/** The histogram counts whole microseconds. */
const MICROSECONDS = 1000;

export function analyse(seen: Observation): TrialResult {
  const { operations, faultMs, faulted } = seen;
  const writes = operations.filter(({ kind }) => kind === 'write');
  const reads = operations.filter(({ kind }) => kind === 'read');
  const affected = writes.filter(({ number }) => seen.isAffected(number));
  const others = writes.filter(({ number }) => !seen.isAffected(number));
  const isMeasured = ({ client }: Operation): boolean => seen.isMeasured(client);
  const phases = [
    ...phasesOf(seen.mode, seen.events, faulted.address, faultMs),
    ...clientPhases(seen, affected.filter(isMeasured)),
  ];
  const promotedAtMs = phases.find(({ phase }) => phase === 'promoted')?.atMs ?? Infinity;
  const afterFault = seen.events.filter(({ atMs }) => atMs >= faultMs);
  return {
    windowMs:
      seen.program === undefined
        ? unavailableMs(affected.filter(isMeasured), seen)
        : programPauseMs(affected, seen, seen.program),
    otherKeysWindowMs: others.length === 0 ? null : unavailableMs(others.filter(isMeasured), seen),
    writes: {
      acknowledged: writes.filter(isAcknowledged).length,
      failed: writes.filter((write) => !isAcknowledged(write)).length,
      lost: seen.lostWrites.length,
      ...(seen.repeatedWrites === undefined ? {} : { twice: seen.repeatedWrites }),
      onOldMaster: affected.filter(
        (write) =>
          serverOf(write) === faulted.address &&
          write.endMs - faultMs > promotedAtMs &&
          write.endMs < seen.repairMs,
      ).length,
    },
    reads: {
      answered: reads.filter(isAcknowledged).length,
      failed: reads.filter((read) => !isAcknowledged(read)).length,
      // The last look at the data is a read as well.
      stale:
        reads.filter(({ outcome }) => outcome.kind === 'acknowledged' && outcome.isStale).length +
        seen.vanishedWrites.length,
    },
    errors: countErrors(operations),
    latency: latencyOf(operations),
    phases,
    promotions: promotionsIn(seen.mode, afterFault),
    attempts: afterFault.filter(({ event }) => event === 'attempt-started').length,
    repairAtMs: rounded(seen.repairMs - faultMs),
    stallMs: rounded(seen.stallMs),
    throughput: throughputOf(operations, faultMs),
    beforeFault:
      seen.writesPerSecond === null
        ? null
        : {
            writesPerSecond: seen.writesPerSecond,
            latency: latencyOf(operations.filter(({ endMs }) => endMs < faultMs)),
          },
    ...(seen.program === undefined ? {} : { program: seen.program.result }),
  };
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
  times.push(Math.max(lastMs, maximumOf(writes.map(({ dueMs }) => dueMs))));
  return longestGapMs(times, faultMs);
}

/**
 * Like {@link unavailableMs} for the user's program. It may end before the fault does, and it sends nothing while it hangs, so the
 * time until its end counts.
 */
function programPauseMs(
  writes: readonly Operation[],
  { faultMs, faulted }: Observation,
  { endMs, recoveryMs }: ProgramObservation,
): number | null {
  const acknowledged = writes.filter(isAcknowledged);
  const hasRecovered = acknowledged.some(
    (write) => write.endMs >= (serverOf(write) === faulted.address ? recoveryMs : faultMs),
  );
  if (!hasRecovered) return null;
  const times = [...acknowledged.map((write) => write.endMs), endMs].sort((a, b) => a - b);
  return longestGapMs(times, faultMs);
}

/** The longest time between two neighbours that ends after the fault. */
function longestGapMs(times: readonly number[], faultMs: number): number {
  let longestMs = 0;
  for (let i = 1; i < times.length; i++) {
    if (times[i]! >= faultMs) longestMs = Math.max(longestMs, times[i]! - times[i - 1]!);
  }
  return rounded(longestMs);
}

/**
 * The phases that clients notice: the first write on another server, the moment when the last client has moved there,
 * and the moment when all members are synchronised again.
 */
function clientPhases(seen: Observation, affected: readonly Operation[]): PhaseMark[] {
  const { faultMs, faulted, rejoinedMs } = seen;
  const firstByClient = new Map<number, number>();
  for (const write of affected) {
    const server = serverOf(write);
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
  const histogram = build({ highestTrackableValue: 3_600_000_000, numberOfSignificantValueDigits: 3 });
  for (const operation of operations) {
    if (!isAcknowledged(operation)) continue;
    histogram.recordValue(Math.max(1, Math.round((operation.endMs - operation.dueMs) * MICROSECONDS)));
  }
  return PERCENTILES.map((percentile) => ({
    percentile,
    ms:
      (percentile === 0 ? histogram.minNonZeroValue : histogram.getValueAtPercentile(percentile)) /
      MICROSECONDS,
  }));
}

function throughputOf(operations: readonly Operation[], faultMs: number): Throughput {
  const times = operations.map(({ endMs }) => endMs - faultMs);
  const fromMs = Math.floor(minimumOf(times) / BUCKET_MS) * BUCKET_MS;
  const count = Math.floor((maximumOf(times) - fromMs) / BUCKET_MS) + 1;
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

function serverOf({ outcome }: Operation): string | null {
  return outcome.kind === 'acknowledged' ? outcome.server : null;
}

/** `maxOf(numbers)` fails on large arrays. */
function maximumOf(numbers: readonly number[]): number {
  return numbers.reduce((greatest, each) => Math.max(greatest, each), -Infinity);
}

function minimumOf(numbers: readonly number[]): number {
  return numbers.reduce((least, each) => Math.min(least, each), Infinity);
}
