/**
 * The scorecard: the judgments of the trials, combined for each fault and topology. The exit status and every report render these values,
 * and none of them applies a limit. Pure.
 */
import { maxOf, sum } from '../../../../base/platform/arrays.js';
import { counted } from '../../../../base/text/format.js';
import { formatSeconds, formatShare, listOf, nameOfColumn, triedOf } from '../topology-statistics.js';
import type { ColumnResults, CompareResults } from '../results.js';
import type { Limits } from '../settings.js';
import { CAUSES } from './causes.js';
import { findingsOf, judge, type Finding, type Judgment } from './judgment.js';
import { recommend, type Figures } from './recommendation.js';

/** Enough for an election and a client's timeout. A cluster may need twice its failure timeout to agree on a failure. */
const DEFAULT_PAUSE_MARGIN_MS = 5000;
/** A process that is blocked for longer than this delays the failure detectors too. */
const BUSY_STALL_MS = 250;
/** The trials themselves keep about this many processes running. */
const TRIAL_LOAD_AVERAGE = 2;

export interface Cell extends Figures {
  /** `measured`: the run is no test. `skipped`: the fault does not apply. `unmeasured`: a trial is missing, or could not be judged. */
  readonly status: Judgment['status'] | 'measured' | 'skipped';
  /** The first cause of a failure or else the pause, and the lost writes. */
  readonly summary: string;
  readonly findings: readonly Finding[];
  /** Remarks that do not fail the cell, what the trials could not judge, and the reason if the cell has no result. */
  readonly notes: readonly string[];
}

export interface Scorecard {
  /** Whether cells can fail. A run of the built-in clients without a limit or a check only measures. */
  readonly isTest: boolean;
  /** Which topologies pass a test, or else which to choose. */
  readonly verdict: string;
  readonly warnings: readonly string[];
  readonly limits: Limits;
  /** 1 if a cell has no result, or else 2 if one fails. */
  readonly exitStatus: 0 | 1 | 2;
  readonly cells: readonly Cell[];
}

export function scorecardOf(results: CompareResults): Scorecard {
  const {
    downAfterMs,
    nodeTimeoutMs = downAfterMs,
    trials,
    command,
    check,
    limits: given = {},
  } = results.settings;
  const isTest = command !== undefined || check !== undefined || Object.keys(given).length > 0;
  const maxPause = 2 * Math.max(downAfterMs, nodeTimeoutMs) + DEFAULT_PAUSE_MARGIN_MS;
  // A test of the built-in clients has only the given limits. A mere measurement has the defaults, to explain what exceeds them.
  const limits = isTest && command === undefined ? given : { maxPause, maxLost: 0, maxRepeated: 0, ...given };
  const cells = results.columns.map((column) => cellOf(column, limits, trials, isTest));
  const has = (wanted: Cell['status']): boolean => cells.some(({ status }) => status === wanted);
  const isEmpty = triedOf(results).length === 0;
  const sentences = isTest ? survivalOf(results, cells) : recommend(cells, 'vedette serve');
  return {
    isTest,
    verdict: isEmpty ? 'Nothing was measured.' : sentences.join(isTest ? ' ' : '\n'),
    warnings: warningsOf(results),
    limits,
    exitStatus: isEmpty || has('unmeasured') ? 1 : has('fail') ? 2 : 0,
    cells,
  };
}

