/** `vedette compare`: runs the trials, and reports the results on the terminal and in files. */
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { counted, formatDuration } from '../../../base/text/format.js';
import { LabError } from '../../topologies/errors.js';
import { printNotes } from '../configuration-flags.js';
import type { OutputPrinter } from '../output-printer.js';
import { statusOfSignal } from '../signals.js';
import { identityOf, nameOfColumn, triedOf } from './topology-statistics.js';
import { requireWritable, writeOutputs, type Outputs } from './outputs.js';
import { Progress } from './progress.js';
import { reportOf } from './report/report.js';
import { renderTerminal } from './report/terminal.js';
import { parseResults } from './results-file.js';
import type { CompareResults } from './results.js';
import { planOf, runComparison } from './run.js';
import type { CompareSettings, Limits } from './settings.js';
import { Interrupted } from './trial/interruption.js';

/** A trial takes about this long beside its failure timeout, and so much longer on average if it waits for the former master. */
const TRIAL_MS = 8000;
const REJOIN_MS = 4000;

/** The command-line settings that do not concern the trials. */
export interface Request {
  readonly outputs: Outputs;
  readonly isVerbose: boolean;
  readonly limits: Limits;
  /** The command line, with passwords removed. */
  readonly commandLine: string;
}

/** @throws the error that ended the run early, after a report of the complete trials */
export async function compare(
  platform: Platform,
  terminal: Terminal,
  screen: OutputPrinter,
  settings: CompareSettings,
  request: Request,
): Promise<number> {
  const { outputs, limits, commandLine } = request;
  const files = settings.engines[0].imported?.paths ?? [];
  requireWritable(platform, outputs, files);
  const plan = await planOf(platform, settings);
  const planned = plan.filter(({ skipped }) => skipped === null);
  if (planned.length === 0) {
    const reasons = new Set(plan.map(({ skipped }) => skipped));
    throw new RangeError(
      `--fault ${settings.faults.join()} does not apply to these topologies: ${[...reasons].join('; ')}`,
    );
  }
  printNotes(screen, [...new Set(settings.engines.flatMap(({ imported }) => imported?.notes ?? []))]);
  const count = planned.length * settings.trials;
  const trialMs = TRIAL_MS + 2 * settings.downAfterMs + (settings.waitsForRejoin ? REJOIN_MS : 0);
  screen.line(
    `${counted(count, 'trial')}, about ${formatDuration(count * trialMs)}. Ctrl-C stops early and reports the completed trials.\n`,
  );
  const progress = new Progress(terminal, platform, count, trialMs);
  const run = await runComparison(platform, settings, plan, (cell, number) =>
    progress.begin(
      (number - 1) * planned.length + planned.indexOf(cell),
      `trial ${number}: ${nameOfColumn(identityOf(cell.column))}, ${cell.fault}`,
    ),
  ).finally(() => progress.end());
  const results = {
    ...run.results,
    settings: { ...run.results.settings, limits, commandLine, files },
  };
  const { endedBy } = run;
  const isEmpty = triedOf(results).length === 0;
  // A CI job expects the output files even when no topology has worked.
  const hasProblem = results.columns.some(({ problem }) => problem !== undefined);
  const status =
    isEmpty && !hasProblem && endedBy !== null ? 1 : conclude(platform, screen, results, request);
  if (endedBy === null) return status;
  if (!(endedBy instanceof Interrupted)) throw endedBy;
  if (isEmpty) screen.error('Interrupted before the first trial was complete');
  return statusOfSignal(endedBy.signal);
}

/** Reports results again that an earlier run wrote with --json. New limits replace those of that run. @throws LabError BAD_RESULTS */
export function redraw(
  platform: Platform,
  screen: OutputPrinter,
  fromFile: string,
  request: Request,
): number {
  if (platform.disk.statusSync(fromFile)?.isFile !== true)
    throw new LabError('BAD_RESULTS', `There is no file ${fromFile}`);
  requireWritable(platform, request.outputs, [fromFile]);
  const results = parseResults(platform.disk.readFileSync(fromFile).toString('utf8'));
  const settings = { ...results.settings, limits: { ...results.settings.limits, ...request.limits } };
  return conclude(platform, screen, { ...results, settings }, request);
}

function conclude(
  platform: Platform,
  screen: OutputPrinter,
  results: CompareResults,
  { outputs, isVerbose }: Request,
): number {
  const report = reportOf(results);
  const hasTrials = triedOf(results).length > 0;
  if (hasTrials) for (const line of renderTerminal(report, screen.colors, isVerbose)) screen.line(line);
  writeOutputs(platform, screen, outputs, report);
  for (const problem of new Set(results.columns.flatMap((column) => column.problem ?? [])))
    screen.error(`vedette: ${hasTrials ? problem.split('\n')[0] : problem}`);
  if (report.exitStatus === 2) screen.error(`Failed: ${report.verdict}`);
  return report.exitStatus;
}
