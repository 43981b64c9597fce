/**
 * The style sheet of the report and the script that draws its charts. Both support light and dark mode, wide and narrow
 * screens, and paper.
 */

const LIGHT =
  '--text: #1f2328; --quiet: #59636e; --line: #d1d9e0; --grid: #e3e8ed; --paper: #ffffff; --card: #f6f8fa; --bad: #b3261e; --bad-fill: #fde7e5; --good: #11632d; --good-fill: #dff5e4; --warning-fill: #fff4cf;';
const DARK =
  '--text: #e6edf3; --quiet: #9da7b1; --line: #3d444d; --grid: #2b3139; --paper: #14181d; --card: #1d232a; --bad: #ffa198; --bad-fill: #431d1c; --good: #7ee2a0; --good-fill: #14331f; --warning-fill: #3d3110;';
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
h3 { font-size: 1.05rem; margin: 1.75rem 0 .4rem; }
h4 { font-size: .95rem; margin: 0; }
ul { margin: .25rem 0; padding-left: 1.2rem; }
li { margin: .25rem 0; overflow-wrap: anywhere; }
code, pre { font: .88em/1.45 ui-monospace, monospace; }
pre { background: var(--card); padding: .5rem .75rem; margin: .25rem 0; border-radius: 4px; white-space: pre-wrap; overflow-wrap: anywhere; }
.warning { background: var(--warning-fill); padding: .5rem .75rem; border-radius: 4px; }
.lead, .remarks li { white-space: pre-line; }
.remedies { background: var(--card); border-left: 4px solid var(--good); padding: .5rem .75rem; margin-top: .5rem; }
table { width: 100%; font-variant-numeric: tabular-nums; }
.scorecard { border-spacing: 3px; table-layout: fixed; }
.scorecard thead td { width: 32%; }
.scorecard tbody th { text-align: left; font-weight: 400; line-height: 1.3; }
.scorecard tbody td { text-align: center; padding: .4rem .25rem; border-radius: 4px; line-height: 1.3; background: var(--card); }
.scorecard b { display: block; }
.scorecard a { color: inherit; text-decoration: none; display: block; }
.scorecard td.pass { background: var(--good-fill); color: var(--good); }
.scorecard td.fail { background: var(--bad-fill); color: var(--bad); }
.scorecard td.unmeasured { background: var(--warning-fill); }
figure { margin: 0 0 .75rem; }
.chart { height: var(--height); }
summary { cursor: pointer; color: var(--quiet); }
.figures { border-collapse: collapse; }
.figures th, .figures td { padding: .2rem .6rem; overflow-wrap: anywhere; border-bottom: 1px solid var(--line); text-align: right; vertical-align: top; white-space: pre-line; }
.figures tbody th { text-align: left; font-weight: 400; padding-left: 0; }
dl { display: grid; grid-template-columns: 7rem minmax(0, 1fr); gap: .5rem 1rem; }
dt { font-weight: 600; }
dd, dd p { margin: 0; overflow-wrap: anywhere; }
@media screen and (max-width: 40rem) {
  body { margin: 1rem auto; padding: 0 .75rem; }
  h1 { font-size: 1.5rem; }
  .lead { font-size: 1.05rem; }
  table { font-size: .78rem; }
  table, thead, tbody { display: block; }
  thead { position: sticky; top: 0; background: var(--paper); }
  tr { display: grid; grid-template-columns: repeat(var(--columns), minmax(0, 1fr)); gap: 3px; }
  thead th { align-self: end; line-height: 1.2; padding: .25rem 0; }
  thead td { display: none; }
  tbody th { grid-column: 1 / -1; margin-top: .5rem; }
  .figures th, .figures td { white-space: pre-line; overflow-wrap: anywhere; padding: .1rem 0; }
  .figures tbody th { border: 0; color: var(--quiet); }
  .scorecard th b { display: inline; font-size: .9rem; }
  .scorecard .quiet { font-size: inherit; }
  .chart { height: calc(var(--height) + 2.5rem); }
  dl { display: block; }
  dt { margin-top: .6rem; }
}
@page { size: A4; margin: 15mm; }
@media print {
  :root { color-scheme: light; ${LIGHT} font-size: 12px; print-color-adjust: exact; }
  body { font-size: 1rem; margin: 0; padding: 0; max-width: none; }
  figure, tr, li, .remedies { break-inside: avoid; }
  h2, h3 { break-after: avoid; }
  details:not([open]) { display: none; }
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
