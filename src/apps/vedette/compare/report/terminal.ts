/** Renders a report for a terminal of 80 columns. Pure. */
import type { OutputPrinter } from '../../output-printer.js';
import { COLUMNS, wrappedTable, wrapText } from '../../text-layout.js';
import { STATUS_LABELS, type Report } from './report.js';
import { TABLE_CAPTION, tableOf, type Table } from './table.js';

const SCORES_IN_A_LINE = 5;
const FIGURES_IN_A_LINE = 4;

/** A test begins with its verdict and explains its failures. A measurement fits one screen, and ends with its advice. */
export function renderTerminal(
  report: Report,
  { bold, green, red }: OutputPrinter['colors'],
  isVerbose: boolean,
): string[] {
  const { isTest, warnings, topologies, rows, causes, notes, setup } = report;
  const scores = {
    headings: topologies,
    rows: rows.map(({ fault, cells }) => ({
      label: fault,
      cells: cells.map(({ status, summary }) =>
        `${STATUS_LABELS[status]}\n${summary.replace(/, (?=\d+\slost)/, '\n')}`.trim(),
      ),
    })),
  };
  const colored = (line: string): string =>
    line.replace(/\bpass\b/g, green('pass')).replace(/\bFAIL\b/g, red('FAIL'));
  const verdict = report.verdict === '' ? [] : wrapText(report.verdict).map(bold);
  const explanations = causes.map(({ title, occurrences, remedies, output }) => [
    bold(title),
    ...occurrences.flatMap(({ where, text }) => item(`${where}: ${text}`, '  - ')),
    ...(output === '' ? [] : ['  Its last output:', ...output.split('\n').map((line) => `    ${line}`)]),
    ...remedies.flatMap((remedy) => item(remedy, '  > ')),
  ]);
  const details = [
    wrapText(TABLE_CAPTION),
    ...rows.flatMap(({ fault, measured }) => tablesOf(fault, tableOf(measured), FIGURES_IN_A_LINE, false)),
    setup
      .filter(({ isCode }) => isCode !== true)
      .flatMap(({ label, lines }) =>
        lines.flatMap((line, index) => item(line, (index === 0 ? label : '').padEnd(12))),
      ),
  ];
  const blocks = [
    isTest ? verdict : [],
    ...tablesOf('', scores, SCORES_IN_A_LINE, true).map((lines) => lines.map(colored)),
    [...notes.map(({ where, text }) => `${where}: ${text}`), ...warnings].flatMap((text) => item(text, '! ')),
    wrapText(report.caption),
    ...(isTest || isVerbose ? explanations : []),
    ...(isVerbose ? details : []),
    isTest ? [] : verdict,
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
function tablesOf(
  corner: string,
  { headings, rows }: Table,
  maxColumns: number,
  isText: boolean,
): string[][] {
  const count = Math.ceil(headings.length / maxColumns);
  const size = Math.ceil(headings.length / count);
  return Array.from({ length: count }, (_, index) => {
    const part = (cells: readonly string[]): string[] => cells.slice(index * size, (index + 1) * size);
    const partRows = rows.map(({ label, cells }) => [label, ...part(cells)]);
    return wrappedTable([[corner, ...part(headings)], ...partRows], (column) => column > 0 && !isText);
  });
}
