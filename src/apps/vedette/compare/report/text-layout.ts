/** Formats text and tables for a terminal of 80 columns. Pure. */
import { maxOf } from '../../../../base/platform/arrays.js';

const LINE_WIDTH = 80;
const GAP = '  ';
const NO_BREAK_SPACE = '\u00a0';

/** A row of a table: its label, and a cell for each column. */
export interface TableRow {
  readonly label: string;
  readonly cells: readonly string[];
}

/** Breaks text between words, and at its line breaks. A word that is longer than a line stays whole. */
export function wrapText(text: string, width = LINE_WIDTH): string[] {
  return text.split('\n').flatMap((paragraph) => {
    const lines: string[] = [];
    let line = '';
    for (const word of paragraph.split(' ')) {
      if (line !== '' && line.length + 1 + word.length > width) {
        lines.push(line);
        line = word;
      } else {
        line = line === '' ? word : `${line} ${word}`;
      }
    }
    return [...lines, line].map((each) => each.replaceAll(NO_BREAK_SPACE, ' '));
  });
}

/**
 * Formats a table as plain text. If it is wider than a line, the text in the widest columns is broken between words.
 * Text is aligned to the left, figures to the right.
 * @param headings empty, or one for each column
 */
export function formatTable(
  headings: readonly string[],
  rows: readonly TableRow[],
  isText: (column: number) => boolean = () => false,
): string[] {
  const all = [
    ...(headings.length === 0 ? [] : [['', ...headings]]),
    ...rows.map(({ label, cells }) => [label, ...cells]),
  ];
  const widths = columnWidths(all);
  return all.flatMap((cells) => {
    const wrapped = cells.map((cell, index) => wrapText(cell, widths[index]!));
    const height = maxOf(wrapped.map((lines) => lines.length));
    return Array.from({ length: height }, (_, line) =>
      wrapped
        .map((lines, index) => {
          const isLeft = index === 0 || isText(index - 1);
          const text = lines[line] ?? '';
          return isLeft ? text.padEnd(widths[index]!) : text.padStart(widths[index]!);
        })
        .join(GAP)
        .trimEnd(),
    );
  });
}

/** The width of each column: its longest line. If the table is too wide, the widest columns become narrower. */
function columnWidths(rows: readonly (readonly string[])[]): number[] {
  const longest = (parts: (cell: string) => string[]): number[] =>
    (rows[0] ?? []).map((_, index) =>
      maxOf(rows.flatMap((cells) => parts(cells[index]!).map((part) => part.length))),
    );
  const widths = longest((cell) => cell.split('\n'));
  const leastWidths = longest((cell) => cell.split(/[ \n]/));
  const available = LINE_WIDTH - GAP.length * (widths.length - 1);
  for (let excess = widths.reduce((sum, width) => sum + width, 0) - available; excess > 0; excess--) {
    const spare = widths.map((width, index) => (width > leastWidths[index]! ? width : 0));
    const widest = maxOf(spare);
    if (widest === 0) break;
    widths[spare.indexOf(widest)]!--;
  }
  return widths;
}
