/** The charts of one fault, as plain data for Chart.js. Pure. */
import type { ChartConfiguration, ChartDataset } from 'chart.js';
import { maxOf, sum } from '../../../../base/platform/arrays.js';
import { firstOf, median, nameOfColumn } from '../topology-statistics.js';
import type { ColumnResults, TrialResult } from '../results.js';
import type { Row } from './report.js';

export interface ReportChart {
  readonly id: string;
  readonly caption: string;
  readonly heightPx: number;
  readonly config: ChartConfiguration<'bar' | 'line', unknown[]>;
}

/** Distinguishable with colour blindness, and visible on white and on black. */
const COLUMN_COLORS = ['#2f81d6', '#d55e00', '#1a936f', '#b0579f', '#b8960c', '#56b4e9', '#808080'] as const;
const ROW_HEIGHT_PX = 28;
/** Height of the legend and the axis. */
const SURROUNDINGS_HEIGHT_PX = 90;
const BEFORE_FAULT_MS = 1000;
const SINCE_FAULT = { display: true, text: 'seconds since the fault' };
/** A rate that is computed from fewer operations is too noisy. */
const MIN_OPERATIONS_PER_STEP = 12;
const MAX_STEPS = 80;
const STEPS_MS = [50, 100, 250, 500, 1000];

type Span = readonly [fromMs: number, toMs: number] | null;

const SEGMENTS: readonly (readonly [label: string, color: string, spanOf: (trial: TrialResult) => Span])[] = [
  ['servers: detection', '#e69f00', (trial) => span(0, detectedMs(trial))],
  [
    'servers: recovery',
    '#a08fdc',
    (trial) =>
      span(detectedMs(trial) ?? 0, trial.evidence?.hasNoMaster ? trial.repairAtMs : serversMsOf(trial)),
  ],
  ['client: following', '#2f81d6', (trial) => (isStuck(trial) ? null : clientSpan(trial))],
  ['client: not following', '#d1342f', (trial) => (isStuck(trial) ? clientSpan(trial) : null)],
  ['fault held', 'rgba(128, 128, 128, 0.25)', ({ repairAtMs }) => span(0, repairAtMs)],
];

const common = {
  animation: false,
  responsive: true,
  maintainAspectRatio: false,
  plugins: { legend: { align: 'start', labels: { boxWidth: 12, boxHeight: 12 } } },
} as const;

export function chartsOf(row: Row): ReportChart[] {
  return [timeline(row), throughput(row)];
}

function timeline({ fault, measured }: Row): ReportChart {
  const longest = measured.map(({ trials }) => trials.reduce((a, b) => (outageMs(b) > outageMs(a) ? b : a)));
  const datasets = SEGMENTS.map(([label, backgroundColor, spanOf]): ChartDataset<'bar', unknown[]> => ({
    label,
    data: longest.map((trial) => spanOf(trial)?.map((ms) => ms / 1000) ?? null),
    backgroundColor,
    grouped: false,
  }));
  return {
    id: `timeline-${fault}`,
    caption: `Who took how long${measured.some(({ trials }) => trials.length > 1) ? ', in the longest trial' : ''}`,
    heightPx: SURROUNDINGS_HEIGHT_PX + measured.length * ROW_HEIGHT_PX,
    config: {
      type: 'bar',
      data: {
        labels: measured.map(nameOfColumn),
        datasets: datasets.filter(({ data }) => data.some((each) => each !== null)),
      },
      options: {
        ...common,
        indexAxis: 'y',
        scales: { x: { min: 0, title: SINCE_FAULT }, y: { ticks: { autoSkip: false } } },
      },
    },
  };
}

function span(fromMs: number, toMs: number | null): Span {
  return toMs === null || toMs <= fromMs ? null : [fromMs, toMs];
}

