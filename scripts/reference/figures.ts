/**
 * Writes the measured figures of the manual from the benchmarks' output in test/bench/results/. Each goes between the comments
 * `<!-- figures: NAME -->` and `<!-- /figures -->` of a page. A table only selects, rounds and labels cells.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { table } from './markdown.ts';

export const PAGES_WITH_FIGURES = ['README.md', 'docs/evidence.md'];

const ROOT = new URL('../../', import.meta.url);
const MARKED = /(?<=<!-- figures: ([\w-]+) -->\n)[^]*?(?=<!-- \/figures -->)/g;
const VEDETTE_SERVE = '`vedette serve`';

/** A row of a result: the cell below each heading. */
type Row = (heading: string) => string;

const resultText = (name: string): string =>
  readFileSync(new URL(`test/bench/results/${name}.md`, ROOT), 'utf8');

/** The rows of the first table of a result. */
function rowsOf(name: string): Row[] {
  const lines = /^(?:\|.*\n)+/m.exec(resultText(name))?.[0].trim().split('\n') ?? [];
  const [headings, , ...rows] = lines.map((line) => line.split('|').map((cell) => cell.trim()));
  if (rows.length === 0) throw new Error(`The result ${name} has no table`);
  return rows.map((cells) => (heading) => {
    const cell = cells[headings.indexOf(heading)] as string | undefined;
    if (cell === undefined) throw new Error(`The result ${name} has no column "${heading}"`);
    return cell;
  });
}

/** The row that has these cells. */
function rowOf(name: string, cells: Readonly<Record<string, string>>): Row {
  const found = rowsOf(name).find((row) => Object.entries(cells).every(([key, cell]) => row(key) === cell));
  if (found === undefined) throw new Error(`The result ${name} has no row ${JSON.stringify(cells)}`);
  return found;
}

const withUnit = (cell: string, unit: string): string => (/\d$/.test(cell) ? `${cell} ${unit}` : cell);

const servePause = (event: string): string => withUnit(rowOf('serve', { event })('median ms'), 'ms');

const shareOfCore = (row: Row): string => `${Math.round(Number(row('% of a core')))} %`;

function destroyedByEmptyRestart(servers: string): string {
  const situation = 'The master crashes, and restarts immediately without data';
  return /(\d+) destroyed/.exec(rowOf('data-loss', { situation })(servers))?.[1] ?? '0';
}

function readmeTable(): string {
  const products = ['Vedette', 'Redis 8.8', 'Valkey 9.1'];
  const failovers = (mode: string): string[][] => {
    const rows = products.map((servers) => rowOf('headline', { mode, servers }));
    return [
      [`${mode} with a 1 s timeout: pause`, ...rows.map((row) => row('pause, median'))],
      ['... commands run twice, in 20 kills', ...rows.map((row) => row('commands run twice'))],
    ];
  };
  const cpu = (servers: string): string =>
    shareOfCore(rowOf('everyday', { case: 'appendfsync always', servers }));
  return table(
    ['', ...products],
    [
      ...failovers('Sentinel'),
      ...failovers('Cluster'),
      [
        'Sentinel, master restarts empty: writes lost of 1000',
        ...products.slice(0, 2).map(destroyedByEmptyRestart),
        '',
      ],
      [`${VEDETTE_SERVE}: pause`, servePause('server'), '', ''],
      ['... if the whole machine is lost', servePause('cut'), '', ''],
      [`${VEDETTE_SERVE}: share of a core at 2000 requests/s`, cpu('Vedette'), '', cpu('stock')],
    ],
  );
}

/** These columns of a result, each under a new heading. */
function columnsOf(rows: readonly Row[], columns: Readonly<Record<string, string>>): string {
  return table(
    Object.values(columns),
    rows.map((row) => Object.keys(columns).map(row)),
  );
}

function serveTable(): string {
  const events = {
    server: "the master's server is killed",
    cut: 'its machine is lost',
    freeze: 'its member is frozen',
    sigterm: 'SIGTERM',
    sentinel: '`SENTINEL FAILOVER`',
    power: 'all restart after a kill',
  };
  return table(
    ['event', 'pause, median', 'longest', 'failed, lost or run twice'],
    Object.entries(events).map(([event, title]) => {
      const row = rowOf('serve', { event });
      return [title, servePause(event), withUnit(row('longest ms'), 'ms'), row('errors, lost or twice')];
    }),
  );
}

function everydayTable(): string {
  const names: Readonly<Record<string, string>> = { Vedette: VEDETTE_SERVE, stock: 'Valkey' };
  return table(
    ['`appendfsync`', 'servers', 'share of a core', 'median, ms', 'p99, ms'],
    rowsOf('everyday').map((row) => [
      row('case').replace('appendfsync ', ''),
      names[row('servers')] ?? row('servers'),
      shareOfCore(row),
      ...['median', '99 %'].map(row),
    ]),
  );
}

function memoryTable(): string {
  const sizesOf = (values: string): string[] =>
    ['memory', 'memory-large'].flatMap((name) => ['Vedette, MB', 'Valkey, MB'].map(rowOf(name, { values })));
  return table(
    ['values', 'a million: Vedette', 'Valkey', 'ten million: Vedette', 'Valkey'],
    ['strings of 64 bytes', 'hashes of ten fields'].map((values) => [values, ...sizesOf(values)]),
  );
}

const FIGURES: Readonly<Record<string, () => string>> = {
  machine: () => /^Measured .*/m.exec(resultText('headline'))![0],
  readme: readmeTable,
  failovers: () =>
    columnsOf(rowsOf('headline'), {
      mode: 'mode',
      servers: 'servers',
      'pause, median': 'pause, median',
      'lost writes': 'lost',
      'commands run twice': 'run twice',
    }),
  serve: serveTable,
  everyday: everydayTable,
  'synced-writes': () =>
    columnsOf(rowsOf('synced-writes'), { load: 'load', [VEDETTE_SERVE]: VEDETTE_SERVE, stock: 'Valkey' }),
  commands: () =>
    columnsOf(rowsOf('commands'), {
      setup: 'setup',
      'geometric mean': 'geometric mean',
      quartiles: 'quartiles',
    }),
  memory: memoryTable,
};

/** Returns the text of a page with the stored figures. */
export function withFigures(page: string): string {
  return page.replaceAll(MARKED, (_, name: string) => {
    if (!Object.hasOwn(FIGURES, name)) throw new Error(`There are no figures named ${name}`);
    return `\n${FIGURES[name]()}\n\n`;
  });
}

export function writeFigures(): void {
  for (const page of PAGES_WITH_FIGURES) {
    const file = new URL(page, ROOT);
    writeFileSync(file, withFigures(readFileSync(file, 'utf8')));
  }
}
