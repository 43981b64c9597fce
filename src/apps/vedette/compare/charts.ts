/** The charts of the report, as plain data for Chart.js. Pure. */
import type { ChartConfiguration, ChartDataset } from 'chart.js';
import { maxOf } from '../../../base/platform/arrays.js';
import { contestantOf, firstOf, kindOf, nameOfColumn, triedOf } from './figures.js';
import type { ColumnResults, CompareResults, Phase, TrialResult } from './results.js';
import { median } from './statistics.js';

export interface ReportChart {
  readonly id: string;
  readonly title: string;
  /** The description below the title. */
  readonly caption: string;
  readonly heightPx: number;
  readonly config: ChartConfiguration<'bar' | 'line', unknown[]>;
}

/** Distinguishable with colour blindness, and visible on white and on black. */
export const COLUMN_COLORS = ['#2f81d6', '#d55e00', '#1a936f', '#b0579f', '#b8960c'] as const;
const QUIET = 'rgba(128, 128, 128, 0.28)';
/**
 * Height of a row in the timeline. With many trials rows become thinner, so that the chart and its axis fit into a
 * window.
 */
const ROW_HEIGHT_PX = 24;
const ROWS_HEIGHT_LIMIT_PX = 400;
/** Space for the name of a group in two lines. */
const LEAST_GROUP_HEIGHT_PX = 44;
/** Height of the legend and the axis. */
const SURROUNDINGS_HEIGHT_PX = 110;
const BEFORE_FAULT_MS = 1000;
const SINCE_FAULT = 'time since the fault (ms)';

/** A segment of the timeline, between two phases. Null is the fault itself. */
const SEGMENTS: readonly (readonly [label: string, from: Phase | null, to: Phase, color: string])[] = [
  ['detection', null, 'confirmed', '#e69f00'],
  ['waiting for the election', 'confirmed', 'election', '#a08fdc'],
  ['election', 'election', 'elected', '#56b4e9'],
  ['promotion, up to the first write', 'elected', 'first-write', '#2f6fb0'],
  ['until all clients have moved', 'first-write', 'clients-moved', '#1a936f'],
];

export function chartsOf(results: CompareResults): ReportChart[] {
  const tried = triedOf(results);
  return tried.length === 0 ? [] : [timeline(tried), throughput(tried), latency(tried)];
}

function timeline(columns: readonly ColumnResults[]): ReportChart {
  // All groups have the same number of rows, so that they are aligned with the names on the second axis.
  // An empty row above and below each group sets it apart.
  const groupSize = maxOf(columns.map(({ trials }) => trials.length)) + 2;
  const rows = columns.flatMap((column) =>
    Array.from({ length: groupSize }, (_, index) => ({
      label: index === 0 || index === groupSize - 1 ? '' : `${nameOfColumn(column)} ${index}`,
      trial: column.trials[index - 1] ?? null,
    })),
  );
  const rowsHeightPx = Math.min(rows.length * ROW_HEIGHT_PX, ROWS_HEIGHT_LIMIT_PX);
  const datasets: ChartDataset<'bar', unknown[]>[] = SEGMENTS.map(([label, from, to, color]) => ({
    label,
    data: rows.map(({ trial }) => trial && segment(trial, from, to)),
    backgroundColor: color,
    grouped: false,
    barPercentage: 0.8,
  }));
  const whole = rows.map(({ trial }): [number, number] | null => trial && [0, trial.repairAtMs]);
  datasets.push({
    label: 'duration of the fault',
    data: whole,
    backgroundColor: QUIET,
    grouped: false,
    barPercentage: 0.95,
  });
  return {
    id: 'timeline',
    title: 'Phases of each trial',
    caption:
      'One row per trial; the fault begins at 0. The grey bar shows how long the fault lasted. ' +
      'A row with only a grey bar is a trial in which no replica took over.',
    heightPx: SURROUNDINGS_HEIGHT_PX + Math.max(rowsHeightPx, columns.length * LEAST_GROUP_HEIGHT_PX),
    config: {
      type: 'bar',
      data: { labels: rows.map(({ label }) => label), datasets },
      options: {
        ...common,
        indexAxis: 'y',
        scales: {
          x: { min: 0, title: { display: true, text: SINCE_FAULT } },
          // Only the tooltips show the names of the rows.
          y: { display: false },
          groups: {
            type: 'category',
            axis: 'y',
            position: 'left',
            offset: true,
            labels: columns.map((column) => [kindOf(column), contestantOf(column)]),
            grid: { offset: true, color: '#808080' },
            ticks: { autoSkip: false },
          },
        },
      },
    },
  };
}

