/** The result of a comparison of plain and durable mode: the losses of each, and the cost of the durable one. Pure. */
import {
  capitalised,
  comparesDurability,
  kindOf,
  speedOf,
  spreadOf,
  steadyPercentileOf,
  totalOf,
  triedOf,
} from './figures.js';
import { counted } from '../wrap.js';
import type { ColumnResults, CompareResults } from './results.js';
import type { Durability } from './settings.js';
import { formatMs } from './table.js';

/** `No acknowledged write was lost ... in durable mode; ... in plain mode.` Null if the comparison is not about that. */
export function safetyOf(results: CompareResults): string | null {
  if (!comparesDurability({ columns: triedOf(results) })) return null;
  const parts = (['durable', 'plain'] as const).flatMap((durability) => {
    const columns = triedOf(results).filter((column) => column.durability === durability);
    return columns.length === 0
      ? []
      : [`${durability} mode ${damageOf(columns, results.settings.command === undefined)}`];
  });
  return `${capitalised(parts.join('; '))}.`;
}

function damageOf(columns: readonly ColumnResults[], knowsReads: boolean): string {
  const sumOf = (valueOf: Parameters<typeof totalOf>[1]): number =>
    columns.reduce((sum, column) => sum + totalOf(column, valueOf), 0);
  const lost = sumOf(({ writes }) => writes.lost);
  const stale = sumOf(({ reads }) => reads.stale);
  const reads = knowsReads ? ` and had ${stale === 0 ? 'no stale read' : counted(stale, 'stale read')}` : '';
  return `lost ${lost === 0 ? 'no acknowledged write' : counted(lost, 'acknowledged write')}${reads}`;
}

/** One sentence for each kind of topology, if both modes were tried. */
export function costsOf(results: CompareResults): string[] {
  return [...new Set(triedOf(results).map(kindOf))].flatMap((kind) => {
    const of = (durability: Durability): ColumnResults | undefined =>
      triedOf(results).find((column) => kindOf(column) === kind && column.durability === durability);
    const [plain, durable] = [of('plain'), of('durable')];
    if (plain === undefined || durable === undefined) return [];
    const [before, after] = [speedOf(plain), speedOf(durable)];
    if (before === null || after === null) return [];
    const difference = Math.round((after / before - 1) * 100);
    const latencies = [50, 99].map(
      (percentile) =>
        `${latencyOf(durable, percentile)} ms instead of ${latencyOf(plain, percentile)} (p${percentile})`,
    );
    return [
      `${capitalised(kindOf(durable))} without a fault: durable mode acknowledged ${Math.round(after)} ` +
        `writes per second at full speed instead of ${Math.round(before)} ` +
        `(${difference > 0 ? '+' : ''}${difference} %); the latency at ${results.settings.rate} ` +
        `operations per second was ${latencies.join(' and ')}.`,
    ];
  });
}

function latencyOf(column: ColumnResults, percentile: number): string {
  const spread = spreadOf(column, (trial) => steadyPercentileOf(trial, percentile));
  return spread === null ? '–' : formatMs(spread.median);
}
