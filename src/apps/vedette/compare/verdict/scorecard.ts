/** The scorecard: a verdict for each fault and topology, and the causes of all failures with their remedies. Pure. */
import { maxOf } from '../../../../base/platform/arrays.js';
import { counted, listed } from '../../../../base/text/format.js';
import {
  formatSeconds,
  nameOfColumn,
  spreadOf,
  totalOf,
  triedOf,
  uncheckedIn,
} from '../topology-statistics.js';
import type { ColumnResults, CompareResults, TrialResult } from '../results.js';
import { needsFailover, type Fault, type Limits } from '../settings.js';
import {
  CAUSES,
  describeUnchecked,
  findingsOf,
  baselinePauseMs,
  type Cause,
  type Finding,
} from './failure-causes.js';
import { remediesOf } from './suggested-fixes.js';

/** Enough for an election and a client's timeout. A cluster may need twice its failure timeout to agree on a failure. */
const DEFAULT_PAUSE_MARGIN_MS = 5000;
/** A process that is blocked for longer than this delays the failure detectors too. */
const BUSY_STALL_MS = 250;
/** The trials themselves keep about this many processes running. */
const TRIAL_LOAD_AVERAGE = 2;

export interface Cell {
  readonly fault: Fault;
  /** The name of the column. */
  readonly topology: string;
  /** `skipped`: the fault does not apply. `unmeasured`: a trial could not be made, or the run ended before it. */
  readonly status: 'pass' | 'fail' | 'skipped' | 'unmeasured';
  /** The longest pause of a cell that passes, or the first cause of one that fails. */
  readonly summary: string;
  /** One finding for each cause, from the first trial that has it. */
  readonly findings: readonly (Finding & { readonly remedies: readonly string[] })[];
  /** Remarks that do not fail the cell, and the reason if it has no verdict. */
  readonly notes: readonly string[];
}

export interface Scorecard {
  readonly verdict: string;
  readonly warnings: readonly string[];
  /** The given limits, and the defaults of the others. */
  readonly limits: Limits;
  readonly faults: readonly Fault[];
  readonly topologies: readonly string[];
  readonly cells: readonly Cell[];
}

export function scorecardOf(results: CompareResults): Scorecard {
  const { downAfterMs, nodeTimeoutMs = downAfterMs, faults, trials } = results.settings;
  const limits = {
    maxPause: 2 * Math.max(downAfterMs, nodeTimeoutMs) + DEFAULT_PAUSE_MARGIN_MS,
    maxLost: 0,
    maxRepeated: 0,
    ...results.settings.limits,
  };
  const cells = results.columns.map((column) => cellOf(column, limits, trials));
  const topologies = [...new Set(cells.map(({ topology }) => topology))];
  return {
    verdict: verdictOf(results, cells, topologies),
    warnings: warningsOf(results),
    limits,
    faults,
    topologies,
    cells,
  };
}

/**
 * 1 if the run is incomplete, 2 if a cell fails. The built-in clients only measure the servers, so for them the default limits
 * set no status.
 */
export function exitStatusOf(results: CompareResults, { cells }: Scorecard): number {
  const { command, check, limits = {} } = results.settings;
  const tried = triedOf(results);
  if (
    tried.length === 0 ||
    cells.some(({ status }) => status === 'unmeasured') ||
    results.columns.some(({ problem }) => problem)
  )
    return 1;
  const isTest = command !== undefined || check !== undefined || Object.keys(limits).length > 0;
  const fails =
    command === undefined
      ? tried.some(({ trials }) => trials.some((trial) => findingsOf(trial, limits).length > 0))
      : cells.some(({ status }) => status === 'fail');
  return isTest && fails ? 2 : 0;
}

function cellOf(column: ColumnResults, limits: Limits, plannedTrials: number): Cell {
  const { fault, trials, skipped, problem } = column;
  const place = { fault, topology: nameOfColumn(column) };
  if (skipped !== null)
    return { ...place, status: 'skipped', summary: '', findings: [], notes: [`Skipped: ${skipped}.`] };
  const judged = trials.map((trial) => ({ trial, findings: findingsOf(trial, limits) }));
  const findings = (Object.keys(CAUSES) as Cause[]).flatMap((cause) => {
    const hit = judged.filter((each) => each.findings.some((finding) => finding.cause === cause));
    if (hit.length === 0) return [];
    const matching = hit[0].findings.filter((finding) => finding.cause === cause);
    const often =
      trials.length === 1 ? [] : [`This cause was seen in ${hit.length} of ${trials.length} trials.`];
    const evidence = [...matching.map((finding) => finding.evidence), ...often].join(' ');
    return { ...matching[0], evidence, remedies: remediesOf(cause, column, hit[0].trial) };
  });
  const incomplete =
    trials.length < plannedTrials
      ? [problem ?? `The run ended after ${trials.length} of ${counted(plannedTrials, 'trial')}.`]
      : [];
  const notes = [...incomplete, ...notesOf(column, findings)];
  if (findings.length > 0)
    return { ...place, status: 'fail', summary: CAUSES[findings[0].cause][0], findings, notes };
  const pause = spreadOf(column, ({ windowMs }) => windowMs);
  if (pause === null || problem !== undefined)
    return { ...place, status: 'unmeasured', summary: '', findings, notes };
  return { ...place, status: 'pass', summary: formatSeconds(pause.worst), findings, notes };
}

