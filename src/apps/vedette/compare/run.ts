/**
 * Runs all trials. The combinations of fault and topology (cells) take turns, so that other load on the machine affects all of them alike.
 */
import { VEDETTE_VERSION } from '../../../base/config/version.js';
import type { Platform } from '../../../base/platform/platform.js';
import { LabError } from '../../topologies/errors.js';
import { canRelay } from '../../topologies/fault-network.js';
import { VolatileDisk } from '../../topologies/volatile-disk.js';
import { withoutSecrets } from './command-line-format.js';
import { budgetOf } from './expected-outage.js';
import { identityOf } from './topology-statistics.js';
import { programLoads } from './program/program-workload.js';
import { SCHEMA, type ColumnResults, type CompareResults, type TrialResult } from './results.js';
import {
  columnsOf,
  timeoutMsOf,
  whySkipped,
  type Column,
  type CompareSettings,
  type Fault,
} from './settings.js';
import { changesOf, hasUnsyncedWrites } from './trial/configuration.js';
import { needsNetwork } from './trial/faults.js';
import { watchInterruption } from './trial/interruption.js';
import type { OpenLoad, TrialContext } from './trial/load.js';
import { runTrial, UnprovenFault } from './trial/trial.js';
import { whyUnproven } from './verdict/fault-proof.js';
import { analyze } from './verdict/trial-analysis.js';
import { BuiltInWorkload } from './workload/built-in-workload.js';

/** The attempts at one trial whose fault does not happen as intended. */
const MAX_ATTEMPTS = 3;

/** One fault in one topology. */
export interface PlannedCell {
  readonly fault: Fault;
  readonly column: Column;
  /** The reason why the cell gets no trials; null if it gets some. */
  readonly skipped: string | null;
}

export interface ComparisonRun {
  /** The results of the complete trials. */
  readonly results: CompareResults;
  /** The reason for an early end, such as a signal. Null when the run is complete. */
  readonly endedBy: Error | null;
}

export async function planOf(platform: Platform, settings: CompareSettings): Promise<PlannedCell[]> {
  const columns = columnsOf(settings);
  const needsDisk = settings.faults.includes('power') && columns.some(hasUnsyncedWrites);
  const noDisk = needsDisk ? await whyNoDisk(platform) : null;
  const whyImpossible = (fault: Fault, column: Column): string | null => {
    if (needsNetwork(fault) && !canRelay(platform)) return 'cutting and delaying links needs Linux';
    return fault === 'power' && hasUnsyncedWrites(column) ? noDisk : whySkipped(fault, column, settings);
  };
  return settings.faults.flatMap((fault) =>
    columns.map((column) => ({ fault, column, skipped: whyImpossible(fault, column) })),
  );
}

async function whyNoDisk(platform: Platform): Promise<string | null> {
  try {
    await (await VolatileDisk.open(platform)).close();
    return null;
  } catch (error) {
    if (error instanceof LabError) return error.message;
    throw error;
  }
}

interface RunningCell extends PlannedCell {
  readonly trials: TrialResult[];
  version: string | null;
  problem?: string;
  discarded?: number;
}

/** Repeats a trial whose fault did not happen as intended, and leaves the cell without a result if it never does. @throws LabError */
async function addTrial(
  cell: RunningCell,
  plan: Omit<TrialContext, 'subject'>,
  openLoad: OpenLoad,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      const { observation, version } = await runTrial(plan, openLoad);
      cell.version = version;
      const result = analyze(observation);
      const doubt = whyUnproven(cell.column, observation, result);
      if (doubt !== null) throw new UnprovenFault(doubt);
      return void cell.trials.push(result);
    } catch (error) {
      if (!(error instanceof UnprovenFault)) throw error;
      cell.discarded = (cell.discarded ?? 0) + 1;
      if (attempt === MAX_ATTEMPTS) return void (cell.problem = error.message);
    }
  }
}

/** @param openLoad the clients. Default: the user's program, or else the built-in ones. */
export async function runComparison(
  platform: Platform,
  settings: CompareSettings,
  plan: readonly PlannedCell[],
  onTrial: (cell: PlannedCell, number: number) => void = () => undefined,
  openLoad: OpenLoad = settings.command === undefined
    ? (context) => new BuiltInWorkload(context)
    : programLoads(),
): Promise<ComparisonRun> {
  const { processes } = platform;
  const startedAt = new Date(platform.clock.nowMs()).toISOString();
  const machine = processes.machineLoad?.();
  let highestLoad = machine?.loadAverage ?? 0;
  const cells = plan.map((cell): RunningCell => ({ ...cell, trials: [], version: null }));
  const { interruption, stop } = watchInterruption(platform);
  let endedBy: Error | null = null;
  try {
    for (let number = 1; number <= settings.trials; number++) {
      for (const [index, cell] of cells.entries()) {
        interruption.throwIfAborted();
        const { fault, column, skipped } = cell;
        const siblings = cells.filter((each) => each.column === column && each.skipped === null);
        if (skipped !== null || (cell.problem !== undefined && cell.trials.length === 0)) continue;
        onTrial(plan[index], number);
        try {
          await addTrial(cell, { platform, fault, column, settings, interruption }, openLoad);
        } catch (error) {
          if (!(error instanceof LabError)) throw error;
          // A topology that does not start, or that the program does not support, is tried once.
          const isHopeless = siblings.every(({ version }) => version === null);
          for (const each of isHopeless ? siblings : [cell]) each.problem = error.message;
        }
        highestLoad = Math.max(highestLoad, processes.machineLoad?.().loadAverage ?? 0);
      }
    }
  } catch (error) {
    // Trials take minutes, so the complete ones are still reported.
    endedBy = error as Error;
  } finally {
    stop();
  }
  const { faults, trials, downAfterMs, nodeTimeoutMs, rate, clients, tls, guards, holdMs } = settings;
  const stored = { faults, trials, downAfterMs, nodeTimeoutMs, rate, clients, tls, guards, holdMs };
  const [command, check] = [settings.command, settings.check].map((text) => text && withoutSecrets(text));
  const results: CompareResults = {
    schema: SCHEMA,
    startedAt,
    settings: { fault: faults[0], ...stored, command, check, changes: changesOf(settings) },
    environment: {
      vedette: VEDETTE_VERSION,
      operatingSystem: processes.operatingSystem,
      ...(machine && { cores: machine.cores, load: { before: machine.loadAverage, highest: highestLoad } }),
    },
    columns: cells.map(({ column, ...cell }): ColumnResults => ({
      ...identityOf(column),
      budget: budgetOf(column, cell.fault, timeoutMsOf(settings, column.mode)),
      ...cell,
    })),
  };
  return { results, endedBy };
}
