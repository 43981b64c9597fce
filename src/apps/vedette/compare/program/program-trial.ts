/** Runs one trial with the user's program as its client. The program's connections pass through relays, which record them. */
import { LocalObserver } from '../../../../operations/monitoring/live/local-observer.js';
import type { LiveStep } from '../../../../operations/monitoring/live/signs.js';
import { maxOf } from '../../../../base/platform/arrays.js';
import { delay } from '../../../../base/platform/delay.js';
import type { Platform } from '../../../../base/platform/platform.js';
import { LabError } from '../../../topologies/errors.js';
import { connectingFrom, FaultNetwork } from '../../../topologies/fault-network.js';
import { ReservedPorts } from '../../../topologies/ports/reserved-ports.js';
import { SentinelTopology } from '../../../topologies/sentinel-topology.js';
import { defaultLimitMs } from '../../../topologies/wait.js';
import { expectsNewMaster } from '../budget.js';
import { endFault, injectFault, MAJORITY_SIDE, type FaultContext } from '../faults.js';
import type { Interruption } from '../interruption.js';
import type { Observation } from '../observation.js';
import type { Operation } from '../operations.js';
import { timeoutMsOf, type Column, type CompareSettings, type Program } from '../settings.js';
import { serverName, startSubject, type Subject } from '../subject.js';
import {
  AFTER_FAILOVER_MS,
  AFTER_RECOVERY_MS,
  failoverLimitMs,
  FAULT_TIME_RANGE_MS,
  REJOIN_LIMIT_MS,
  timedEvents,
  versionOf,
  WARM_UP_MS,
  type Trial,
} from '../trial.js';
import { allowingMarkers, checkMarkers } from './lost-writes.js';
import { ProgramSite } from './program-site.js';
import { RunningProgram } from './running-program.js';

/** A program may have to be compiled first, so it gets a multiple of the usual time. */
const START_FACTOR = 4;
const CHECK_INTERVAL_MS = 20;
/** At the end of a trial, a command that has waited so long for its reply has failed. */
const OVERDUE_MS = 5000;

type Settings = CompareSettings & { readonly program: Program };

/** @throws Interrupted after the topology has been closed; LabError NOT_READY if the program does not write */
export async function runProgramTrial(
  platform: Platform,
  column: Column,
  settings: Settings,
  interruption: Interruption,
): Promise<Trial> {
  const network = new FaultNetwork(platform);
  const { imported } = column.engine;
  const engine = { ...column.engine, imported: imported && allowingMarkers(imported) };
  const subject = await startSubject(platform, { ...column, engine }, settings, network);
  const { topology } = subject;
  const ports = new ReservedPorts(platform);
  // The observer has an address of its own, so that its connections are not taken for the program's.
  const machine = {
    ...platform,
    network: connectingFrom(platform.network, network.hostOfClients('observer')),
  };
  const observer = new LocalObserver(platform, {
    members: topology.members,
    logins: topology.logins,
    masterName: topology instanceof SentinelTopology ? topology.masterName : undefined,
    forClients: () => machine,
  });
  let program: RunningProgram | null = null;
  try {
    const version = await versionOf(subject, column);
    const site = await ProgramSite.open(platform, subject, column, network, ports);
    await observer.start();
    interruption.check();
    program = new RunningProgram(platform, settings.program.command, site.variables, topology.guard);
    const trial = new ProgramTrial(platform, subject, site, program, interruption);
    return { observation: await interruption.unless(trial.observe(column, settings, observer)), version };
  } finally {
    await program?.stop();
    observer.stop();
    await topology.close();
    ports.release();
  }
}

class ProgramTrial {
  constructor(
    private readonly platform: Platform,
    private readonly subject: Subject,
    private readonly site: ProgramSite,
    private readonly program: RunningProgram,
    private readonly interruption: Interruption,
  ) {}