function detectedMs(trial: TrialResult): number | null {
  const confirmedMs = firstOf(trial, 'confirmed');
  return confirmedMs === null ? null : Math.min(confirmedMs, serversMsOf(trial) ?? Infinity);
}

/** Results without evidence have at least the time of the promotion. */
function serversMsOf(trial: TrialResult): number | null {
  return trial.evidence === undefined ? firstOf(trial, 'promoted') : trial.evidence.serversMs;
}

function isStuck({ evidence }: TrialResult): boolean {
  return evidence?.stuck !== null || evidence.clientMs === null;
}

function clientSpan(trial: TrialResult): Span {
  const { serversMs = null, clientMs = null } = trial.evidence ?? {};
  if (serversMs === null) return null;
  return span(serversMs, Math.max(serversMs + (clientMs ?? 0), isStuck(trial) ? trial.repairAtMs : 0));
}

function outageMs(trial: TrialResult): number {
  return clientSpan(trial)?.[1] ?? trial.windowMs ?? Infinity;
}

function throughput({ fault, measured }: Row): ReportChart {
  const stepMs = stepMsOf(measured);
  const datasets = measured.map((column, index): ChartDataset<'line', unknown[]> => {
    const color = COLUMN_COLORS[index % COLUMN_COLORS.length]!;
    return {
      label: nameOfColumn(column),
      data: ratesOf(column.trials, stepMs),
      borderColor: color,
      backgroundColor: color,
      borderWidth: 2,
      borderDash: index < COLUMN_COLORS.length ? [] : [5, 4],
      pointRadius: 0,
    };
  });
  return {
    id: `throughput-${fault}`,
    caption: `Acknowledged operations per second, in steps of ${stepMs} ms`,
    heightPx: 240,
    config: {
      type: 'line',
      data: { datasets },
      options: {
        ...common,
        interaction: { mode: 'nearest', axis: 'x', intersect: false },
        scales: { x: { type: 'linear', min: -BEFORE_FAULT_MS / 1000, title: SINCE_FAULT }, y: { min: 0 } },
      },
    },
  };
}

/** The shortest step that has enough operations at the rate before the fault. */
export function stepMsOf(columns: readonly ColumnResults[]): number {
  const all = columns.flatMap(({ trials }) => trials.map((trial) => trial.throughput));
  const perMs = all.map(
    ({ acknowledged, fromMs, bucketMs }) =>
      sum(acknowledged.slice(0, -fromMs / bucketMs)) / Math.max(bucketMs, -fromMs),
  );
  const maxMs = maxOf(all.map(({ acknowledged, bucketMs }) => acknowledged.length * bucketMs));
  const isReadable = (ms: number): boolean =>
    ms * (median(perMs) ?? 0) >= MIN_OPERATIONS_PER_STEP && ms * MAX_STEPS >= maxMs;
  return STEPS_MS.find(isReadable) ?? maxOf(STEPS_MS);
}

/** The median rate in each whole step that at least half of the trials have, at the middle of the step, in seconds. */
export function ratesOf(trials: readonly TrialResult[], stepMs: number): { x: number; y: number }[] {
  const byStep = new Map<number, number[]>();
  for (const { throughput } of trials) {
    const { acknowledged, fromMs, bucketMs } = throughput;
    const size = stepMs / bucketMs;
    for (let atMs = -BEFORE_FAULT_MS; ; atMs += stepMs) {
      const first = (atMs - fromMs) / bucketMs;
      // The trial has ended within its last bucket.
      if (first + size >= acknowledged.length) break;
      if (first >= 0)
        byStep.getOrInsert(atMs, []).push((sum(acknowledged.slice(first, first + size)) * 1000) / stepMs);
    }
  }
  return [...byStep]
    .filter(([, rates]) => rates.length * 2 >= trials.length)
    .map(([atMs, rates]) => ({ x: (atMs + stepMs / 2) / 1000, y: median(rates)! }))
    .sort((a, b) => a.x - b.x);
}
