/**
 * Runs one trial: starts a topology and its clients, applies the fault, ends it, waits for the recovery, and checks the data. It only
 * collects evidence, which `verdict/` judges.
 */
import { delay } from '../../../../base/platform/delay.js';
import type { Timer } from '../../../../base/platform/platform.js';
import { LabError } from '../../../topologies/errors.js';
import { GUARDS } from '../../../topologies/data-loss-guard-setting.js';
import { canRelay, FaultNetwork } from '../../../topologies/fault-network.js';
import {
  findBlockingLines,
  withBlockingLines,
  type Symptom,
} from '../../../topologies/imported/config-line-diagnosis.js';
import { VolatileDisk } from '../../../topologies/volatile-disk.js';
import { electionRetryMs } from '../expected-outage.js';
import { needsFailover, timeoutMsOf, type Fault } from '../settings.js';
import { promotedMsOf, promotionsOf } from '../verdict/failover-phases.js';
import { hasUnsyncedWrites } from './configuration.js';
import { endFault, injectFault, LASTING_TIMEOUTS, needsNetwork } from './faults.js';
import { unlessInterrupted } from './interruption.js';
import type { Load, OpenLoad, TrialContext } from './load.js';
import type { Observation, TimedEvent } from './observation.js';
import { writtenTo, type Lag } from './operations.js';
import { Recovery, type Disruption } from './recovery.js';
import { serverName, startTrialTopology } from './trial-topology.js';
import { runUserCheck } from './user-check-command.js';

const WARM_UP_MS = 1000;
/** The fault begins at a random time within this range, because its effect depends on the time since the last ping. */
const FAULT_TIME_RANGE_MS = 1000;
/** Time between the clients' move to the new master and the end of the fault. */
const AFTER_FAILOVER_MS = 1000;
/** The clients continue for this time after they can write again, to show effects of the recovery. */
const AFTER_RECOVERY_MS = 1500;
/** An expected failover must happen within twice the timeout plus this time, if the first election has a winner. */
const FAILOVER_LIMIT_MS = 10_000;
/** A trial also waits for this many additional elections, because votes split easily when one of three sentinels is dead. */
const REPEATED_ELECTIONS = 3;
const REJOIN_LIMIT_MS = 60_000;
const CHECK_INTERVAL_MS = 10;
/** Each check of the recovery goes through all connections that the program has had. */
const RECOVERY_INTERVAL_MS = 100;
/** Each part of a program has its own time, which begins with its first attempt. All parts together get this multiple of it. */
const MAX_HOLDS = 4;
/** The members' roles are polled rarely enough not to slow the failover down. */
const ROLES_INTERVAL_MS = 500;
const FORMER_STATES: Partial<Record<Fault, Disruption['formerState']>> = {
  kill: 'dead',
  'sentinel-kill': 'dead',
  manual: 'connected',
  restart: 'connected',
};

/** A trial whose fault did not happen as intended. It says nothing, and is repeated. */
export class UnprovenFault extends Error {
  override readonly name = 'UnprovenFault';
}

/** @throws LabError, UnprovenFault, Interrupted; all after the topology has been closed */
export async function runTrial(
  plan: Omit<TrialContext, 'subject'>,
  openLoad: OpenLoad,
): Promise<{ observation: Observation; version: string }> {
  const { platform, fault, column, settings, interruption } = plan;
  const disk = fault === 'power' && hasUnsyncedWrites(column) ? await VolatileDisk.open(platform) : null;
  const hasRelays = needsNetwork(fault) || (settings.command !== undefined && canRelay(platform));
  try {
    const subject = await startTrialTopology(platform, column, settings, {
      ...(hasRelays ? { network: new FaultNetwork(platform) } : {}),
      ...(disk === null ? {} : { directory: disk.directory }),
    });
    const context = { ...plan, subject };
    const trial = new RunningTrial(context, openLoad(context), disk);
    try {
      interruption.throwIfAborted();
      // Valkey's `redis_version` is always 7.2.4.
      const field = column.engine.product?.name === 'Valkey' ? 'valkey_version' : 'redis_version';
      const version = (await subject.masters[0]!.info(field, 'server')) ?? 'unknown';
      return { observation: await unlessInterrupted(interruption, trial.observe()), version };
    } finally {
      await trial.close();
    }
  } finally {
    await disk?.close();
  }
}

class RunningTrial {
  private readonly events: TimedEvent[] = [];
  /** The longest time since the fault for which this process was blocked, or got no CPU. */
  private stallMs = 0;
  private stallTimer: Timer | null = null;
  private readonly timeoutMs: number;
  private readonly blockingLines = new Set<string>();
  private faulted: Observation['faulted'] = { address: '', shard: 0, servers: [] };

