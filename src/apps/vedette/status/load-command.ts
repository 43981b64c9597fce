/** `vedette load`: measures a topology briefly, and prints what uses its time and its memory. */
import { formatDuration } from '../../../base/text/format.js';
import type { KeySearch } from '../../../operations/monitoring/load/largest-key-search.js';
import { WorkloadReader } from '../../../operations/monitoring/load/workload-reader.js';
import {
  clientTable,
  commandTable,
  evictionText,
  keyTable,
  memoryText,
  searchText,
  slowTable,
  latencyText,
  type Table,
} from '../../../operations/monitoring/load/workload-tables.js';
import type { LargestKeys, Load } from '../../../operations/monitoring/load/workload-model.js';
import { assess } from '../../../operations/monitoring/model/assess-topology.js';
import { TopologySurvey } from '../../../operations/monitoring/reading/topology-survey.js';
import type { Timers } from '../../../base/platform/platform.js';
import type { OutputPrinter } from '../output-printer.js';
import type { Access } from '../target-flags.js';
import { COLUMNS, columnWidths, formatTable, GAP } from '../text-layout.js';

const SHOWN_ROWS = 8;
const MAX_TEXT_WIDTH = 21;
const PROGRESS_INTERVAL_MS = 200;

export interface LoadFlags {
  readonly all?: true;
  readonly largestKeys?: true;
}

/** Resolves to the exit status. */
export async function load(
  { machine, target, cli }: Access,
  screen: OutputPrinter,
  flags: LoadFlags,
): Promise<number> {
  const survey = new TopologySurvey(machine, target);
  try {
    const status = assess(await survey.readAll(), cli);
    const reader = new WorkloadReader(machine, { survey, status }, () => true);
    const figures = await reader.read();
    const search = flags.largestKeys ? reader.searchKeys() : null;
    const largestKeys = search && (await untilEnded(search, machine.timers, screen));
    const hasMaster = figures.memory.length > 0;
    const notes = hasMaster
      ? figures.notes
      : [...figures.notes, 'No master answers. Run `vedette status` for the cause.'];
    const result = { ...figures, largestKeys, notes };
    if (screen.isJson) screen.json(result);
    else printLoad(screen, result, flags.all ?? false);
    if (!hasMaster) return 2;
    return largestKeys !== null && largestKeys.problems.length > 0 ? 1 : 0;
  } finally {
    survey.close();
  }
}

async function untilEnded(search: KeySearch, timers: Timers, screen: OutputPrinter): Promise<LargestKeys> {
  const progress = timers.every(PROGRESS_INTERVAL_MS, () =>
    screen.footer(screen.isJson ? '' : cut(searchText(search.result), COLUMNS - 1)),
  );
  await search.ended.finally(() => progress.cancel());
  screen.footer('');
  return search.result;
}

export function printLoad(screen: OutputPrinter, figures: Load, showsAll: boolean): void {
  const { periodMs, waits, memory, largestKeys, notes } = figures;
  const print = (table: Table, ifEmpty: string): void => {
    screen.line();
    if (table.rows.length === 0) screen.line(ifEmpty);
    else printTable(screen, table, showsAll);
  };
  screen.line(`The load over ${formatDuration(periodMs)}. BUSY is the share of one server's time.`);
  if (waits !== null) screen.field('latency', latencyText(waits));
  for (const each of memory)
    screen.field('memory', `${memoryText(each)} at ${each.server}.`, evictionText(each));
  for (const note of notes) screen.field('note', screen.colors.yellow(note));
  print(commandTable(figures), 'No commands were seen.');
  print(
    clientTable(figures),
    figures.hasAllClients ? 'No active clients were seen.' : 'The clients are unknown.',
  );
  print(slowTable(figures), 'The slow log is empty.');
  if (largestKeys === null) return;
  print(keyTable(largestKeys), 'No keys were found.');
  screen.indented(searchText(largestKeys), 0);
}

function printTable(screen: OutputPrinter, { columns, rows }: Table, showsAll: boolean): void {
  const shown = showsAll ? rows : rows.slice(0, SHOWN_ROWS);
  const lines = [columns.map(([title]) => title.toUpperCase()), ...shown.map(({ cells }) => cells)];
  const needed = columnWidths(lines);
  const others = needed.slice(1).map((width) => Math.min(width, MAX_TEXT_WIDTH));
  const room = others.reduce((left, width) => left - width - GAP.length, COLUMNS);
  const widths = showsAll ? needed : [Math.min(needed[0], room), ...others];
  const isNumber = (at: number): boolean => columns[at][1] === 'number';
  const fitted = lines.map((cells) => cells.map((cell, at) => (isNumber(at) ? cell : cut(cell, widths[at]))));
  const [head, ...body] = formatTable(fitted, widths, isNumber);
  for (const line of [screen.colors.dim(head), ...body]) screen.line(line);
  if (shown.length < rows.length)
    screen.line(screen.colors.dim(`and ${rows.length - shown.length} more with --all`));
}

function cut(text: string, width: number): string {
  return text.length > width ? `${text.slice(0, width - 3)}...` : text;
}