  async observe(column: Column, settings: Settings, observer: LocalObserver): Promise<Observation> {
    const { platform, subject, site, program, interruption } = this;
    const { clock, timers } = platform;
    const { traffic } = site;
    const {
      fault,
      program: { holdMs },
    } = settings;
    const timeoutMs = timeoutMsOf(settings, column.mode);
    const steps: LiveStep[] = [];
    observer.on('step', (step) => step.detail !== null && steps.push(step));

    const shard = await this.warmUp();
    const master = subject.masters[shard]!;
    const oldMaster = (site.faultedServer = serverName(master));
    const isAffected = (number: number): boolean => traffic.writes[number]!.shard === shard;
    const context: FaultContext = {
      platform,
      control: subject.control,
      master,
      strandedClients: MAJORITY_SIDE,
      timeoutMs,
      column,
      interruption,
      failedOver: async () => {
        // If no replica takes over, the trial continues, and the results show that.
        await subject.control.waitForFailover(failoverLimitMs(column.mode, timeoutMs)).catch(unlessNotReady);
        // The return of the old master would hide a client that does not follow the failover.
        await this.waitForWrite(holdMs, (number, server) => isAffected(number) && server !== oldMaster);
        await delay(timers, AFTER_FAILOVER_MS);
      },
    };
    const faultMs = clock.monotonicMs();
    await injectFault(fault, context);
    const repairMs = clock.monotonicMs();
    await endFault(context);
    // Until the old master is a replica, it may acknowledge writes that are lost later.
    const [rejoinedMs = null] = await Promise.all([
      subject.waitReady(REJOIN_LIMIT_MS).then(() => clock.monotonicMs(), unlessNotReady),
      this.waitForWrite(holdMs, isAffected),
    ]);
    await delay(timers, AFTER_RECOVERY_MS);
    site.stop(clock.monotonicMs() - OVERDUE_MS);
    await program.stop();
    observer.stop();

    const { lostWrites, uncheckedWrites } = await checkMarkers(subject, traffic);
    const { exitStatus, output, endMs } = program;
    const errorReplies = Object.fromEntries(traffic.errorReplies);
    return {
      mode: column.mode,
      operations: traffic.operations,
      lostWrites,
      vanishedWrites: [],
      isAffected,
      isMeasured: () => true,
      stallMs: 0,
      events: timedEvents(platform, observer, steps),
      faulted: { address: oldMaster },
      faultMs,
      repairMs,
      rejoinedMs,
      writesPerSecond: null,
      program: {
        result: { exitStatus, errorReplies, uncheckedWrites, ...(exitStatus ? { output } : {}) },
        endMs: endMs!,
        recoveryMs: expectsNewMaster(fault, column) ? repairMs : Math.min(repairMs, faultMs + timeoutMs),
      },
    };
  }

  /**
   * Lets the program write for a while.
   * @returns the shard that has got most of its writes
   * @throws LabError NOT_READY
   */
  private async warmUp(): Promise<number> {
    const { platform, program, subject } = this;
    const { traffic } = this.site;
    const limitMs = START_FACTOR * defaultLimitMs(platform);
    if (!(await this.waitForWrite(limitMs, () => true)))
      throw this.failure(
        `had no successful write to the topology${program.hasExited ? '' : ` in ${limitMs} ms`}`,
      );
    await delay(platform.timers, WARM_UP_MS + platform.random.integer(FAULT_TIME_RANGE_MS));
    if (program.hasExited)
      throw this.failure('ended before the fault. It must keep writing until it gets SIGTERM');
    const counts = subject.masters.map(
      (_, shard) =>
        traffic.operations.filter(
          (each) => isAcknowledgedWrite(each) && traffic.writes[each.number]!.shard === shard,
        ).length,
    );
    return counts.indexOf(maxOf(counts));
  }

  /** Resolves to true at the next such write, and to false at the time limit or when the program has exited. */
  private async waitForWrite(
    limitMs: number,
    isWanted: (number: number, server: string) => boolean,
  ): Promise<boolean> {
    const { clock, timers } = this.platform;
    const { operations } = this.site.traffic;
    const endMs = clock.monotonicMs() + limitMs;
    for (let seen = operations.length; ; await delay(timers, CHECK_INTERVAL_MS)) {
      this.interruption.check();
      for (; seen < operations.length; seen++) {
        const { kind, number, outcome } = operations[seen]!;
        if (kind === 'write' && outcome.kind === 'acknowledged' && isWanted(number, outcome.server))
          return true;
      }
      if (this.program.hasExited || clock.monotonicMs() > endMs) return false;
    }
  }

  private failure(problem: string): LabError {
    const { program, site } = this;
    const errors = [...site.traffic.errorReplies.keys()];
    const lines = [
      `The command of --exec ${problem}.`,
      `The topology was ${site.variables.VEDETTE_TOPOLOGY}; --topology chooses those that the program supports.`,
      ...(errors.length === 0 ? [] : [`Its error replies: ${errors.join(', ')}.`]),
      ...(program.hasExited ? [`Its exit status: ${program.exitStatus}.`] : []),
      ...(program.output.trim() === '' ? [] : ['Its last output:', program.output.trimEnd()]),
    ];
    return new LabError('NOT_READY', lines.join('\n'));
  }
}

function isAcknowledgedWrite({ kind, outcome }: Operation): boolean {
  return kind === 'write' && outcome.kind === 'acknowledged';
}

function unlessNotReady(error: unknown): undefined {
  if (!(error instanceof LabError) || error.code !== 'NOT_READY') throw error;
}
