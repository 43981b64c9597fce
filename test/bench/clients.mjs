/**
 * Runs each client library through a kill and a partition, and writes the table of test/bench/results/clients.md.
 *
 * Usage: npm run bench -- clients [--only 'NAME VERSION,...'] [--parallel 2] [--resume]
 *
 * Each cell is one trial of `vedette compare --exec`. It needs the clients of .ci/install, and gets Valkey GLIDE from npm and redis-py from pip.
 * --only measures the rows that begin so, and keeps the others. --resume reuses the trials of an earlier run that had the same settings.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { parseResults } from '../../dist/apps/vedette/compare/results-file.js';
import { formatSettings } from '../../dist/apps/vedette/compare/verdict/client-settings.js';
import { GLIDE, librariesIn, prepare } from './clients/libraries.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const DIRECTORY = join(ROOT, '.test-results', 'clients');
const PAGE = join(ROOT, 'test/bench/results/clients.md');
const VEDETTE = join(ROOT, 'bin/vedette');
const FAULTS = ['kill', 'partition-master'];
const TITLES = { sentinel: 'Sentinel', cluster: 'Cluster', proxy: 'proxy' };

const { values: flags } = parseArgs({
  options: {
    only: { type: 'string' },
    parallel: { type: 'string', default: '2' },
    resume: { type: 'boolean' },
  },
});
const run = promisify(execFile);

async function measure({ library, topology, settings }, fault) {
  const identity = JSON.stringify([library.name, library.version, topology, settings, fault]);
  const file = join(DIRECTORY, createHash('sha1').update(identity).digest('hex'));
  if (!flags.resume || !existsSync(file)) {
    writeFileSync(`${file}.errors`, '');
    const env = {
      ...process.env,
      ...library.environment,
      CLIENT_OPTIONS: JSON.stringify(settings ?? {}),
      CLIENT_ERRORS: `${file}.errors`,
    };
    const trial = ['--topology', topology, '--fault', fault, '--trials', '1', '--json', `${file}.json`];
    await run(VEDETTE, ['compare', ...trial, '--exec', library.command], { env }).catch((error) => {
      // That is the status for a cell that fails, which is a result.
      if (error.code !== 2) throw error;
    });
    const [{ windowMs, evidence, writes, program }] = parseResults(readFileSync(`${file}.json`, 'utf8'))
      .columns[0].trials;
    const errors = readFileSync(`${file}.errors`, 'utf8').split('\n').length - 1;
    const result = {
      windowMs,
      isStuck: windowMs === null || evidence.stuck !== null,
      errors,
      lost: writes.lost,
      exitStatus: program.exitStatus,
      load: loadavg()[0],
    };
    writeFileSync(`${file}.new`, JSON.stringify(result));
    renameSync(`${file}.new`, file);
  }
  const result = JSON.parse(readFileSync(file, 'utf8'));
  console.error(`${identity}: ${cellOf(result)}`);
  return result;
}

function cellOf({ windowMs, isStuck, errors, lost, exitStatus }) {
  return [
    exitStatus ? '**crashed**' : isStuck ? '**stuck**' : `${(windowMs / 1000).toFixed(1)} s`,
    ...(errors === 0 ? [] : [`${errors} error${errors === 1 ? '' : 's'}`]),
    ...(lost === 0 ? [] : [`**${lost} lost**`]),
  ].join(', ');
}

/** What GLIDE's standalone client says to the addresses of three members, each of which answers as a master. */
async function glideAtMembers() {
  const program = `
    const addresses = process.env.VEDETTE_MEMBERS.split(',').map((each) => ({ host: each.split(':')[0], port: +each.split(':')[1] }));
    require('${GLIDE}').GlideClient.createClient({ addresses })
      .then(() => 'it connects', (error) => error.message.split('\\n')[0])
      .then((text) => process.stdout.write('\\n' + text, () => process.exit()));`;
  const env = { ...process.env, PROGRAM: program };
  const args = ['up', 'serve', '--port', '0', '--exec', `"${process.execPath}" -e "$PROGRAM"`];
  return (await run(VEDETTE, args, { cwd: DIRECTORY, env })).stdout.split('\n').at(-1);
}

mkdirSync(DIRECTORY, { recursive: true });
prepare(DIRECTORY);
const rows = librariesIn(DIRECTORY).flatMap((library) =>
  Object.entries(library.topologies).flatMap(([topology, tuned]) =>
    [null, ...(tuned === null ? [] : [tuned])].map((settings) => ({
      library,
      topology,
      settings,
      results: [],
    })),
  ),
);
const titleOf = ({ name, version }) => `${name} ${version.split('.', 2).join('.')}`;
const isWanted = ({ library }) =>
  flags.only?.split(',').some((start) => titleOf(library).startsWith(start)) ?? true;
const waiting = rows.filter(isWanted).flatMap((row) => FAULTS.map((_, index) => ({ row, index })));
await Promise.all(
  Array.from({ length: Number(flags.parallel) }, async () => {
    for (let next; (next = waiting.shift()) !== undefined;)
      next.row.results[next.index] = await measure(next.row, FAULTS[next.index]);
  }),
);

const page = readFileSync(PAGE, 'utf8');
const lines = rows.flatMap(({ library, topology, settings, results }) => {
  const shown = settings === null ? 'defaults' : `\`${formatSettings(settings)}\``;
  const start = `| ${titleOf(library)} | ${TITLES[topology]} | ${shown} |`;
  return results.length > 0
    ? `${start} ${results.map(cellOf).join(' | ')} |`
    : page.split('\n').filter((line) => line.startsWith(start));
});
const loads = rows.flatMap(({ results }) => results.map(({ load }) => load)).sort((a, b) => a - b);
const table = [
  '| library | connects to | settings | kill | partition |',
  '|---|---|---|---|---|',
  ...lines,
].join('\n');
const footer =
  flags.only === undefined
    ? [
        `Measured on ${availableParallelism()} cores, at a median load of ${loads[loads.length >> 1].toFixed(0)}.`,
        `GLIDE's \`GlideClient\` with the addresses of three members: \`${await glideAtMembers()}\``,
      ].join('\n\n')
    : /^Measured on [^]*?(?=\n\n<!-- end)/m.exec(page)[0];
console.log(table);
writeFileSync(
  PAGE,
  page.replace(
    /(<!-- generated[^\n]*\n)[^]*(<!-- end)/,
    (_, begin, end) => `${begin}\n${table}\n\n${footer}\n\n${end}`,
  ),
);
