/** Runs all trials. The columns take turns, so that other load on the machine affects all of them alike. */
import { VEDETTE_VERSION } from '../../../base/config/version.js';
import type { Platform } from '../../../base/platform/platform.js';
import { analyse } from './analysis.js';
import { budgetOf } from './budget.js';
import { identityOf } from './figures.js';
import { Interruption } from './interruption.js';
import { runProgramTrial } from './program/program-trial.js';
import { SCHEMA, type ColumnResults, type CompareResults, type TrialResult } from './results.js';
import { columnsOf, timeoutMsOf, whySkipped, type Column, type CompareSettings } from './settings.js';
import { runTrial } from './trial.js';

export interface CompareEvents {
  /** A trial begins. */
  onTrial(column: Column, number: number): void;
  onTrialEnd(): void;
}

export interface ComparisonRun {
  /** The results of the complete trials. */
  readonly results: CompareResults;
  /**
   * The reason for an early end: an {@link Interrupted}, or the error of a trial. Null when all trials are complete.
   */
  readonly endedBy: Error | null;
}

export async function runComparison(
  platform: Platform,
  settings: CompareSettings,
  events: CompareEvents,
): Promise<ComparisonRun> {
  const { fault, downAfterMs, nodeTimeoutMs, rate, clients, hasTls, program } = settings;
  const columns = columnsOf(settings);
  const startedAtMs = platform.clock.nowMs();
  const trials = columns.map((): TrialResult[] => []);
  const versions = columns.map((): string | null => null);
  const interruption = new Interruption(platform);
  let endedBy: Error | null = null;
  try {
    for (let number = 1; number <= settings.trials; number++) {
      for (const [index, column] of columns.entries()) {
        if (whySkipped(fault, column, program) !== null) continue;
        interruption.check();
        events.onTrial(column, number);
        const trial = await (program === undefined
          ? runTrial(platform, column, settings, interruption)
          : runProgramTrial(platform, column, { ...settings, program }, interruption));
        versions[index] = trial.version;
        trials[index]!.push(analyse(trial.observation));
        events.onTrialEnd();
      }
    }
  } catch (error) {
    // Trials take minutes, so the complete ones are still reported.
    endedBy = error as Error;
  } finally {
    interruption.stop();
  }
  const results: CompareResults = {
    schema: SCHEMA,
    startedAt: new Date(startedAtMs).toISOString(),
    settings: {
      fault,
      trials: settings.trials,
      downAfterMs,
      rate,
      clients,
      tls: hasTls,
      ...(settings.hasGuards === true ? { guards: true } : {}),
      nodeTimeoutMs,
      command: program?.command,
    },
    environment: { vedette: VEDETTE_VERSION, operatingSystem: platform.processes.operatingSystem },
    columns: columns.map((column, index): ColumnResults => ({
      mode: column.mode,
      ...identityOf(column.engine),
      durability: column.durability,
      electionDelay: column.electionDelay,
      ...(column.variant === undefined ? {} : { variant: column.variant }),
      version: versions[index]!,
      skipped: whySkipped(fault, column, program),
      budget: budgetOf(column, fault, timeoutMsOf(settings, column.mode)),
      trials: trials[index]!,
    })),
  };
  return { results, endedBy };
}
