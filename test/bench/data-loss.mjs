/**
 * Shows what happens to acknowledged writes in the situations in which Redis loses data. Each one runs with real processes
 * and the same configuration files for Redis 8.8, for Vedette's sentinels with Redis's servers, and for Vedette alone.
 * A further column has `data-loss-guards no`, because the simulator lets that stand for Redis.
 *
 *   npm run bench -- data-loss [--parts situations,race,time] [--trials 20] [--concurrency 6] [--logs DIRECTORY]
 *   npm run bench -- data-loss --parts situations --situations partition,old-snapshot --columns redis,unguarded,mixed,vedette
 *
 * `race` counts how often Vedette's sentinels replace a restarted Redis master before its replicas resynchronize.
 * `time` measures the failover after a kill, with and without `data-loss-guards`.
 * `--logs` keeps the logs of each situation and column, and of each race.
 * Redis is that of `npm run fetch-oracles`.
 * The situation `small-volume` needs `unshare`, and a Linux that allows user namespaces.
 */
import { join } from 'node:path';
import { oracleProgramPath } from '../../scripts/oracles.ts';
import { takeCensus } from './data-loss/census.mjs';
import { Deployment } from './data-loss/deployment.mjs';
import { restartMaster, SITUATIONS } from './data-loss/situations.mjs';
import { measureKills } from './support/failovers.mjs';
import { median, readOptions, using } from './support/harness.mjs';

const DOWN_AFTER_MS = 1000;
const REDIS = {
  server: oracleProgramPath('redis8', 'server'),
  sentinel: oracleProgramPath('redis8', 'sentinel'),
};
const COLUMNS = {
  redis: { title: 'Redis 8.8', servers: REDIS, sentinels: REDIS },
  unguarded: {
    title: 'Vedette without guards',
    servers: 'vedette',
    sentinels: 'vedette',
    lines: ['data-loss-guards no'],
  },
  mixed: { title: "Vedette's sentinels, Redis's servers", servers: REDIS, sentinels: 'vedette' },
  vedette: { title: 'Vedette', servers: 'vedette', sentinels: 'vedette' },
};
const PARTS = { situations: situationsTable, race: raceTable, time: timeTable };
const CAPTIONS = {
  situations: `Where the acknowledged writes end up, in one trial for each cell. A write is *in the group* if the final master has it, *in a file* if it can be
loaded or replayed from a server's directory, and otherwise *destroyed*. Unless a cell says otherwise, one writable master and synchronized replicas remain.`,
  race: "How often Vedette's sentinels replace a Redis master that has restarted without data, before its Redis replicas resynchronize.",
  time: 'The time from the kill of a master to the first write that its successor acknowledges.',
};

const choices = { parts: PARTS, situations: SITUATIONS, columns: COLUMNS };
const all = Object.fromEntries(Object.entries(choices).map(([option, each]) => [option, Object.keys(each)]));
const options = readOptions({ ...all, trials: 20, concurrency: 6, logs: '' });
for (const [option, names] of Object.entries(all))
  if (!options[option].every((name) => names.includes(name))) throw new Error(`--${option} takes ${names}`);

/** Runs trials side by side, because they mostly wait. */
async function mapConcurrently(items, concurrency, trial) {
  const results = [];
  const pending = items.entries();
  const work = async () => {
    for (const [index, item] of pending) results[index] = await trial(item);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return results;
}

function censusAfter(column, play, trialName) {
  const logDirectory = options.logs === '' ? null : join(options.logs, trialName);
  return using(new Deployment(column, logDirectory), async (deployment) =>
    takeCensus(deployment, await play(deployment)),
  );
}

function markdown(headings, rows) {
  const line = (cells) => `| ${cells.join(' | ')} |`;
  return [line(headings), `|${'---|'.repeat(headings.length)}`, ...rows.map(line)].join('\n');
}

function describe({
  inGroup,
  onReplica,
  inFile,
  destroyed,
  isWritable,
  otherMasters,
  unsynchronized,
  remarks,
}) {
  return [
    inGroup > 0 && `${inGroup} in the group`,
    onReplica > 0 && `${onReplica} only on another server`,
    inFile > 0 && `${inFile} in a file`,
    destroyed > 0 && `**${destroyed} destroyed**`,
    !isWritable && 'no writable master',
    isWritable && otherMasters > 0 && `**${otherMasters + 1} writable masters**`,
    isWritable && unsynchronized > 0 && `${unsynchronized} of the replicas not synchronized`,
    ...remarks,
  ]
    .filter(Boolean)
    .join(', ');
}

async function situationsTable() {
  const { situations, columns, concurrency } = options;
  const cells = situations.flatMap((situation) => columns.map((column) => ({ situation, column })));
  const texts = await mapConcurrently(cells, concurrency, async ({ situation, column }) => {
    const { play, hasSentinels = true } = SITUATIONS[situation];
    if (column === 'mixed' && !hasSentinels) return 'not applicable';
    const text = describe(await censusAfter(COLUMNS[column], play, `${situation}/${column}`));
    console.error(`${situation}, ${column}: ${text}`);
    return text;
  });
  return markdown(
    ['situation', ...columns.map((column) => COLUMNS[column].title)],
    situations.map((situation) => [SITUATIONS[situation].title, ...texts.splice(0, columns.length)]),
  );
}

async function raceTable() {
  const rows = [];
  for (const delay of [5, 0]) {
    const play = (deployment) => restartMaster(deployment, { lines: [`repl-diskless-sync-delay ${delay}`] });
    // The load of many trials would decide the race.
    const concurrency = Math.ceil(options.concurrency / 2);
    const results = await mapConcurrently(
      Array.from({ length: options.trials }, (_, index) => index + 1),
      concurrency,
      (trial) => censusAfter(COLUMNS.mixed, play, `race/delay-${delay}-trial-${trial}`),
    );
    const wins = results.filter(({ onReplica, inFile, destroyed }) => onReplica + inFile + destroyed === 0);
    rows.push([delay === 5 ? '5, the default' : delay, `${wins.length} of ${options.trials}`]);
  }
  return markdown(['`repl-diskless-sync-delay`', 'restarts after which the group has every write'], rows);
}

async function timeTable() {
  const topology = ['sentinel', 'guarded-sentinel'];
  const columns = await measureKills({ topology, trials: options.trials, downAfter: DOWN_AFTER_MS });
  const [no, yes] = columns.map(({ trials }) => trials.map(({ windowMs }) => Math.round(windowMs)));
  return markdown(
    ['`data-loss-guards`', 'kills', '`down-after-milliseconds`', 'time without writes, median', 'range'],
    Object.entries({ yes, no }).map(([guards, own]) => [
      `\`${guards}\``,
      own.length,
      DOWN_AFTER_MS,
      `${Math.round(median(own))} ms`,
      `${Math.min(...own)} to ${Math.max(...own)} ms`,
    ]),
  );
}

for (const part of options.parts) console.log(`${CAPTIONS[part]}\n\n${await PARTS[part]()}\n`);
