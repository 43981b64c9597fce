/** Renders the report: one HTML file that includes all data and the charting library. */
import { pageFilePath } from '../../../operations/monitoring/page-files.js';
import type { Platform } from '../../../base/platform/platform.js';
import { chartsOf, COLUMN_COLORS, type ReportChart } from './charts.js';
import { capitalised, comparesDurability, countOfTrials, triedOf } from './figures.js';
import { cardsOf, headlineOf, type Card } from './headline.js';
import { DRAW, STYLE } from './report-page.js';
import { resultsFileOf } from './results-file.js';
import type { CompareResults } from './results.js';
import { STEP_CAPTION, STEP_HEADINGS, stepsOf, WHY_COLUMN } from './steps.js';
import { describeFault, describeLoad, FAULT_TITLES, summarise } from './summary.js';
import { headingsOf, programOf, TABLE_CAPTION, tableOf } from './table.js';
import type { TableRow } from './text-layout.js';

export function renderReport(platform: Pick<Platform, 'disk'>, results: CompareResults): string {
  const charts = chartsOf(results);
  const compared = comparesDurability(results) ? 'Plain and durable mode' : 'Sentinel and Cluster';
  const title = `${compared}: ${FAULT_TITLES[results.settings.fault]}`;
  const drawn = charts.map(({ id, config }) => ({ id, config }));
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<link rel="icon" href="data:,">
<title>${escape(title)}</title>
<style>${STYLE}</style>
</head>
<body>
<h1>${escape(title)}</h1>
<p class="lead">${escape(headlineOf(results))}</p>
<p class="quiet">${escape(describeRun(results))}</p>
<div class="cards">
${cardsOf(results).map(cardHtml).join('\n')}
</div>
${charts.map(figureOf).join('\n')}
<h2>In words</h2>
<ul>
${summarise(results)
  .map((sentence) => `<li>${escape(sentence)}</li>`)
  .join('\n')}
</ul>
<h2>Figures</h2>
<p class="quiet">${escape(TABLE_CAPTION)}</p>
${tableHtml(headingsOf(results), tableOf(results))}
${stepsHtml(results)}
<h2>How it was measured</h2>
${methodOf(results)}
<p class="quiet">${escape(describeVersions(results))}</p>
<script type="application/json" id="results">${embedded(resultsFileOf(results))}</script>
<script type="application/json" id="charts">${embedded(drawn)}</script>
<script>${chartLibrary(platform)}</script>
<script>${DRAW}</script>
</body>
</html>
`;
}

const METHOD = `<p>Every trial starts new processes on one machine. Operations are due at fixed times, regardless of
earlier results: four writes for each read, each tried once. Latency counts from the scheduled time, so the figures
include the time in which the master is down. Every write has its own key and value, and at the end the tool reads
every acknowledged write; a missing one is lost. A read is stale if it misses a write that was acknowledged, or returned
to any client, before the read began. An operation without a reply, or with an error, counts as failed. The time
without writes is the longest time between two acknowledged writes to keys of the faulted master. For faults that cut
or delay links, all connections between members pass through relays, in all columns alike. The phases come from the
events that sentinels publish, and from the logs and replies of cluster nodes. Suspicions in a cluster are found by a
request every 20 ms.</p>`;

const DURABILITY_METHOD = `<p>In durable mode a master replies once enough replicas have every write that the reply depends on. Both modes
have the same number of servers. Before each trial the same clients write at full speed for a second: each sends the next
write as soon as it has a reply, with ten in flight.</p>`;

const PROGRAM_METHOD = `<p>Every trial starts new processes on one machine, and the program as their client. All connections pass
through relays, which pair the program's commands with their replies. The fault hits the master that got most of its writes. The
time without writes is the longest time between two acknowledged writes to keys of that master. The relay adds a marker
behind each write; a write is lost if its marker is missing after the recovery.</p>`;

function methodOf(results: CompareResults): string {
  if (results.settings.command !== undefined) return PROGRAM_METHOD;
  return comparesDurability(results) ? `${METHOD}\n${DURABILITY_METHOD}` : METHOD;
}

function describeRun(results: CompareResults): string {
  const { settings } = results;
  return `The fault: ${describeFault(settings)}. ${capitalised(countOfTrials(results))}, in turn. ${describeLoad(settings)}`;
}

function describeVersions(results: CompareResults): string {
  const programs = new Set(triedOf(results).map((column) => programOf(results, column).join(' ')));
  return [...programs, results.environment.operatingSystem, results.startedAt].join('; ');
}

function cardHtml({ title, program, figure, caption, remarks }: Card, index: number): string {
  const lines = remarks.map(({ text, isBad }) => `<p${isBad ? ' class="bad"' : ''}>${escape(text)}</p>`);
  return `<div class="card" style="--column: ${COLUMN_COLORS[index % COLUMN_COLORS.length]}">
<h3>${escape(title)}</h3>
<p class="quiet">${escape(program)}</p>
<p class="figure">${escape(figure)}</p>
<p class="quiet">${escape(caption)}</p>
${lines.join('\n')}
</div>`;
}

function figureOf({ id, title, caption, heightPx }: ReportChart): string {
  return `<figure><h2>${escape(title)}</h2>
<figcaption>${escape(caption)}</figcaption>
<div class="chart" style="--height: ${heightPx}px"><canvas id="${id}" role="img" aria-label="${escape(title)}"></canvas></div></figure>`;
}

/** The table of expected and measured steps. */
function stepsHtml(results: CompareResults): string {
  const rows = stepsOf(results);
  if (rows.length === 0) return '';
  return `<h2>Expected and measured</h2>
<p class="quiet">${escape(STEP_CAPTION)}</p>
${tableHtml(STEP_HEADINGS, rows, WHY_COLUMN)}`;
}

/** @param words the column of text, if there is one; then a row without `…` is a total */
function tableHtml(
  headings: readonly string[],
  rows: readonly TableRow[],
  words: number | null = null,
): string {
  const cell = (tag: 'th scope="col"' | 'td', text: string, index: number): string =>
    `<${tag}${index === words ? ' class="words"' : ''}>${escape(text).replaceAll('\n', '<br>')}</${tag.slice(0, 2)}>`;
  const head = headings.map((heading, index) => cell('th scope="col"', heading, index)).join('');
  const body = rows.map(({ label, cells }) => {
    const isWhole = words !== null && !label.startsWith('…');
    const figures = cells.map((text, index) => cell('td', text, index)).join('');
    return `<tr${isWhole ? ' class="whole"' : ''}><th scope="row">${escape(label)}</th>${figures}</tr>`;
  });
  return `<table${words === null ? '' : ' class="steps"'}>
<thead><tr><th></th>${head}</tr></thead>
<tbody>
${body.join('\n')}
</tbody>
</table>`;
}

/** JSON that cannot end the surrounding script element. */
function embedded(value: unknown): string {
  return JSON.stringify(value).replaceAll('<', '\\u003c');
}

function escape(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');
}

/** The standalone build of Chart.js. */
function chartLibrary({ disk }: Pick<Platform, 'disk'>): string {
  return disk.readFileSync(pageFilePath('chart.js')).toString('utf8');
}
