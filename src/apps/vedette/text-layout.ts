/** Formats text and tables for a terminal of 80 columns. Pure. */
import { maxOf, sum } from '../../base/platform/arrays.js';

export const COLUMNS = 80;
export const GAP = '  ';
const COLOR_CODES = /\x1b\[[0-9;]*m/g;
const NO_BREAK_SPACE = '\u00a0';

type Rows = readonly (readonly string[])[];

/**
 * Breaks text at spaces.
 * @param indent indentation of all lines except the first
 * @param usedColumns columns of the first line that are already in use
 */
export function wrap(text: string, indent = 0, usedColumns = indent): string {
  return breakLine(text, COLUMNS - indent, COLUMNS - usedColumns).join(`\n${' '.repeat(indent)}`);
}

/** Breaks text at spaces, and at its line breaks. */
export function wrapText(text: string, width = COLUMNS): string[] {
  const lines = text.split('\n').flatMap((paragraph) => breakLine(paragraph, width, width));
  return lines.map((line) => line.replaceAll(NO_BREAK_SPACE, ' '));
}

/** A word that is longer than a line stays whole. */
function breakLine(text: string, width: number, firstWidth: number): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(' ')) {
    const longer = line === '' ? word : `${line} ${word}`;
    const fits = longer.replaceAll(COLOR_CODES, '').length <= (lines.length === 0 ? firstWidth : width);
    if (!fits && line !== '') lines.push(line.trimEnd());
    line = fits ? longer : word;
  }
  return [...lines, line];
}

/** The length of the longest cell in each column. @param partsOf divides a cell into the parts to measure */
export function columnWidths(rows: Rows, partsOf = (cell: string): string[] => [cell]): number[] {
  return (rows[0] ?? []).map((_, column) =>
    maxOf(rows.flatMap((cells) => partsOf(cells[column]).map((part) => part.length))),
  );
}

export function formatTable(
  rows: Rows,
  widths = columnWidths(rows),
  isRightAligned: (column: number) => boolean = () => false,
): string[] {
  const padded = (cell: string, column: number): string =>
    isRightAligned(column) ? cell.padStart(widths[column]) : cell.padEnd(widths[column]);
  return rows.map((cells) => cells.map(padded).join(GAP).trimEnd());
}

/** A table whose cells may have several lines. If it is too wide, the text in the widest columns is broken between words. */
export function wrappedTable(rows: Rows, isRightAligned: (column: number) => boolean): string[] {
  const widths = columnWidths(rows, (cell) => cell.split('\n'));
  const minWidths = columnWidths(rows, (cell) => cell.split(/[ \n]/));
  const available = COLUMNS - GAP.length * (widths.length - 1);
  for (let excess = sum(widths) - available; excess > 0; excess--) {
    const spare = widths.map((width, column) => (width > minWidths[column] ? width : 0));
    const widest = maxOf(spare);
    if (widest === 0) break;
    widths[spare.indexOf(widest)]--;
  }
  const lines = rows.flatMap((cells) => {
    const wrapped = cells.map((cell, column) => wrapText(cell, widths[column]));
    const height = maxOf(wrapped.map(({ length }) => length));
    return Array.from({ length: height }, (_, line) => wrapped.map((cellLines) => cellLines[line] ?? ''));
  });
  return formatTable(lines, widths, isRightAligned);
}
