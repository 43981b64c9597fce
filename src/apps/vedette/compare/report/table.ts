/** The table of figures for one fault, with a column for each topology. Pure. */
import { totalOf as totalOfBudget } from '../expected-outage.js';
import {
  errorsOf,
  firstOf,
  latencyAt,
  nameOfColumn,
  spreadOf,
  totalOf,
  uncheckedIn,
  type Spread,
} from '../topology-statistics.js';
import { PHASES, type ColumnResults, type Phase } from '../results.js';

interface TableRow {
  readonly label: string;
  readonly cells: readonly string[];
}

export interface Table {
  readonly headings: readonly string[];
  readonly rows: readonly TableRow[];
}

export const TABLE_CAPTION =
  'Times are milliseconds, and those of several trials are the median (worst). Counts are totals.';

/** The labels are short, because they share a line of 80 characters with four columns of figures. */
const PHASE_LABELS: Readonly<Record<Phase, string>> = {
  suspected: 'first suspicion',
  confirmed: 'down (ODOWN, FAIL)',
  scheduled: 'election scheduled',
  election: 'election started',
  vote: 'first vote',
  elected: 'elected',
  promoted: 'promoted',
  announced: 'clients notified',
  'first-write': 'writes resumed',
  'clients-moved': 'all clients moved',
  rejoined: 'old master back',
};

/** Rows without any value are left out. @param columns those with trials */
export function tableOf(columns: readonly ColumnResults[]): Table {
  const hasProgram = columns.some(({ trials }) => trials[0].program !== undefined);
  const row = (label: string, cell: (column: ColumnResults) => string | null): TableRow | null => {
    const cells = columns.map(cell);
    return cells.every((each) => each === null) ? null : { label, cells: cells.map((each) => each ?? '–') };
  };
  const spread = (label: string, valueOf: Parameters<typeof spreadOf>[1]): TableRow | null =>
    row(label, (column) => formatSpread(spreadOf(column, valueOf), column.trials.length));
  const total = (label: string, valueOf: Parameters<typeof totalOf>[1]): TableRow | null =>
    row(label, (column) => String(totalOf(column, valueOf)));
  const unlessZero = (label: string, valueOf: Parameters<typeof totalOf>[1]): TableRow | null =>
    columns.some((column) => totalOf(column, valueOf) > 0) ? total(label, valueOf) : null;
  const rows = [
    spread('writes unavailable', ({ windowMs }) => windowMs),
    hasProgram ? null : row('… expected', describeBudget),
    spread('… on other shards', ({ otherKeysWindowMs }) => otherKeysWindowMs),
    spread("the servers' time", ({ evidence }) => evidence.serversMs),
    spread("the client's time", ({ evidence }) => evidence.clientMs),
    unlessZero('never recovered', ({ windowMs }) => Number(windowMs === null)),
    ...PHASES.map((phase) => spread(PHASE_LABELS[phase], (trial) => firstOf(trial, phase))),
    total('acknowledged writes', ({ writes }) => writes.acknowledged),
    total('… lost', ({ writes }) => writes.lost),
    total('… by the old master', ({ writes, evidence }) =>
      Math.max(writes.onOldMaster, evidence.lost['former-master'] ?? 0),
    ),
    unlessZero('… not checked', uncheckedIn),
    total('ran twice', ({ writes }) => writes.twice ?? 0),
    hasProgram ? null : total('stale reads', ({ reads }) => reads.stale),
    total('failed operations', ({ writes, reads }) => writes.failed + reads.failed),
    ...(hasProgram
      ? [row('error replies', describeErrorReplies), row('exit status', describeExits)]
      : [row('kinds of errors', describeErrors)]),
    total('promotions', ({ promotions }) => promotions),
    total('failover attempts', ({ attempts }) => attempts),
    spread('latency p50', ({ latency }) => latencyAt(latency, 50)),
    spread('latency p99', ({ latency }) => latencyAt(latency, 99)),
    row(
      'writes/s, no fault',
      (column) =>
        spreadOf(column, ({ beforeFault }) => beforeFault?.writesPerSecond ?? null)?.median.toFixed(0) ??
        null,
    ),
    spread('p50, no fault', ({ beforeFault }) => latencyAt(beforeFault?.latency, 50)),
    spread('p99, no fault', ({ beforeFault }) => latencyAt(beforeFault?.latency, 99)),
    spread('measuring stall', ({ stallMs }) => stallMs),
  ];
  return { headings: columns.map(nameOfColumn), rows: rows.filter((each) => each !== null) };
}

function describeBudget({ budget }: ColumnResults): string | null {
  const { fromMs, toMs } = totalOfBudget(budget);
  return budget.length === 0 ? null : `${fromMs} to ${toMs}`;
}

/** `median (worst)`, in whole milliseconds from 10 ms on. */
function formatSpread(spread: Spread | null, trials: number): string | null {
  if (spread === null) return null;
  return trials === 1 ? formatMs(spread.median) : `${formatMs(spread.median)} (${formatMs(spread.worst)})`;
}

function formatMs(ms: number): string {
  return Math.abs(ms) < 9.95 ? ms.toFixed(1) : ms.toFixed(0);
}

function describeErrors(column: ColumnResults): string | null {
  const errors = errorsOf(column);
  return errors.length === 0
    ? null
    : errors
        .map(([name]) => name)
        .slice(0, 3)
        .join('\n');
}

function describeErrorReplies(column: ColumnResults): string {
  const errors = errorsOf(column, ({ program }) => program?.errorReplies ?? {});
  return errors.map(([name, count]) => `${count}\u00a0${name}`).join('\n') || '0';
}

/** `stopped`: the program ran until the end of the trial. */
function describeExits({ trials }: ColumnResults): string {
  return [...new Set(trials.map(({ program }) => program?.exitStatus ?? 'stopped'))].join(', ');
}
