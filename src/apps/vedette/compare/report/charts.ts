/** The charts of one fault, as plain data for Chart.js. Pure. */
import type { ChartConfiguration, ChartDataset } from 'chart.js';
import { maxOf, sum } from '../../../../base/platform/arrays.js';
import { firstOf, nameOfColumn } from '../topology-statistics.js';
import type { Throughput, TrialResult } from '../results.js';
import type { Row } from './report.js';

export interface ReportChart {
  readonly id: string;
  readonly caption: string;
  readonly heightPx: number;
  readonly config: ChartConfiguration<'bar' | 'line', unknown[]>;
}

/** Distinguishable with color blindness, and visible on white and on black. */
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

/** Both show the trial with the longest outage of each topology. */
export function chartsOf({ fault, measured }: Row): ReportChart[] {
  const longest = measured.map(({ trials }) => trials.reduce((a, b) => (outageMs(b) > outageMs(a) ? b : a)));
  const which = measured.some(({ trials }) => trials.length > 1) ? ', in the longest trial' : '';
  const names = measured.map(nameOfColumn);
  return Object.entries({ timeline, throughput }).map(([kind, draw]) => {
    const { caption, ...chart } = draw(names, longest);
    return { ...chart, id: `${kind}-${fault}`, caption: caption + which };
  });
}

function timeline(labels: string[], longest: readonly TrialResult[]): Omit<ReportChart, 'id'> {
  const datasets = SEGMENTS.map(([label, backgroundColor, spanOf]): ChartDataset<'bar', unknown[]> => ({
    label,
    data: longest.map((trial) => spanOf(trial)?.map((ms) => ms / 1000) ?? null),
    backgroundColor,
    grouped: false,
  }));
  return {
    caption: 'Who took how long',
    heightPx: SURROUNDINGS_HEIGHT_PX + labels.length * ROW_HEIGHT_PX,
    config: {
      type: 'bar',
      data: { labels, datasets: datasets.filter(({ data }) => data.some((each) => each !== null)) },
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

function throughput(labels: string[], longest: readonly TrialResult[]): Omit<ReportChart, 'id'> {
  const stepMs = maxOf(longest.map((trial) => stepMsOf(trial.throughput)));
  const datasets = longest.map((trial, index): ChartDataset<'line', unknown[]> => {
    const color = COLUMN_COLORS[index % COLUMN_COLORS.length]!;
    return {
      label: labels[index],
      data: ratesOf(trial.throughput, stepMs),
      borderColor: color,
      backgroundColor: color,
      borderWidth: 2,
      borderDash: index < COLUMN_COLORS.length ? [] : [5, 4],
      pointRadius: 0,
    };
  });
  return {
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
export function stepMsOf({ acknowledged, fromMs, bucketMs }: Throughput): number {
  const perMs = sum(acknowledged.slice(0, -fromMs / bucketMs)) / Math.max(bucketMs, -fromMs);
  const minMs = Math.max(MIN_OPERATIONS_PER_STEP / perMs, (acknowledged.length * bucketMs) / MAX_STEPS);
  return STEPS_MS.find((ms) => ms >= minMs) ?? maxOf(STEPS_MS);
}

/** The rate in each whole step, at the middle of the step, in seconds. The trial has ended within its last bucket. */
export function ratesOf(
  { acknowledged, fromMs, bucketMs }: Throughput,
  stepMs: number,
): { x: number; y: number }[] {
  const size = stepMs / bucketMs;
  const rates = [];
  const first = Math.max(0, (-BEFORE_FAULT_MS - fromMs) / bucketMs);
  for (let at = first; at + size < acknowledged.length; at += size)
    rates.push({
      x: (fromMs + at * bucketMs + stepMs / 2) / 1000,
      y: (sum(acknowledged.slice(at, at + size)) * 1000) / stepMs,
    });
  return rates;
}