  constructor(
    private readonly context: TrialContext,
    private readonly load: Load,
    private readonly disk: VolatileDisk | null,
  ) {
    const { platform, subject, settings, column } = context;
    const { clock } = platform;
    this.timeoutMs = timeoutMsOf(settings, column.mode);
    subject.observer.on('step', (step) => {
      if (step.detail === null) return;
      const atMs = step.timeMs + clock.monotonicMs() - clock.nowMs();
      this.events.push({ ...step, atMs, observer: subject.observer.nameOf(step.observer) });
    });
  }

  async observe(): Promise<Observation> {
    const { load, timeoutMs, disk } = this;
    const { platform, fault, column, settings, subject, interruption } = this.context;
    const { control, observer } = subject;
    await observer.start();
    await load.start();
    await delay(platform.timers, WARM_UP_MS + platform.random.integer(FAULT_TIME_RANGE_MS));
    const shard = load.chooseShard();
    const master = subject.masters[shard]!;
    const servers = [master, ...(await control.roles.replicasOf(master))].map(({ name }) => name);
    this.faulted = { address: serverName(master), shard, servers };
    await control.roles.recordMasters();
    if (this.events.some(({ event }) => event === 'promoted' || event === 'switched'))
      throw new UnprovenFault(
        'The servers failed over before the fault. Raise --down-after, or use an idle machine.',
      );
    const { strandedClients } = load;
    const faults = { platform, control, master, strandedClients, timeoutMs, disk, interruption };

    const faultMs = this.nowMs();
    let tickMs = faultMs;
    this.stallTimer = platform.timers.every(CHECK_INTERVAL_MS, () => {
      this.stallMs = Math.max(this.stallMs, this.nowMs() - tickMs - CHECK_INTERVAL_MS);
      tickMs = this.nowMs();
    });
    await injectFault(fault, faults).catch(async (error: unknown) => {
      const { sources } = column.engine.imported ?? {};
      throw await withBlockingLines(error, sources, control.topology.members, 'failover');
    });
    const injectedMs = this.nowMs();
    const hasGuards = master.configured(GUARDS) !== 'no';
    const restart =
      fault === 'restart' ? { tookMs: master.respondedAtMs! - faultMs, timeoutMs, hasGuards } : undefined;
    const failoverMs = fault === 'power' ? null : await this.waitForFailover(faultMs);
    // The return of the former master would hide a client that does not follow the failover.
    const recovery = failoverMs === null ? null : this.recoveryOf(faultMs, failoverMs, this.faulted.address);
    let lag = recovery && (await this.waitForClients(recovery));
    if (failoverMs !== null) await delay(platform.timers, AFTER_FAILOVER_MS);
    const repairMs = this.nowMs();
    await this.explain('writes');
    await endFault(faults);
    const rejoinedMs = await this.waitForRejoin(failoverMs);
    if (failoverMs === null && !needsFailover(fault))
      lag = await this.waitForClients(
        this.recoveryOf(faultMs, restart === undefined ? repairMs : injectedMs, null),
      );
    // After a failover without a wait for the former master, the clients have already written again.
    if (failoverMs === null ? lag?.stuck === undefined : settings.waitsForRejoin || rejoinedMs !== null)
      await this.waitForWrites();
    if (recovery !== null && lag?.stuck === undefined && load.connections !== undefined) {
      recovery.repair(repairMs);
      const later = await this.waitForClients(recovery, repairMs);
      if (lag === null || later?.stuck !== undefined) lag = later;
    }
    const { stallMs } = this;
    const report = await load.finish();
    observer.stop();

    const restored: Partial<Record<typeof fault, number | null>> = {
      restart: injectedMs,
      power: rejoinedMs,
      'partition-client': repairMs,
    };
    return {
      ...report,
      mode: column.mode,
      fault,
      operations: load.operations,
      events: this.events,
      faulted: this.faulted,
      faultMs,
      failoverMs,
      repairMs,
      lag,
      restart,
      restoredMs: restored[fault] ?? null,
      rejoinedMs,
      stallMs,
      blockingLines: [...this.blockingLines],
      ...(settings.check === undefined ? {} : { check: await runUserCheck(this.context, settings.check) }),
    };
  }

  async close(): Promise<void> {
    const { subject } = this.context;
    this.stallTimer?.cancel();
    await this.load.close();
    subject.observer.stop();
    await subject.topology.close();
  }

