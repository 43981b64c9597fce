/**
 * Runs one trial: starts a topology and the workload, applies the fault, ends it, waits for the recovery, and checks
 * which writes are missing.
 */
import type { ClientPlatform } from '../../../client/connection.js';
import { LocalObserver } from '../../../operations/monitoring/live/local-observer.js';
import type { LiveStep } from '../../../operations/monitoring/live/signs.js';
import { pushAll } from '../../../base/platform/arrays.js';
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { connectingFrom, FaultNetwork } from '../../topologies/fault-network.js';
import { waitUntil } from '../../topologies/wait.js';
import { electionRetryMs } from './budget.js';
import {
  CUT_OFF_SIDE,
  injectFault,
  MAJORITY_SIDE,
  needsNetwork,
  endFault,
  type FaultContext,
} from './faults.js';
import { measureFullSpeed } from './full-speed.js';
import type { Interruption } from './interruption.js';
import type { Observation, TimedEvent } from './observation.js';
import { keyOf, runsOf } from './operations.js';
import { dividesClients, timeoutMsOf, type Column, type CompareSettings, type Mode } from './settings.js';
import { serverName, startSubject, type ClientGroup, type Subject } from './subject.js';
import { Workload, type Answer, type WorkloadClient } from './workload.js';

/** Time before the fault. */
export const WARM_UP_MS = 1000;
/** The fault begins at a random moment in this time, because its effect depends on the time since the last ping. */
export const FAULT_TIME_RANGE_MS = 1000;
/** Time between the failover and the end of the fault. */
export const AFTER_FAILOVER_MS = 1000;
/** Time after the timeout in which an expected failover must happen, if the first election has a winner. */
const FAILOVER_LIMIT_MS = 20_000;
/** A trial also waits for so many further elections. Votes split easily when one of three sentinels is dead. */
const REPEATED_ELECTIONS = 3;
/** Time after the end of the fault in which all clients must be able to write. */
const RECOVERY_LIMIT_MS = 30_000;
/** The workload continues for this time after all clients can write again, to show effects of the recovery. */
export const AFTER_RECOVERY_MS = 1500;
export const REJOIN_LIMIT_MS = 60_000;
const ANSWER_LIMIT_MS = 5000;
/** Number of parallel reads in the check for lost writes. */
const VERIFY_BATCH = 200;
const VERIFY_ATTEMPTS = 50;
const VERIFY_RETRY_MS = 100;

export interface Trial {
  readonly observation: Observation;
  /** The version that the servers report. */
  readonly version: string;
}

/** @throws Interrupted after the topology has been closed */
export async function runTrial(
  platform: Platform,
  column: Column,
  settings: CompareSettings,
  interruption: Interruption,
): Promise<Trial> {
  const network = needsNetwork(settings.fault) ? new FaultNetwork(platform) : undefined;
  const subject = await startSubject(platform, column, settings, network);
  const observer = new LocalObserver(platform, subject.topology);
  const groups: ClientGroup[] = [];
  try {
    interruption.check();
    const version = await versionOf(subject, column);
    const observation = await interruption.unless(
      observe(platform, column, settings, subject, observer, network, groups, interruption),
    );
    return { observation, version };
  } finally {
    for (const group of groups) group.close();
    observer.stop();
    await subject.topology.close();
  }
}

async function observe(
  platform: Platform,
  column: Column,
  settings: CompareSettings,
  subject: Subject,
  observer: LocalObserver,
  network: FaultNetwork | undefined,
  groups: ClientGroup[],
  interruption: Interruption,
): Promise<Observation> {
  const { fault, rate, clients: clientCount, variants } = settings;
  const { mode, durability } = column;
  const timeoutMs = timeoutMsOf(settings, mode);
  const master = subject.masters[0]!;
  const isAffected = (number: number): boolean => subject.shardOf(keyOf(number)) === 0;
  const nowMs = (): number => platform.clock.monotonicMs();
  const sides = dividesClients(fault) ? [MAJORITY_SIDE, CUT_OFF_SIDE] : [MAJORITY_SIDE];
  const counts = sides.map((_, index) => Math.ceil((clientCount - index) / sides.length));
  for (const [index, side] of sides.entries()) {
    groups.push(await subject.openClients(platformOf(platform, network, side), counts[index]!));
  }
  const clients = groups.flatMap((group) => group.clients);
  const measuredGroup = fault === 'partition-client' ? 1 : 0;
  const measured = new Set(groups[measuredGroup]!.clients);

  const steps: LiveStep[] = [];
  observer.on('step', (step) => step.detail !== null && steps.push(step));
  await observer.start();
  const writesPerSecond = durability === null ? null : await measureFullSpeed(platform, clients);
  const countsRepeats = variants.includes('proxied');
  const workload = new Workload(platform, clients, rate, countsRepeats ? 'APPEND' : 'SET');
  workload.start();
  await delay(platform.timers, WARM_UP_MS + platform.random.integer(FAULT_TIME_RANGE_MS));

  const faultMs = nowMs();
  const oldMaster = serverName(master);
  /** Waits until this number of clients have written to keys of the faulted master, or for the time limit. */
  const waitForWriters = async (
    count: number,
    limitMs: number,
    isCounted: (server: string) => boolean = () => true,
  ): Promise<void> => {
    const writers = new Set<number>();
    let seen = workload.operations.length;
    const missing = (): string | null => {
      for (const { kind, number, client, outcome } of workload.operations.slice(seen)) {
        if (kind !== 'write' || outcome.kind !== 'acknowledged' || !isAffected(number)) continue;
        if (isCounted(outcome.server)) writers.add(client);
      }
      seen = workload.operations.length;
      return writers.size >= count ? null : `${writers.size} of ${count} clients write`;
    };
    await waitUntil(platform, limitMs, () => Promise.resolve(missing())).catch(() => undefined);
  };
  const context: FaultContext = {
    platform,
    control: subject.control,
    master,
    strandedClients: CUT_OFF_SIDE,
    timeoutMs,
    column,
    interruption,
    failedOver: async () => {
      // If no replica takes over, the trial continues, and the results show that.
      await waitForWriters(1, failoverLimitMs(mode, timeoutMs), (server) => server !== oldMaster);
      await delay(platform.timers, AFTER_FAILOVER_MS);
    },
  };
  await injectFault(fault, context);
  const repairMs = nowMs();
  await endFault(context);
  const rejoined = subject.waitReady(REJOIN_LIMIT_MS).then(nowMs, () => null);
  await waitForWriters(clients.length, RECOVERY_LIMIT_MS);
  await delay(platform.timers, AFTER_RECOVERY_MS);
  workload.stop();
  await waitUntil(platform, ANSWER_LIMIT_MS, () =>
    Promise.resolve(workload.pendingCount === 0 ? null : `${workload.pendingCount} operations unanswered`),
  );
  const rejoinedMs = await rejoined;
  observer.stop();

  return {
    mode,
    operations: workload.operations,
    ...(await checkWrites(platform, workload, clients[0]!, countsRepeats)),
    isAffected,
    isMeasured: (client) => measured.has(clients[client]!),
    stallMs: workload.stallMs,
    events: timedEvents(platform, observer, steps),
    faulted: { address: oldMaster },
    faultMs,
    repairMs,
    rejoinedMs,
    writesPerSecond,
  };
}

