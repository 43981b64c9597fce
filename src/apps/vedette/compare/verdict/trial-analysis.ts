/** Computes the figures of a trial from its observations. Pure. */
import { maxOf, minOf } from '../../../../base/platform/arrays.js';
import { valuesAtPercentiles } from '../../../../base/platform/node/histogram.js';
import type { LatencyPoint, Phase, PhaseMark, Throughput, TrialResult } from '../results.js';
import { needsFailover } from '../settings.js';
import { rounded, tally } from '../topology-statistics.js';
import type { Observation } from '../trial/observation.js';
import { activitiesOf, PROXY, Routine, writtenTo, type Operation } from '../trial/operations.js';
import { evidenceOf } from './failure-evidence.js';
import { phasesOf, promotedMsOf, promotionsOf } from './failover-phases.js';

const BUCKET_MS = 50;
const PERCENTILES = [0, 25, 50, 75, 90, 95, 99, 99.5, 99.9, 99.99, 100];
/** The histogram counts whole microseconds. */
const MICROSECONDS = 1000;

export function analyze(observation: Observation): TrialResult {
  const { faultMs, faulted, failoverMs, measuredClients, endMs } = observation;
  const serverPhases = phasesOf(observation.mode, observation.events, faulted.address, faultMs);
  const promotions = promotionsOf(observation.mode, observation.events, faulted);
  // The trial also polls the roles, and may find a promotion of which the observer has not heard.
  if (failoverMs !== null && promotedMsOf(promotions) === null)
    promotions.push({ atMs: failoverMs, isOfFaultedShard: true });
  const promotedMs = promotedMsOf(promotions);
  const seen = {
    ...observation,
    operations: observation.operations.map((each) => withServer(each, faulted.address, promotedMs)),
  };
  const operations = seen.operations.filter(
    ({ kind, outcome }) => (kind === 'write' || kind === 'read') && outcome.kind !== 'redirected',
  );
  const writes = operations.filter(({ kind }) => kind === 'write');
  const reads = operations.filter(({ kind }) => kind === 'read');
  // Writes during the program's shutdown count toward the loss, but not toward the times.
  const timed = writes.filter((write) => write.endMs <= endMs || seen.program === undefined);
  const isMeasured = ({ client }: Operation): boolean => measuredClients?.has(client) ?? true;
  const affected = timed.filter(({ shard }) => shard === faulted.shard);
  const others = timed.filter(({ shard }) => shard !== faulted.shard && shard !== null);
  const measured = affected.filter(isMeasured);
  const afterFault = seen.events.filter(({ atMs }) => atMs >= faultMs);
  const evidence = evidenceOf(seen, promotions);
  const gap = seen.program === undefined ? longestGap(measured, seen) : null;
  const lateOnOldMaster = affected.filter(
    (write) => writtenTo(write) === faulted.address && write.endMs > (promotedMs ?? Infinity),
  );
  const result: TrialResult = {
    windowMs:
      seen.program === undefined ? unavailableMs(measured, seen) : programPauseMs(measured, seen, promotedMs),
    otherKeysWindowMs: others.length === 0 ? null : unavailableMs(others.filter(isMeasured), seen),
    keysAffected: gap === null ? undefined : shareAffected(timed.filter(isMeasured), gap),
    writes: {
      acknowledged: writes.filter(isAcknowledged).length,
      failed: writes.filter((write) => !isAcknowledged(write)).length,
      lost: seen.lostWrites.length,
      twice: seen.repeats.count,
      // Behind a proxy only their loss shows that the old master acknowledged them.
      onOldMaster: Math.max(lateOnOldMaster.length, evidence.lost['former-master'] ?? 0),
    },
    reads: {
      answered: reads.filter(isAcknowledged).length,
      failed: reads.filter((read) => !isAcknowledged(read)).length,
      // The final check of the data counts as a read as well.
      stale:
        reads.filter(({ outcome }) => outcome.kind === 'acknowledged' && outcome.isStale).length +
        (seen.vanishedWrites?.length ?? 0),
    },
    errors: Object.fromEntries(
      tally(operations.map(({ outcome }) => (outcome.kind === 'failed' ? { [outcome.error]: 1 } : {}))),
    ),
    latency: latencyOf(operations),
    phases: [...serverPhases, ...clientPhases(seen, measured)],
    promotions: promotions.length,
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
  const { output, ...program } = seen.program;
  const isLagging = (seen.lag?.stuck ?? seen.lag?.idle) !== undefined;
  const hasFailed = program.hasExitedEarly || program.exitStatus || isLagging || result.windowMs === null;
  return { ...result, program: hasFailed ? { ...program, output } : program };
}

/** Attributes a proxy's acknowledgement to a server: before the promotion it comes from the faulted master. */
function withServer(operation: Operation, faulted: string, promotedMs: number | null): Operation {
  const { outcome, endMs } = operation;
  const isEarly =
    outcome.kind === 'acknowledged' && outcome.server === PROXY && endMs < (promotedMs ?? Infinity);
  return isEarly ? { ...operation, outcome: { ...outcome, server: faulted } } : operation;
}

type Gap = readonly [fromMs: number, toMs: number];
type Times = Pick<Observation, 'faultMs' | 'repairMs'>;

export function unavailableMs(writes: readonly Operation[], times: Times): number | null {
  const gap = longestGap(writes, times);
  return gap && rounded(gap[1] - gap[0]);
}

/** Each write of the built-in clients has a key of its own, so this is also the share of the keys. */
function shareAffected(writes: readonly Operation[], [fromMs, toMs]: Gap): number {
  const due = writes.filter(({ dueMs }) => dueMs > fromMs && dueMs < toMs);
  const affected = due.filter((write) => !isAcknowledged(write) || write.endMs >= toMs);
  return Math.round((100 * affected.length) / Math.max(1, due.length)) / 100;
}

/** The longest time without an acknowledged write that ends after the fault. Null when none was acknowledged after the fault's end. */
function longestGap(writes: readonly Operation[], { faultMs, repairMs }: Times): Gap | null {
  const times = writes
    .filter(isAcknowledged)
    .map(({ endMs }) => endMs)
    .sort((a, b) => a - b);
  const lastMs = times.at(-1);
  if (lastMs === undefined || lastMs < repairMs) return null;
  // Failed writes at the end extend the time as well.
  return gapIn(
    [
      ...times,
      maxOf(
        writes.map(({ dueMs }) => dueMs),
        lastMs,
      ),
    ],
    faultMs,
  );
}

/**
 * Like {@link unavailableMs}, for the user's program. The program may exit before the fault ends, and sends nothing while it hangs, so the
 * time until its exit counts. So does the pause in each of its regular writes and messages.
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
  const sent = [
    ...acknowledged,
    ...seen.operations.filter((each) => each.kind === 'publish' && isAcknowledged(each)),
  ];
  const timesOf = (activity: string): number[] =>
    sent.filter((each) => activitiesOf(each).includes(activity)).map((each) => each.endMs);
  const gaps = [times, ...new Routine(sent, faultMs).regular.map(timesOf)].map((each) =>
    gapIn(each, faultMs),
  );
  return rounded(maxOf(gaps.map(([fromMs, toMs]) => toMs - fromMs)));
}

/** The longest gap between two consecutive times that ends after the fault. */
function gapIn(times: readonly number[], faultMs: number): Gap {
  let gap: Gap = [faultMs, faultMs];
  for (let i = 1; i < times.length; i++) {
    if (times[i] >= faultMs && times[i] - times[i - 1] > gap[1] - gap[0]) gap = [times[i - 1], times[i]];
  }
  return gap;
}

/**
 * The phases that clients notice: the first write on another server, the last client's move to that server, and all members being in sync
 * again.
 */
function clientPhases(seen: Observation, affected: readonly Operation[]): PhaseMark[] {
  const { faultMs, faulted, rejoinedMs } = seen;
  const moved = affected.filter(
    (write) => write.endMs >= faultMs && (writtenTo(write) ?? faulted.address) !== faulted.address,
  );
  const timesMs = [...Map.groupBy(moved, ({ client }) => client).values()].map(([first]) => first.endMs);
  const haveAllMoved = timesMs.length === new Set(affected.map(({ client }) => client)).size;
  const mark = (phase: Phase, observer: string, ms: number | null): PhaseMark[] =>
    ms !== null && Number.isFinite(ms) ? [{ phase, observer, atMs: rounded(ms - faultMs) }] : [];
  return [
    ...mark('first-write', 'clients', minOf(timesMs)),
    ...mark('clients-moved', 'clients', haveAllMoved ? maxOf(timesMs) : null),
    ...mark('rejoined', 'all', rejoinedMs),
  ];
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

function isAcknowledged({ outcome }: Operation): boolean {
  return outcome.kind === 'acknowledged';
}
