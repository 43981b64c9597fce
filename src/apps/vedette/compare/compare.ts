/**
 * `vedette compare`: prints the expected result, runs the trials, and reports the results on the terminal and in files.
 */
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { LabError } from '../../topologies/errors.js';
import type { Screen } from '../screen.js';
import { statusOfSignal } from '../signals.js';
import { budgetOf, totalOf } from './budget.js';
import { expectedTrialsMs, formatEstimate } from './duration.js';
import { capitalised, countOfTrials, identityOf, nameOfColumn, triedOf } from './figures.js';
import { headlineOf } from './headline.js';
import { Interrupted } from './interruption.js';
import { violationsOf, type Limits } from './limits.js';
import { Progress } from './progress.js';
import { renderReport } from './report.js';
import { parseResults, resultsFileOf } from './results-file.js';
import type { ColumnResults, CompareResults } from './results.js';
import { runComparison } from './run.js';
import { columnsOf, timeoutMsOf, whySkipped, type Column, type CompareSettings } from './settings.js';
import { sum } from './statistics.js';
import { STEP_CAPTION, STEP_HEADINGS, stepsOf, WHY_COLUMN } from './steps.js';
import { describeFault, describeLoad, summarise } from './summary.js';
import { headingsOf, TABLE_CAPTION, tableOf } from './table.js';
import { formatTable, wrapText } from './text-layout.js';

const COLUMNS_IN_A_LINE = 4;
/** Status 1 is that of a comparison that could not be made. */
const LIMIT_EXCEEDED_STATUS = 2;

export interface CompareOutputs {
  /** Path of the HTML report. */
  readonly reportFile: string | undefined;
  /** Path of the JSON results. */
  readonly resultsFile: string | undefined;
  /** They decide the exit status. */
  readonly limits: Limits;
}

/** @throws the error that ended a trial early, after a report of the complete trials */
export async function compare(
  platform: Platform,
  terminal: Terminal,
  screen: Screen,
  settings: CompareSettings,
  outputs: CompareOutputs,
): Promise<number> {
  requireWritable(platform, outputs);
  const expectedMs = expectedTrialsMs(settings);
  announce(screen, settings, expectedMs);
  const progress = new Progress(terminal, platform, expectedMs);
  const { results, endedBy } = await runComparison(platform, settings, {
    onTrial: (column, number) => progress.begin(`trial ${number}: ${nameOf(column)}`),
    onTrialEnd: () => progress.finish(),
  }).finally(() => progress.end());
  if (endedBy === null) return conclude(platform, screen, results, outputs);
  if (triedOf(results).length > 0) conclude(platform, screen, results, outputs);
  if (!(endedBy instanceof Interrupted)) throw endedBy;
  if (triedOf(results).length === 0) screen.error('Interrupted before the first trial was complete');
  return statusOfSignal(endedBy.signal);
}

/** Reports results again that an earlier run wrote with --json. @throws LabError BAD_RESULTS */
export function redraw(
  platform: Platform,
  screen: Screen,
  fromFile: string,
  outputs: CompareOutputs,
): number {
  requireWritable(platform, outputs);
  if (platform.disk.statusSync(fromFile)?.isFile !== true) {
    throw new LabError('BAD_RESULTS', `There is no file ${fromFile}`);
  }
  const text = platform.disk.readFileSync(fromFile).toString('utf8');
  return conclude(platform, screen, parseResults(text), outputs);
}

/** Checks the output files before the trials, which take minutes. */
function requireWritable({ disk }: Platform, { reportFile, resultsFile }: CompareOutputs): void {
  for (const file of [reportFile, resultsFile]) {
    if (file === undefined) continue;
    const directory = disk.absolutePath(`${file}/..`);
    const isThere = disk.statusSync(directory)?.isDirectory === true;
    if (!isThere || !disk.isWritableSync(directory)) {
      throw new LabError('NOT_WRITABLE', `${file} cannot be written`);
    }
  }
}