  /** Resolves with the time at which a new master was known, or with null when the fault has lasted long enough without one. */
  private async waitForFailover(faultMs: number): Promise<number | null> {
    const { timeoutMs } = this;
    const { fault, column, subject } = this.context;
    let polledAtMs = faultMs;
    const hasFailedOver = async (): Promise<boolean> => {
      if (promotedMsOf(promotionsOf(column.mode, this.events, this.faulted)) !== null) return true;
      if (this.nowMs() - polledAtMs < ROLES_INTERVAL_MS) return false;
      polledAtMs = this.nowMs();
      // A member that is starting or stepping down may not respond.
      const [successor] = await Promise.allSettled([subject.roles.successor()]);
      const found = successor.status === 'fulfilled' ? successor.value : '';
      return typeof found !== 'string' && this.faulted.servers.includes(found.name);
    };
    const within = async (limitMs: number): Promise<number | null> =>
      (await this.until(limitMs, hasFailedOver)) ? this.nowMs() : null;
    if (!needsFailover(fault)) return within(fault === 'flap' ? 0 : LASTING_TIMEOUTS * timeoutMs);
    const failoverMs = await within(2 * timeoutMs + FAILOVER_LIMIT_MS);
    if (failoverMs !== null || (await this.explain('failover'))) return failoverMs;
    return within(FAILOVER_LIMIT_MS + REPEATED_ELECTIONS * electionRetryMs(column.mode, timeoutMs));
  }

  private recoveryOf(faultMs: number, fromMs: number, former: string | null): Recovery {
    const { fault, column } = this.context;
    return new Recovery(this.load.operations, {
      shard: this.faulted.shard,
      faultMs,
      fromMs,
      holdMs: this.load.holdMs,
      former,
      formerState: FORMER_STATES[fault] ?? 'cut-off',
      isCluster: column.mode === 'cluster',
    });
  }

  /** Waits until the clients have recovered, or until the time of one that lags is up. Resolves with that lag. */
  private async waitForClients(recovery: Recovery, startMs = this.nowMs()): Promise<Lag | null> {
    const { load } = this;
    let lag: Lag | null = null;
    const isOver = (): boolean => {
      lag = recovery.lagAt(this.nowMs(), load.connections?.());
      return lag === null || load.hasEnded || this.nowMs() >= Math.max(startMs, lag.sinceMs) + load.holdMs;
    };
    if (await this.until(MAX_HOLDS * load.holdMs, isOver, RECOVERY_INTERVAL_MS)) return lag;
    throw new UnprovenFault('The program was still recovering at the end of the trial. Raise --hold.');
  }

  /** Resolves with the time at which the former master had rejoined, or with null if that was not within the trial. */
  private async waitForRejoin(failoverMs: number | null): Promise<number | null> {
    const { operations } = this.load;
    const { settings, subject } = this.context;
    const repairedAt = operations.length;
    if (!settings.waitsForRejoin && failoverMs !== null) {
      await this.waitForWrites();
      // Until the former master becomes a replica, it may acknowledge writes that are later lost.
      if (!operations.slice(repairedAt).some((each) => writtenTo(each) === this.faulted.address)) return null;
    }
    try {
      await subject.waitReady(REJOIN_LIMIT_MS);
      return this.nowMs();
    } catch (error) {
      if (error instanceof LabError && error.code === 'NOT_READY') return null;
      throw error;
    }
  }

  /** Waits until each client has written again to the keys of the faulted master, and lets them go on for a moment. */
  private async waitForWrites(): Promise<void> {
    const { load, faulted } = this;
    const writers = new Set<number>();
    let seen = load.operations.length;
    await this.until(load.holdMs, () => {
      for (const each of load.operations.slice(seen, (seen = load.operations.length)))
        if (each.shard === faulted.shard && writtenTo(each) !== null) writers.add(each.client);
      return load.hasEnded || writers.size >= load.clientCount;
    });
    await delay(this.context.platform.timers, AFTER_RECOVERY_MS);
  }

  /** Looks for lines of the user's files that explain the symptom. Resolves to whether there are any. */
  private async explain(symptom: Symptom): Promise<boolean> {
    const { column, subject } = this.context;
    const operations = symptom === 'writes' ? this.load.operations : [];
    const errors = new Set(operations.map(({ outcome }) => (outcome.kind === 'failed' ? outcome.error : '')));
    const { sources } = column.engine.imported ?? {};
    const lines = await findBlockingLines(sources, subject.topology.members, symptom, [...errors].join(' '));
    for (const line of lines) this.blockingLines.add(line);
    return lines.length > 0;
  }

  /** Resolves to false at the time limit. @throws Interrupted */
  private async until(
    limitMs: number,
    condition: () => boolean | Promise<boolean>,
    intervalMs = CHECK_INTERVAL_MS,
  ): Promise<boolean> {
    const { platform, interruption } = this.context;
    const endMs = this.nowMs() + limitMs;
    while (!(await condition())) {
      interruption.throwIfAborted();
      if (this.nowMs() >= endMs) return false;
      await delay(platform.timers, intervalMs);
    }
    return true;
  }

  private nowMs(): number {
    return this.context.platform.clock.monotonicMs();
  }
}