export async function versionOf({ masters }: Subject, { engine }: Column): Promise<string> {
  // Valkey's `redis_version` is always 7.2.4.
  const field = engine.product?.name === 'Valkey' ? 'valkey_version' : 'redis_version';
  return (await masters[0]!.info(field, 'server')) ?? 'unknown';
}

/** The time from a fault in which an expected failover must happen. */
export function failoverLimitMs(mode: Mode, timeoutMs: number): number {
  return timeoutMs + FAILOVER_LIMIT_MS + REPEATED_ELECTIONS * electionRetryMs(mode, timeoutMs);
}

/** The steps with monotonic times, and with the names of their observers. */
export function timedEvents(
  { clock }: Platform,
  observer: LocalObserver,
  steps: readonly LiveStep[],
): TimedEvent[] {
  const toMonotonicMs = clock.monotonicMs() - clock.nowMs();
  return steps.map((step) => ({
    ...step,
    atMs: step.timeMs + toMonotonicMs,
    observer: observer.nameOf(step.observer),
  }));
}

/** The platform with the network as a process on that side sees it. */
function platformOf(
  platform: Platform,
  network: FaultNetwork | undefined,
  side: string,
): ClientPlatform & Platform {
  if (network === undefined) return platform;
  const sourceAddress = network.hostOfClients(side);
  return { ...platform, network: connectingFrom(platform.network, sourceAddress) };
}

/** The acknowledged writes that are missing, and those without a reply that a client has read before. Also those that ran twice. */
async function checkWrites(
  platform: Platform,
  workload: Workload,
  client: WorkloadClient,
  countsRepeats: boolean,
): Promise<Pick<Observation, 'lostWrites' | 'vanishedWrites' | 'repeatedWrites'>> {
  const acknowledged = new Set(workload.acknowledged);
  const writes = workload.operations.filter(({ kind }) => kind === 'write').map(({ number }) => number);
  const checked = countsRepeats ? writes : [...workload.known];
  let repeatedWrites = 0;
  const missing: number[] = [];
  for (let first = 0; first < checked.length; first += VERIFY_BATCH) {
    const batch = checked.slice(first, first + VERIFY_BATCH);
    const values = await Promise.all(batch.map((number) => read(platform, client, keyOf(number))));
    const runs = batch.map((number, index) => runsOf(number, values[index]));
    pushAll(
      missing,
      batch.filter((number, index) => runs[index] === 0 && workload.known.has(number)),
    );
    repeatedWrites += runs.filter((count) => count > 1).length;
  }
  return {
    lostWrites: missing.filter((number) => acknowledged.has(number)),
    vanishedWrites: missing.filter((number) => !acknowledged.has(number)),
    ...(countsRepeats ? { repeatedWrites } : {}),
  };
}

/** @throws Error when no server replies */
async function read(platform: Platform, client: WorkloadClient, key: string): Promise<unknown> {
  let answer: Answer | null = null;
  for (let attempt = 0; attempt < VERIFY_ATTEMPTS; attempt++) {
    answer = await new Promise<Answer>((resolve) => client.command(['GET', key], resolve));
    if (answer.kind === 'reply') return answer.value;
    await delay(platform.timers, VERIFY_RETRY_MS);
  }
  throw new Error(`${key} cannot be read: ${answer?.kind === 'error' ? answer.error : ''}`);
}