function cellOf(column: ColumnResults, limits: Limits, plannedTrials: number, isTest: boolean): Cell {
  const { fault, skipped, problem, discarded } = column;
  const judgments = column.trials.map((trial) => judge(trial, column, limits));
  const trials = judgments.length;
  const has = (wanted: Judgment['status']): boolean => judgments.some(({ status }) => status === wanted);
  const valuesOf = (name: 'pauseMs' | 'keysAffected'): number[] | null =>
    trials === 0 || judgments.some((each) => each[name] === null)
      ? null
      : judgments.map((each) => each[name]!);
  const [pausesMs, shares] = [valuesOf('pauseMs'), valuesOf('keysAffected')];
  const [pauseMs, keysAffected] = [pausesMs && maxOf(pausesMs), shares && sum(shares) / trials];
  const lostWrites = sum(column.trials.map(({ writes }) => writes.lost));
  const findings = findingsOf(judgments, column, limits);

  let status: Cell['status'] = isTest ? 'pass' : 'measured';
  if (skipped !== null) status = 'skipped';
  else if (isTest && has('fail')) status = 'fail';
  else if (trials === 0 || problem !== undefined || has('unmeasured')) status = 'unmeasured';

  const lead =
    status === 'fail' || pauseMs === null
      ? findings[0] && CAUSES[findings[0].cause][0]
      : formatSeconds(pauseMs);
  const summary = [
    lead !== 'lost' && lead,
    status === 'measured' && keysAffected !== null && `${formatShare(keysAffected)} of keys`,
    (status === 'measured' || lostWrites > 0) && `${lostWrites}\u00a0lost`,
  ];
  const notes = [
    skipped !== null && `Skipped: ${skipped}.`,
    problem ??
      (skipped === null &&
        trials < plannedTrials &&
        `The run ended after ${trials} of ${counted(plannedTrials, 'trial')}.`),
    discarded !== undefined &&
      problem === undefined &&
      `${counted(discarded, 'trial')} had to be repeated to prove the fault.`,
    ...judgments.flatMap((judgment) => judgment.notes),
  ];
  return {
    ...{ fault, topology: nameOfColumn(column), status, trials, pauseMs, keysAffected, lostWrites, findings },
    summary: summary.filter((part) => typeof part === 'string').join(', '),
    notes: [...new Set(notes.filter((note) => typeof note === 'string'))],
  };
}

function survivalOf({ settings }: CompareResults, cells: readonly Cell[]): string[] {
  const scores = [...Map.groupBy(cells, ({ topology }) => topology)].map(([topology, own]) => {
    const count = (wanted: Cell['status']): number => own.filter(({ status }) => status === wanted).length;
    return { topology, passed: count('pass'), failed: count('fail'), unmeasured: count('unmeasured') };
  });
  const namesOf = (some: typeof scores): string => listOf(some.map(({ topology }) => topology));
  const clean = scores.filter(({ passed, failed, unmeasured }) => passed > 0 && failed + unmeasured === 0);
  const incomplete = scores.filter(({ unmeasured }) => unmeasured > 0);
  const failing = scores.filter(({ failed }) => failed > 0);
  const subject = settings.command === undefined ? 'The built-in workload' : 'Your service';
  const { length: count, 0: first } = settings.faults;
  const all = count === 1 ? `the fault ${first}` : count === 2 ? 'both faults' : `all ${count} faults`;
  const survived = clean.every(({ passed }) => passed === count) ? all : 'all faults that were not skipped';
  const counts = failing.map(
    ({ topology, passed, failed }, index) =>
      `${failed} of ${index === 0 ? counted(passed + failed, 'fault') : passed + failed} under ${topology}`,
  );
  const failed = count === 1 ? `${all} under ${namesOf(failing)}` : listOf(counts);
  return [
    ...(clean.length > 0 ? [`${subject} survives ${survived} under ${namesOf(clean)}.`] : []),
    ...(failing.length > 0 ? [`${clean.length > 0 ? 'It' : subject} fails ${failed}.`] : []),
    ...(incomplete.length > 0 ? [`The results for ${namesOf(incomplete)} are incomplete.`] : []),
  ];
}

function warningsOf(results: CompareResults): string[] {
  const { cores = Infinity, load = { before: 0, highest: 0 } } = results.environment;
  const tried = triedOf(results);
  const stallMs = maxOf(tried.flatMap(({ trials }) => trials.map((trial) => trial.stallMs)));
  const symptoms = [
    ...(Math.max(load.before, load.highest - TRIAL_LOAD_AVERAGE) > cores
      ? [`its load reached ${load.highest.toFixed(1)} on ${counted(cores, 'core')}`]
      : []),
    ...(stallMs > BUSY_STALL_MS ? [`the measuring process stalled for ${formatSeconds(stallMs)}`] : []),
  ];
  const standIns = [...new Set(tried.filter(({ defaults }) => defaults === 'redis').map(nameOfColumn))];
  return [
    standIns.length > 0 &&
      `Under ${listOf(standIns)}, Vedette stands in for Redis: it loses data where Redis does, but its times are not Redis's. --engine redis or valkey measures an installed one.`,
    symptoms.length > 0 &&
      `The machine was too busy: ${symptoms.join(', and ')}. Pauses may be too long, and servers may have failed over without a fault. Repeat the run on an idle machine.`,
  ].filter((warning) => warning !== false);
}
