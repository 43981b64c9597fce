/** The table of figures, with a column for each topology and engine. Pure. */
import {
  comparesDurability,
  errorsOf,
  failuresIn,
  firstOf,
  kindOf,
  percentileOf,
  repeatsIn,
  speedOf,
  spreadOf,
  steadyPercentileOf,
  totalOf,
  triedOf,
  unrecoveredIn,
  type Spread,
} from './figures.js';
import { PHASES, type ColumnResults, type CompareResults, type Phase } from './results.js';
import type { TableRow } from './text-layout.js';

export const TABLE_CAPTION = 'Times in milliseconds: median (worst) of the trials. Counts are totals.';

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

/**
 * Each heading has several lines: the kind of topology, and the program with its version and the release of Redis that Vedette
 * is compatible with. If the comparison is about the modes of one program, the mode follows instead.
 */
export function headingsOf(results: CompareResults): string[] {
  return triedOf(results).map((column) =>
    [kindOf(column), ...(column.durability === null ? programOf(results, column) : [column.durability])].join(
      '\n',
    ),
  );
}

/** `vedette 0.1.0`, `(Redis 7.2.6)`; or `stock`, `Redis 7.0.15`; or `stock`, `Valkey 9.1.0`. */
export function programOf(
  { environment }: Pick<CompareResults, 'environment'>,
  {
    engine,
    product = 'Redis',
    label,
    version,
  }: Pick<ColumnResults, 'engine' | 'product' | 'label' | 'version'>,
): string[] {
  const level = label ?? `${product} ${version ?? 'unknown'}`;
  return engine === 'vedette' ? [`vedette ${environment.vedette}`, `(${level})`] : ['stock', level];
}

/** Rows without any value are left out. */
export function tableOf(results: CompareResults): TableRow[] {
  const columns = triedOf(results);
  const hasProgram = results.settings.command !== undefined;
  const row = (label: string, cell: (column: ColumnResults) => string | null): TableRow | null => {
    const cells = columns.map(cell);
    return cells.every((each) => each === null) ? null : { label, cells: cells.map((each) => each ?? '–') };
  };
  const spread = (label: string, valueOf: Parameters<typeof spreadOf>[1]): TableRow | null =>
    row(label, (column) => formatSpread(spreadOf(column, valueOf)));
  const total = (label: string, valueOf: Parameters<typeof totalOf>[1]): TableRow | null =>
    row(label, (column) => String(totalOf(column, valueOf)));
  const unavailable = [
    spread('writes unavailable', ({ windowMs }) => windowMs),
    spread('… on other shards', ({ otherKeysWindowMs }) => otherKeysWindowMs),
    row('never recovered', (column) => nullForZero(unrecoveredIn(column))),
  ];
  const phases = PHASES.map((phase) => spread(PHASE_LABELS[phase], (trial) => firstOf(trial, phase)));
  const outcomes = [
    total('acknowledged writes', ({ writes }) => writes.acknowledged),
    total('… lost', ({ writes }) => writes.lost),
    total('… by the old master', ({ writes }) => writes.onOldMaster),
    row('… not checked', (column) =>
      nullForZero(totalOf(column, ({ program }) => program?.uncheckedWrites ?? 0)),
    ),
    hasProgram ? null : total('stale reads', ({ reads }) => reads.stale),
    row('ran twice', (column) => repeatsIn(column)?.toString() ?? null),
    row('failed operations', (column) => String(failuresIn(column))),
    ...(hasProgram
      ? [row('error replies', describeErrorReplies), row('exit status', describeExits)]
      : [row('kinds of errors', describeErrors)]),
  ];
  const cost = [
    row('writes/s, no fault', (column) => formatSpeed(speedOf(column))),
    spread('p50, no fault', (trial) => steadyPercentileOf(trial, 50)),
    spread('p99, no fault', (trial) => steadyPercentileOf(trial, 99)),
  ];
  const others = [
    total('promotions', ({ promotions }) => promotions),
    total('failover attempts', ({ attempts }) => attempts),
    spread('latency p50', (trial) => percentileOf(trial, 50)),
    spread('latency p99', (trial) => percentileOf(trial, 99)),
    hasProgram ? null : spread('client stall', ({ stallMs }) => stallMs),
  ];
  const rows = comparesDurability(results)
    ? [...outcomes, ...unavailable, ...cost, ...phases, ...others]
    : [...unavailable, ...phases, ...outcomes, ...others];
  return rows.filter((each) => each !== null);
}

/** `median (worst)`, in whole milliseconds from 10 ms on. */
function formatSpread(spread: Spread | null): string | null {
  return spread === null ? null : `${formatMs(spread.median)} (${formatMs(spread.worst)})`;
}

export function formatMs(ms: number): string {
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

function nullForZero(count: number): string | null {
  return count === 0 ? null : String(count);
}

function formatSpeed(writesPerSecond: number | null): string | null {
  return writesPerSecond === null ? null : String(Math.round(writesPerSecond));
}
