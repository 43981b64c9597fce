/**
 * The failover times of the manual. They stand in one table of docs/sentinel-vs-cluster.md, made from the results of
 * `vedette compare`. The README repeats the table's last row, and the README's picture carries that row as a PNG comment. So a
 * test can check that all three show the same run. front-page.mjs writes them. Pure.
 */
import { totalOf as totalOfBudget } from '../dist/tool/compare/budget.js';
import { firstOf, nameOfColumn, spreadOf, totalOf } from '../dist/tool/compare/figures.js';

const COLUMNS = {
  'sentinel vedette': 'Sentinel, Vedette',
  'cluster vedette': 'Cluster, Vedette',
  'fast cluster vedette': 'Cluster, Vedette, `fast`',
  'sentinel stock': 'Sentinel, Redis',
  'cluster stock': 'Cluster, Redis',
};
const PHASES = {
  suspected: 'first suspicion',
  confirmed: 'agreement',
  election: 'election begun',
  elected: 'elected',
  'first-write': 'first write on the new master',
};
const HEADLINE = '**time without writes**';
const METHOD = /timeout of (\d+) ms.*? of (\d+) trials.*?Redis is version ([\d.]+\d)/s;
const PNG_KEYWORD = 'Comment\0';
/** The signature and the chunk IHDR. */
const PNG_HEAD_BYTES = 33;

/** The method and the table, from the results of a run with `--fault kill --engine vedette,stock`. */
export function tableOf({ settings, columns: all }) {
  const columns = Object.keys(COLUMNS).map((name) => {
    const column = all.find((candidate) => nameOfColumn(candidate) === name);
    const isComplete = column?.trials.filter(({ windowMs }) => windowMs !== null).length === settings.trials;
    if (settings.fault !== 'kill' || !isComplete) throw new Error(`The results lack kills of ${name}`);
    return column;
  });
  const spreads = (valueOf) =>
    columns
      .map((column) => spreadOf(column, valueOf))
      .map((spread) =>
        spread === null ? 'not seen' : `${Math.round(spread.median)} (${Math.round(spread.worst)})`,
      );
  const budgets = columns.map(({ budget }) => totalOfBudget(budget));
  const { trials, downAfterMs, rate, clients } = settings;
  const lost = columns.reduce((sum, column) => sum + totalOf(column, ({ writes }) => writes.lost), 0);
  return [
    `The master is killed, with a timeout of ${downAfterMs} ms. The figures are the median (worst) of ${trials} trials, in milliseconds.`,
    `Redis is version ${columns.at(-1).version}. ${clients} clients sent ${rate} operations a second, and lost ${lost} acknowledged writes.`,
    '',
    rowOf('', Object.values(COLUMNS)),
    '|---'.repeat(columns.length + 1) + '|',
    rowOf(
      'implied by the configuration',
      budgets.map(({ fromMs, toMs }) => `${fromMs} to ${toMs}`),
    ),
    ...Object.entries(PHASES).map(([phase, title]) =>
      rowOf(
        title,
        spreads((trial) => firstOf(trial, phase)),
      ),
    ),
    rowOf(
      HEADLINE,
      spreads(({ windowMs }) => windowMs),
    ),
  ].join('\n');
}

/** The row of the table that the README and its picture show. */
export function headlineOf(table) {
  return table.split('\n').find((line) => line.startsWith(`| ${HEADLINE} |`));
}

/** The README's text about the table. */
export function summaryOf(table) {
  const [, timeoutMs, trials, version] = METHOD.exec(table);
  const [sentinel, cluster, fast, stockSentinel, stockCluster] = headlineOf(table).match(/\d+(?= \()/g);
  return [
    `The time without writes after a master is killed, with a timeout of ${timeoutMs} ms (medians of ${trials} trials;`,
    '[method](docs/sentinel-vs-cluster.md#what-a-failover-costs)):',
    '',
    rowOf('', ['Sentinel', 'Cluster', 'Cluster with `cluster-election-delay fast`']),
    '|---|---|---|---|',
    rowOf('Vedette', [`${sentinel} ms`, `${cluster} ms`, `${fast} ms`]),
    rowOf(`Redis ${version}`, [`${stockSentinel} ms`, `${stockCluster} ms`, 'no such setting']),
  ].join('\n');
}

function rowOf(title, cells) {
  return `|${title === '' ? '' : ` ${title}`} | ${cells.join(' | ')} |`;
}

/** The comment of a PNG file; undefined if it has none. */
export function commentOf(png) {
  const start = png.indexOf(`tEXt${PNG_KEYWORD}`);
  if (start < 0) return undefined;
  return png.latin1Slice(start + 4 + PNG_KEYWORD.length, start + 4 + png.readUInt32BE(start - 4));
}

/** Adds a comment to a PNG file that has none. */
export function withComment(png, comment) {
  const body = Buffer.from(`tEXt${PNG_KEYWORD}${comment}`, 'latin1');
  const chunk = Buffer.alloc(body.length + 8);
  chunk.writeUInt32BE(body.length - 4);
  body.copy(chunk, 4);
  chunk.writeUInt32BE(crc32(body), body.length + 4);
  return Buffer.concat([png.subarray(0, PNG_HEAD_BYTES), chunk, png.subarray(PNG_HEAD_BYTES)]);
}

/** Node has this function only from 20.15 on. */
function crc32(bytes) {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc >>> 0;
}