function notesOf(column: ColumnResults, findings: readonly Finding[]): string[] {
  const { fault, trials } = column;
  const unchecked = findings.some(({ cause }) => cause === 'unchecked')
    ? undefined
    : trials.find((trial) => uncheckedIn(trial) > 0);
  const maybeRepeated = totalOf(column, ({ evidence }) => evidence.maybeRepeated);
  const isNeedless = ({ promotions }: TrialResult): boolean =>
    promotions > 0 && !needsFailover(fault) && fault !== 'restart' && fault !== 'power';
  const needless = trials.filter(isNeedless).length;
  const baselineMs = maxOf(trials.map(baselinePauseMs), 0);
  const notRepeated =
    findings.length > 0 ? [] : [...new Set(trials.flatMap(({ evidence }) => evidence.notRepeated ?? []))];
  return [
    ...(baselineMs === 0
      ? []
      : [
          `The program writes only about every ${Math.round(baselineMs / 1000)} s. That part of a pause does not count for the limit.`,
        ]),
    ...(notRepeated.length === 0
      ? []
      : [
          `These writes were seen only before the fault, so the trial does not show that they survive it: ${listed(notRepeated)}.`,
        ]),
    ...(unchecked === undefined ? [] : [describeUnchecked(unchecked)]),
    ...(maybeRepeated === 0
      ? []
      : [
          `${counted(maybeRepeated, 'write')} ran without a reply. The program sends the same command routinely, so a repetition cannot be told from its next write; --check can compare the counts.`,
        ]),
    ...(needless === 0
      ? []
      : [`The servers failed over unnecessarily in ${needless} of ${counted(trials.length, 'trial')}.`]),
  ];
}

function verdictOf(
  { settings }: CompareResults,
  cells: readonly Cell[],
  topologies: readonly string[],
): string {
  const judged = cells.filter(({ status }) => status === 'pass' || status === 'fail');
  if (judged.length === 0) return 'Nothing was measured.';
  const scores = topologies.map((topology) => {
    const matching = cells.filter((cell) => cell.topology === topology && cell.status !== 'skipped');
    const count = (wanted: Cell['status']): number =>
      matching.filter(({ status }) => status === wanted).length;
    return { topology, passed: count('pass'), failed: count('fail'), unmeasured: count('unmeasured') };
  });
  const namesOf = (isWanted: (score: (typeof scores)[number]) => boolean): string[] =>
    scores.filter(isWanted).map(({ topology }) => topology);
  const clean = namesOf(({ passed, failed, unmeasured }) => passed > 0 && failed + unmeasured === 0);
  const unmeasured = namesOf((score) => score.unmeasured > 0);
  const isSingle = settings.faults.length === 1;
  const failing = scores
    .filter(({ failed }) => failed > 0)
    .map(({ topology, passed, failed }, index) =>
      isSingle
        ? topology
        : `${failed} of ${index === 0 ? counted(passed + failed, 'fault') : passed + failed} under ${topology}`,
    );
  const subject = settings.command === undefined ? 'The built-in workload' : 'Your service';
  const isComplete = (name: string): boolean =>
    cells.every(({ topology, status }) => topology !== name || status === 'pass');
  const all = settings.faults.length === 2 ? 'both faults' : `all ${settings.faults.length} faults`;
  const single = `the fault ${settings.faults[0]}`;
  const faults = isSingle ? single : clean.every(isComplete) ? all : 'all faults that were not skipped';
  const fails = `${clean.length > 0 ? 'It' : subject} fails ${isSingle ? `${single} under ` : ''}${listOf(failing)}.`;
  return [
    clean.length > 0 ? `${subject} survives ${faults} under ${listOf(clean)}.` : '',
    failing.length > 0 ? fails : '',
    unmeasured.length > 0 ? `The results for ${listOf(unmeasured)} are incomplete.` : '',
  ]
    .filter((sentence) => sentence !== '')
    .join(' ');
}

function warningsOf(results: CompareResults): string[] {
  const { cores, load } = results.environment;
  const stallMs = maxOf(
    results.columns.flatMap(({ trials }) => trials.map((trial) => trial.stallMs)),
    0,
  );
  const loadAverage = Math.max(load?.before ?? 0, (load?.highest ?? 0) - TRIAL_LOAD_AVERAGE);
  const symptoms = [
    ...(loadAverage > (cores ?? Infinity)
      ? [`its load reached ${load!.highest.toFixed(1)} on ${counted(cores!, 'core')}`]
      : []),
    ...(stallMs > BUSY_STALL_MS ? [`the measuring process stalled for ${formatSeconds(stallMs)}`] : []),
  ];
  if (symptoms.length === 0) return [];
  return [
    `The machine was too busy: ${symptoms.join(', and ')}. Pauses may be too long, and servers may have failed over without a fault. Repeat the run on an idle machine.`,
  ];
}

export function listOf(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
