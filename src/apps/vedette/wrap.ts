/** Breaks text into lines of at most 80 columns, the usual width of a terminal. Pure. */

export { counted } from '../../base/text/format.js';

export const COLUMNS = 80;
const COLOR_CODES = /\x1b\[[0-9;]*m/g;

/**
 * Breaks text at spaces. A word that is longer than a line stays whole.
 * @param indent indentation of all lines except the first
 * @param usedColumns columns of the first line that are already in use
 */
export function wrap(text: string, indent = 0, usedColumns = indent): string {
  const lines: string[] = [];
  let line = '';
  let columns = usedColumns;
  for (const word of text.split(' ')) {
    const isFirst = line === '';
    if (!isFirst && columns + 1 + widthOf(word) > COLUMNS) {
      lines.push(line.trimEnd());
      line = word;
      columns = indent + widthOf(word);
    } else {
      line += isFirst ? word : ` ${word}`;
      columns += widthOf(word) + (isFirst ? 0 : 1);
    }
  }
  lines.push(line);
  return lines.join(`\n${' '.repeat(indent)}`);
}

function widthOf(word: string): number {
  return word.replaceAll(COLOR_CODES, '').length;
}
