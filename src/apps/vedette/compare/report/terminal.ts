/** Renders a report for a terminal of 80 columns. Pure. */
import type { OutputPrinter } from '../../output-printer.js';
import { COLUMNS, wrappedTable, wrapText } from '../../text-layout.js';
import { STATUS_LABELS, type Report } from './report.js';
import { TABLE_CAPTION, tableOf, type Table } from './table.js';

const SCORES_IN_A_LINE = 5;
const FIGURES_IN_A_LINE = 4;

export function renderTerminal(report: Report, { bold, green, red }: OutputPrinter['colors']): string[] {
  const { verdict, warnings, topologies, rows, causes, notes, setup } = report;
  const scores = {
    headings: topologies,
    rows: rows.map(({ fault, cells }) => ({
      label: fault,
      cells: cells.map(({ status, summary }) => `${STATUS_LABELS[status]}\n${summary}`.trimEnd()),
    })),
  };
  const colored = (line: string): string =>
    line.replace(/\bpass\b/g, green('pass')).replace(/\bFAIL\b/g, red('FAIL'));
  // The figures of several faults would push the scorecard off the screen.
  const measured = rows.length === 1 ? rows[0].measured : [];
  const blocks = [
    [...wrapText(verdict).map(bold), ...warnings.flatMap((warning) => wrapText(warning))],
    ...tablesOf(scores, SCORES_IN_A_LINE, true).map((lines) => lines.map(colored)),
    wrapText(report.caption),
    ...causes.map(({ title, occurrences, remedies, output }) => [
      bold(title),
      ...occurrences.flatMap(({ where, text }) => item(`${where}: ${text}`, '  - ')),
      ...(output === '' ? [] : ['  Its last output:', ...output.split('\n').map((line) => `    ${line}`)]),
      ...remedies.flatMap((remedy) => item(remedy, '  > ')),
    ]),
    notes.flatMap(({ where, text }) => item(`${where}: ${text}`, '')),
    ...(measured.length === 0
      ? []
      : [wrapText(TABLE_CAPTION), ...tablesOf(tableOf(measured), FIGURES_IN_A_LINE, false)]),
    setup
      .filter(({ isCode }) => isCode !== true)
      .flatMap(({ label, lines }) =>
        lines.flatMap((line, index) => item(line, (index === 0 ? label : '').padEnd(12))),
      ),
  ];
  return blocks
    .filter((lines) => lines.length > 0)
    .flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]));
}

function item(text: string, prefix: string): string[] {
  return wrapText(text, COLUMNS - prefix.length).map(
    (line, index) => (index === 0 ? prefix : ' '.repeat(prefix.length)) + line,
  );
}

/** Divides a wide table evenly into several. */
function tablesOf({ headings, rows }: Table, maxColumns: number, isText: boolean): string[][] {
  const count = Math.ceil(headings.length / maxColumns);
  const size = Math.ceil(headings.length / count);
  return Array.from({ length: count }, (_, index) => {
    const part = (cells: readonly string[]): string[] => cells.slice(index * size, (index + 1) * size);
    const partRows = rows.map(({ label, cells }) => [label, ...part(cells)]);
    return wrappedTable([['', ...part(headings)], ...partRows], (column) => column > 0 && !isText);
  });
}
