/**
 * The style sheet of the report and the script that draws its charts. Both support light and dark mode, wide and narrow
 * screens, and paper.
 */

const LIGHT =
  '--text: #1f2328; --quiet: #59636e; --line: #d1d9e0; --grid: #e3e8ed; --paper: #ffffff; --card: #f6f8fa; --bad: #c4320a;';
const DARK =
  '--text: #e6edf3; --quiet: #9da7b1; --line: #3d444d; --grid: #2b3139; --paper: #14181d; --card: #1d232a; --bad: #ff8f6b;';
/** Width of a printed A4 page between its margins, in CSS pixels. */
const PRINTED_WIDTH_PX = 670;

export const STYLE = `
:root { color-scheme: light dark; ${LIGHT} }
@media (prefers-color-scheme: dark) { :root { ${DARK} } }
:root.printed { color-scheme: light; ${LIGHT} }
body {
  font: 15px/1.55 system-ui, sans-serif; max-width: 70rem; margin: 2.5rem auto; padding: 0 1.5rem;
  color: var(--text); background: var(--paper);
}
h1 { font-size: 1.9rem; line-height: 1.2; margin: 0 0 .5rem; }
h2 { font-size: 1.25rem; margin: 2.5rem 0 .5rem; }
.lead { font-size: 1.15rem; margin: .75rem 0 1.25rem; }
.quiet, figcaption { color: var(--quiet); font-size: .9rem; }
.cards { display: grid; grid-template-columns: repeat(auto-fit, minmax(11rem, 1fr)); gap: 1rem; margin: 1.5rem 0; }
.card { background: var(--card); border-top: 4px solid var(--column); border-radius: 4px; padding: .75rem; }
.card h3 { font-size: 1rem; margin: 0; }
.card .figure { font-size: 1.8rem; font-weight: 600; white-space: nowrap; line-height: 1.3; font-variant-numeric: tabular-nums; }
.card p { margin: 0; font-size: .8rem; text-wrap: balance; }
.bad { color: var(--bad); font-weight: 600; }
li { margin: .25rem 0; }
figure { margin: 0; }
figcaption { margin: .25rem 0 .75rem; }
.chart { height: var(--height); }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
th, td { padding: .3rem .75rem; border-bottom: 1px solid var(--line); text-align: right; vertical-align: top; }
thead th { border-bottom: 2px solid var(--quiet); }
tbody th { font-weight: 400; }
th:first-child { text-align: left; padding-left: 0; }
.words { text-align: left; }
.whole > * { font-weight: 600; border-top: 2px solid var(--line); }
.steps th, .steps td:not(.words) { white-space: nowrap; }
@media (max-width: 40rem) {
  body { margin: 1rem auto; padding: 0 .75rem; }
  h1 { font-size: 1.5rem; }
  .cards { grid-template-columns: 1fr 1fr; gap: .5rem; }
  .card { padding: .5rem .6rem; }
  .card .figure { font-size: 1.4rem; }
  .chart { height: calc(var(--height) + 5rem); }
  table { font-size: .75rem; }
  th, td { padding: .25rem 0 .25rem .4rem; }
  td { overflow-wrap: anywhere; }
  .steps tr { display: grid; grid-template-columns: 1fr 6.5rem 6.5rem; border-bottom: 1px solid var(--line); }
  .steps th, .steps td { border: 0; }
  .steps .words { grid-column: 1 / -1; padding: 0 0 .25rem; color: var(--quiet); font-weight: 400; }
  .steps thead .words { display: none; }
}
@page { size: A4; margin: 15mm; }
@media print {
  :root { color-scheme: light; ${LIGHT} }
  :root { font-size: 12px; }
  body { font-size: 1rem; margin: 0; padding: 0; max-width: none; }
  .cards { grid-template-columns: repeat(auto-fit, minmax(10rem, 1fr)); gap: .75rem; }
  .card, figure, tr, li { break-inside: avoid; }
  h2 { break-after: avoid; }
  th, td { padding: .15rem .4rem; }
}
`;

/**
 * Draws the charts from the JSON data in the page. Draws them again when the system changes between light and dark
 * mode, and for printing.
 */
export const DRAW = `
let drawn = [];
function draw(widthPx) {
  const colorOf = (name) => getComputedStyle(document.documentElement).getPropertyValue(name);
  for (const chart of drawn) chart.destroy();
  Chart.defaults.color = colorOf('--text');
  Chart.defaults.borderColor = colorOf('--grid');
  Chart.defaults.font.family = 'system-ui, sans-serif';
  Chart.defaults.font.size = 13;
  drawn = JSON.parse(document.getElementById('charts').textContent).map(({ id, config }) => {
    const chart = new Chart(document.getElementById(id), config);
    if (widthPx !== undefined) chart.resize(widthPx, chart.height);
    return chart;
  });
}
function drawFor(isPaper) {
  document.documentElement.classList.toggle('printed', isPaper);
  draw(isPaper ? ${PRINTED_WIDTH_PX} : undefined);
}
draw();
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => draw());
addEventListener('beforeprint', () => drawFor(true));
addEventListener('afterprint', () => drawFor(false));
`;