function segment(trial: TrialResult, from: Phase | null, to: Phase): [number, number] | null {
  const fromMs = from === null ? 0 : firstOf(trial, from);
  const toMs = firstOf(trial, to);
  return fromMs === null || toMs === null || toMs < fromMs ? null : [fromMs, toMs];
}

function throughput(columns: readonly ColumnResults[]): ReportChart {
  const datasets = columns.map((column, index): ChartDataset<'line', unknown[]> => ({
    ...lineOf(column, index),
    data: medianThroughput(column.trials),
  }));
  datasets.push({
    label: 'the fault',
    data: [
      { x: 0, y: 0 },
      { x: 0, y: greatestRateOf(columns) },
    ],
    borderColor: '#808080',
    borderDash: [5, 4],
    borderWidth: 2,
    pointRadius: 0,
  });
  return {
    id: 'throughput',
    title: 'Throughput around the fault',
    caption:
      'Acknowledged operations per second, the median of all trials.' +
      (columns[0]!.trials[0]!.program === undefined ? ' Clients send at the same rate all the time.' : ''),
    heightPx: 320,
    config: {
      type: 'line',
      data: { datasets },
      options: {
        ...common,
        interaction: { mode: 'nearest', axis: 'x', intersect: false },
        scales: {
          x: { type: 'linear', title: { display: true, text: SINCE_FAULT } },
          y: { min: 0, title: { display: true, text: 'acknowledged operations per second' } },
        },
      },
    },
  };
}

function greatestRateOf(columns: readonly ColumnResults[]): number {
  return maxOf(
    columns.flatMap(({ trials }) => medianThroughput(trials).map(({ y }) => y)),
    0,
  );
}

/** The median rate for each time bucket that at least half of the trials have. */
export function medianThroughput(trials: readonly TrialResult[]): { x: number; y: number }[] {
  const byTime = new Map<number, number[]>();
  for (const { throughput } of trials) {
    throughput.acknowledged.forEach((count, index) => {
      const atMs = throughput.fromMs + index * throughput.bucketMs;
      // The trial has ended within its last bucket, so that one has too few operations.
      if (atMs < -BEFORE_FAULT_MS || index === throughput.acknowledged.length - 1) return;
      const rates = byTime.get(atMs) ?? [];
      rates.push((count * 1000) / throughput.bucketMs);
      byTime.set(atMs, rates);
    });
  }
  return [...byTime]
    .filter(([, rates]) => rates.length * 2 >= trials.length)
    .map(([x, rates]) => ({ x, y: median(rates) ?? 0 }))
    .sort((a, b) => a.x - b.x);
}

function latency(columns: readonly ColumnResults[]): ReportChart {
  const percentiles = columns[0]!.trials[0]!.latency.map(({ percentile }) => percentile);
  const datasets = columns.map((column, index): ChartDataset<'line', unknown[]> => ({
    ...lineOf(column, index),
    data: percentiles.map((_, at) => median(column.trials.map((trial) => trial.latency[at]!.ms))),
  }));
  return {
    id: 'latency',
    title: 'Latency',
    caption:
      'Latency of acknowledged operations from their scheduled time: the median of all trials for each percentile.',
    heightPx: 320,
    config: {
      type: 'line',
      data: { labels: percentiles.map((percentile) => `p${percentile}`), datasets },
      options: {
        ...common,
        scales: {
          x: { title: { display: true, text: 'percentile of the operations' } },
          y: { type: 'logarithmic', title: { display: true, text: 'latency (ms, logarithmic)' } },
        },
      },
    },
  };
}

const common = {
  animation: false,
  responsive: true,
  maintainAspectRatio: false,
  plugins: { legend: { align: 'start', labels: { boxWidth: 14, boxHeight: 14 } } },
} as const;

function lineOf(column: ColumnResults, index: number) {
  const color = COLUMN_COLORS[index % COLUMN_COLORS.length]!;
  return {
    label: nameOfColumn(column),
    borderColor: color,
    backgroundColor: color,
    borderWidth: 2,
    pointRadius: 0,
    tension: 0,
  };
}
