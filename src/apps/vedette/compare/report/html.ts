/** Renders a report as one HTML file that includes all data and the charting library. */
import { pageFilePath } from '../../../../operations/monitoring/dashboard-files.js';
import type { Platform } from '../../../../base/platform/platform.js';
import { resultsFileOf } from '../results-file.js';
import type { Cell } from '../verdict/scorecard.js';
import { chartsOf, type ReportChart } from './charts.js';
import { escape } from './markup-escaping.js';
import { DRAW, STYLE } from './page-assets.js';
import { STATUS_LABELS, type CauseSection, type Remark, type Report, type Row } from './report.js';
import { TABLE_CAPTION, tableOf } from './table.js';

const METHOD = `All processes run on one machine. The pause is the longest time between two acknowledged writes to keys of the
faulted master. The servers' time ends when they accept writes again, and the client's time with its next acknowledged write.`;
const BUILT_IN_METHOD = `Operations are due at fixed times, four writes for each read, and latency counts from that time. Every
acknowledged write is read at the end. A read is stale if it misses a write that was acknowledged or read before it began.`;
const PROGRAM_METHOD = `Relays pair the program's commands with their replies, and the fault hits the master that got most of its
writes. A relay adds a marker behind each write; the write is lost if its marker is missing at the end.`;

export function renderHtml({ disk }: Pick<Platform, 'disk'>, report: Report): string {
  const { title, verdict, warnings, caption, rows, causes, notes, setup, results } = report;
  const measured = rows
    .filter((row) => row.measured.length > 0)
    .map((row) => ({ row, charts: chartsOf(row) }));
  const drawn = measured.flatMap(({ charts }) => charts.map(({ id, config }) => ({ id, config })));
  const setupItems = setup.map(({ label, lines, isCode }) => {
    const texts = lines.map((line) => (isCode ? `<pre>${escape(line)}</pre>` : `<p>${escape(line)}</p>`));
    return `<dt>${label}</dt><dd>${texts.join('')}</dd>`;
  });
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<link rel="icon" href="data:,">
<title>${title}</title>
<style>${STYLE}</style>
</head>
<body>
<h1>${title}</h1>
<p class="lead">${escape(verdict)}</p>
${warnings.map((warning) => `<p class="warning">${escape(warning)}</p>`).join('\n')}
${scorecardHtml(report)}
${notes.length === 0 ? '' : remarksHtml(notes)}
<p class="quiet">${escape(caption)}</p>
${causes.length === 0 ? '' : `<h2>What went wrong, and what to change</h2>\n${causes.map(causeHtml).join('\n')}`}
<h2>Each fault</h2>
${measured.map(({ row, charts }) => faultHtml(row, charts)).join('\n')}
<h2>How it was measured</h2>
<dl>
${setupItems.join('\n')}
<dt>Method</dt><dd><p>${METHOD} ${results.settings.command === undefined ? BUILT_IN_METHOD : PROGRAM_METHOD}</p></dd>
</dl>
<script type="application/json" id="results">${embedded(resultsFileOf(results))}</script>
<script type="application/json" id="charts">${embedded(drawn)}</script>
<script>${disk.readFileSync(pageFilePath('chart.js')).toString('utf8')}</script>
<script>${DRAW}</script>
</body>
</html>
`;
}

function scorecardHtml({ topologies, rows }: Report): string {
  const body = rows.map(
    ({ fault, description, cells }) =>
      `<tr><th scope="row"><b>${escape(fault)}</b> <span class="quiet">${escape(description)}</span></th>${cells.map(cellHtml).join('')}</tr>`,
  );
  return tableHtml('scorecard', topologies, body);
}

function tableHtml(className: string, headings: readonly string[], body: readonly string[]): string {
  return `<table class="${className}" style="--columns: ${Math.min(headings.length, 3)}">
<thead><tr><td></td>${headings.map((name) => `<th scope="col">${escape(name)}</th>`).join('')}</tr></thead>
<tbody>
${body.join('\n')}
</tbody>
</table>`;
}

function cellHtml({ status, summary, findings }: Cell): string {
  const text = `<b>${STATUS_LABELS[status]}</b> ${escape(summary)}`;
  return `<td class="${status}">${status === 'fail' ? `<a href="#cause-${findings[0].cause}">${text}</a>` : text}</td>`;
}

function causeHtml({ cause, title, occurrences, remedies, output }: CauseSection): string {
  const items = remedies.map(
    (remedy) => `<li>${escape(remedy).replace(/`([^`]+)`/g, '<code>$1</code>')}</li>`,
  );
  return `<section class="cause" id="cause-${cause}">
<h3>${title}</h3>
${remarksHtml(occurrences)}
${output === '' ? '' : `<pre>${escape(output)}</pre>`}
${items.length === 0 ? '' : `<div class="remedies"><h4>What to change</h4><ul>${items.join('\n')}</ul></div>`}
</section>`;
}

function remarksHtml(remarks: readonly Remark[]): string {
  return `<ul class="remarks">${remarks.map(({ where, text }) => `<li><b>${escape(where)}:</b> ${escape(text)}</li>`).join('\n')}</ul>`;
}

function faultHtml({ fault, description, measured }: Row, charts: readonly ReportChart[]): string {
  const { headings, rows } = tableOf(measured);
  const body = rows.map(
    ({ label, cells }) =>
      `<tr><th scope="row">${escape(label)}</th>${cells.map((text) => `<td>${escape(text)}</td>`).join('')}</tr>`,
  );
  const figures = charts.map(
    ({ id, caption, heightPx }) => `<figure><figcaption>${escape(caption)}</figcaption>
<div class="chart" style="--height: ${heightPx}px"><canvas id="${escape(id)}" role="img" aria-label="${escape(caption)}"></canvas></div></figure>`,
  );
  return `<h3>${escape(fault)}: ${escape(description)}</h3>
${figures.join('\n')}
<details><summary>All figures</summary>
<p class="quiet">${TABLE_CAPTION}</p>
${tableHtml('figures', headings, body)}
</details>`;
}

/** JSON that cannot end the surrounding script element. */
function embedded(value: unknown): string {
  return JSON.stringify(value).replaceAll('<', '\\u003c');
}
