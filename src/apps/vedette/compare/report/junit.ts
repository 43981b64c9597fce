/** Renders a report as JUnit XML: a suite for each topology, and a test case for each fault. Pure. */
import { CAUSES } from '../verdict/causes.js';
import type { Cell } from '../verdict/scorecard.js';
import { escape } from './markup-escaping.js';
import type { Report } from './report.js';

export function renderJunit({ cells, topologies, warnings, caption, setup }: Report): string {
  const context = [
    ...warnings,
    caption,
    ...setup.flatMap(({ label, lines }) => lines.map((line) => `${label}: ${line}`)),
  ];
  const suites = topologies.flatMap((name) => {
    const suiteCells = cells.filter(({ topology }) => topology === name);
    return [
      `  <testsuite name="${escape(name)}" ${countsOf(suiteCells)}>`,
      ...suiteCells.map(
        (cell) =>
          `    <testcase classname="${escape(name)}" name="${escape(cell.fault)}">${outcomeOf(cell)}</testcase>`,
      ),
      `    <system-out>${escape(context.join('\n'))}</system-out>`,
      '  </testsuite>',
    ];
  });
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="vedette compare" ${countsOf(cells)}>`,
    ...suites,
    '</testsuites>\n',
  ].join('\n');
}

function countsOf(cells: readonly Cell[]): string {
  const count = (wanted: Cell['status']): number => cells.filter(({ status }) => status === wanted).length;
  return `tests="${cells.length}" failures="${count('fail')}" errors="${count('unmeasured')}" skipped="${count('skipped')}"`;
}

function outcomeOf({ status, summary, findings, notes }: Cell): string {
  const details = findings.flatMap(({ cause, evidence, output, remedies }) => [
    `${CAUSES[cause][1]}. ${evidence}`,
    ...(output ? [output] : []),
    ...remedies,
  ]);
  const text = escape([...details, ...notes].join('\n'));
  switch (status) {
    case 'pass':
    case 'measured':
      return `<system-out>${`The longest pause was ${summary}.\n${text}`.trimEnd()}</system-out>`;
    case 'fail':
      return `<failure type="${findings[0].cause}" message="${escape(CAUSES[findings[0].cause][1])}">${text}</failure>`;
    case 'skipped':
      return `<skipped message="${text}"/>`;
    case 'unmeasured':
      return `<error message="No result">${text}</error>`;
  }
}
