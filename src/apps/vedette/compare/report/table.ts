/** The table of figures for one fault, with a column for each topology. Pure. */
import { maxOf, sum } from '../../../../base/platform/arrays.js';
import { totalOf } from '../expected-outage.js';
import { firstOf, median, nameOfColumn, tally, uncheckedIn } from '../topology-statistics.js';
import { PHASES, type ColumnResults, type LatencyPoint, type Phase, type TrialResult } from '../results.js';

export interface Table {
  readonly headings: readonly string[];
  readonly rows: readonly { readonly label: string; readonly cells: readonly string[] }[];
}

export const TABLE_CAPTION =
  'Times are milliseconds, and those of several trials are the median (worst). Counts are totals.';

/** Null or undefined if the trial does not have the figure. */
type Figure = (trial: TrialResult) => number | null | undefined;

/** Rows without any value are left out. @param columns those with trials */
export function tableOf(columns: readonly ColumnResults[]): Table {
  const hasProgram = columns.some(({ trials }) => trials[0].program !== undefined);
  const row = (label: string, cellOf: (column: ColumnResults) => string): Table['rows'] => {
    const cells = columns.map(cellOf);
    return cells.some((each) => each !== '') ? [{ label, cells: cells.map((each) => each || '–') }] : [];
  };
  const summarized = (format: (values: number[]) => string) => (label: string, figure: Figure) =>
    row(label, ({ trials }) => {
      const values = trials.flatMap((trial) => figure(trial) ?? []);
      return values.length === 0 ? '' : format(values);
    });
  const spread = summarized(
    (values) => formatMs(median(values)!) + (values.length > 1 ? ` (${formatMs(maxOf(values))})` : ''),
  );
  const total = summarized((values) => String(sum(values)));
  const rows = [
    spread('writes unavailable', ({ windowMs }) => windowMs),
    hasProgram ? [] : row('… expected', describeBudget),
    spread('… on other shards', ({ otherKeysWindowMs }) => otherKeysWindowMs),
    spread("the servers' time", ({ evidence }) => evidence?.serversMs),
    spread("the client's time", ({ evidence }) => evidence?.clientMs),
    total('never recovered', ({ windowMs }) => (windowMs === null ? 1 : null)),
    ...(Object.keys(PHASES) as Phase[]).map((phase) =>
      spread(PHASES[phase], (trial) => firstOf(trial, phase)),
    ),
    total('acknowledged writes', ({ writes }) => writes.acknowledged),
    total('… lost', ({ writes }) => writes.lost),
    total('… by the old master', ({ writes }) => writes.onOldMaster),
    total('… not checked', (trial) => uncheckedIn(trial) || null),
    total('ran twice', ({ writes }) => writes.twice),
    hasProgram ? [] : total('stale reads', ({ reads }) => reads.stale),
    total('failed operations', ({ writes, reads }) => writes.failed + reads.failed),
    row(hasProgram ? 'error replies' : 'errors', describeErrors),
    hasProgram ? row('exit status', describeExits) : [],
    total('promotions', ({ promotions }) => promotions),
    total('failover attempts', ({ attempts }) => attempts),
    spread('latency p50', ({ latency }) => latencyAt(latency, 50)),
    spread('latency p99', ({ latency }) => latencyAt(latency, 99)),
    summarized((values) => median(values)!.toFixed(0))(
      'writes/s, no fault',
      (trial) => trial.beforeFault?.writesPerSecond,
    ),
    spread('p50, no fault', ({ beforeFault }) => latencyAt(beforeFault?.latency, 50)),
    spread('p99, no fault', ({ beforeFault }) => latencyAt(beforeFault?.latency, 99)),
    spread('measuring stall', ({ stallMs }) => stallMs),
  ];
  return { headings: columns.map(nameOfColumn), rows: rows.flat() };
}

function latencyAt(latency: readonly LatencyPoint[] | undefined, percentile: number): number | undefined {
  return latency?.find((point) => point.percentile === percentile)?.ms;
}

function describeBudget({ budget }: ColumnResults): string {
  const { fromMs, toMs } = totalOf(budget);
  return budget.length === 0 ? '' : `${fromMs} to ${toMs}`;
}

/** In whole milliseconds from 10 ms on. */
function formatMs(ms: number): string {
  return Math.abs(ms) < 9.95 ? ms.toFixed(1) : ms.toFixed(0);
}

function describeErrors({ trials }: ColumnResults): string {
  const errors = tally(trials.map(({ program, errors }) => program?.errorReplies ?? errors));
  return errors.map(([name, count]) => `${count} ${name}`).join('\n');
}

/** `stopped`: the program ran until the end of the trial. */
function describeExits({ trials }: ColumnResults): string {
  return [...new Set(trials.map(({ program }) => program?.exitStatus ?? 'stopped'))].join(', ');
}