/** Prints the fault, the expected duration, and the time without writes that the configuration implies. */
function announce(screen: Screen, settings: CompareSettings, expectedMs: readonly number[]): void {
  const { fault, trials, hasTls, program } = settings;
  const described = { ...settings, tls: hasTls, guards: settings.hasGuards, command: program?.command };
  const { bold } = screen.colors;
  for (const line of wrapText(`Fault: ${describeFault(described)}`)) screen.line(bold(line));
  paragraph(
    screen,
    `${trials === 1 ? 'One trial' : `${trials} trials`} of each, about ` +
      `${formatEstimate(sum(expectedMs))} in total; Ctrl-C stops early and reports the completed trials. ` +
      describeLoad(described),
  );
  for (const column of columnsOf(settings)) {
    const name = nameOf(column);
    const skipped = whySkipped(fault, column, program);
    screen.line();
    if (skipped !== null) {
      paragraph(screen, `${name}: skipped, ${skipped}`);
      continue;
    }
    const budget = budgetOf(column, fault, timeoutMsOf(settings, column.mode));
    if (budget.length === 0) {
      screen.line(`${name}: no failover is expected`);
      continue;
    }
    const { fromMs, toMs } = totalOf(budget);
    // The protocol and its timeouts are those of the plain column, which comes before.
    if (column.durability === 'durable' && fault !== 'restart') {
      screen.line(`${name}: the same`);
      continue;
    }
    screen.line(`${name}: the configuration implies ${fromMs} to ${toMs} ms without writes`);
    const steps = budget.map((step) => ({
      label: step.step,
      cells: [`${step.fromMs} to ${step.toMs} ms`, step.why],
    }));
    for (const line of formatTable([], steps, (index) => index === 1)) screen.line(line);
  }
  screen.line();
}

function nameOf(column: Column): string {
  return nameOfColumn({ ...column, ...identityOf(column.engine) });
}

/** All results in one table, or a table for each engine and variant if their columns do not fit into a line. */
function partsForTerminal(results: CompareResults): CompareResults[] {
  const tried = triedOf(results);
  if (tried.length <= COLUMNS_IN_A_LINE) return [results];
  const partOf = ({ engine, label, variant }: ColumnResults): string => variant ?? label ?? engine;
  const parts = new Set(tried.map(partOf));
  return [...parts].map((part) => ({
    ...results,
    columns: tried.filter((column) => partOf(column) === part),
  }));
}

function conclude(
  platform: Platform,
  screen: Screen,
  results: CompareResults,
  outputs: CompareOutputs,
): number {
  const { bold } = screen.colors;
  for (const line of wrapText(headlineOf(results))) screen.line(bold(line));
  screen.line();
  paragraph(screen, `${TABLE_CAPTION} ${capitalised(countOfTrials(results))}.`);
  for (const part of partsForTerminal(results)) {
    for (const line of formatTable(headingsOf(part), tableOf(part))) screen.line(line);
    screen.line();
  }
  const steps = stepsOf(results);
  if (steps.length > 0) {
    paragraph(screen, STEP_CAPTION);
    for (const line of formatTable(STEP_HEADINGS, steps, (index) => index === WHY_COLUMN)) screen.line(line);
    screen.line();
  }
  for (const sentence of summarise(results)) paragraph(screen, sentence);
  printFailedPrograms(screen, results);
  const { reportFile, resultsFile } = outputs;
  if (resultsFile !== undefined) {
    platform.disk.writeFileSync(
      resultsFile,
      Buffer.from(`${JSON.stringify(resultsFileOf(results), null, 1)}\n`),
    );
    screen.line(`Results: ${resultsFile}`);
  }
  if (reportFile !== undefined) {
    platform.disk.writeFileSync(reportFile, Buffer.from(renderReport(platform, results)));
    screen.line(`Report: ${reportFile}`);
  }
  const isWhole = results.columns.every(({ skipped, trials }) => skipped !== null || trials.length > 0);
  const violations = violationsOf(results, outputs.limits);
  for (const violation of violations) screen.error(wrapText(`Failed: ${violation}`).join('\n'));
  if (!isWhole) return 1;
  return violations.length === 0 ? 0 : LIMIT_EXCEEDED_STATUS;
}

/** Prints the output of the first trial of each column in which the program has failed. */
function printFailedPrograms(screen: Screen, results: CompareResults): void {
  for (const column of triedOf(results)) {
    const output = column.trials.find(({ program }) => program?.output)?.program?.output;
    if (output !== undefined)
      screen.line(`\nThe last output of the program (${nameOfColumn(column)}):\n${output.trimEnd()}`);
  }
}

/** Prints a paragraph, broken between words. */
function paragraph(screen: Screen, text: string): void {
  for (const line of wrapText(text)) screen.line(line);
}
