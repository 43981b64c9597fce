/**
 * Runs the benchmarks that the manual publishes, and stores their output in test/bench/results/. Then it rewrites the tables of README.md
 * and docs/evidence.md from those files. A run that fails keeps its former file.
 *
 *   npm run bench -- record [RESULT...]
 *
 * Without names it records all results. It needs the build, an idle Linux machine, root, `.ci/install`, etcd, and the programs that ways.mjs names.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, tmpdir, totalmem, type } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { oracleProgramPath } from '../../scripts/oracles.ts';
import { writeFigures } from '../../scripts/reference/figures.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const BENCH = 'npm run bench --';
const ISOLATED = `unshare --net ${BENCH}`;
/** The command of each result. */
const COMMANDS = {
  headline: `${BENCH} headline --kills 20`,
  serve: `${ISOLATED} serve --trials 10 --events server,sigterm,sentinel,freeze,cut,power`,
  'data-loss': `${BENCH} data-loss`,
  everyday: `${BENCH} everyday --cases everysec,always`,
  'synced-writes': `${BENCH} synced-writes`,
  commands: `${BENCH} commands --quick --markdown --setup plain,production,observed`,
  memory: `${BENCH} commands --memory --markdown`,
  'memory-large': `${BENCH} commands --memory --markdown --values 10000000`,
  ways: `${BENCH} ways --trials 2`,
  'shards-loss': `${ISOLATED} shards --rounds 3 --parts loss --shards 4`,
  'shards-cost': `${ISOLATED} shards --rounds 3 --parts idle,requests --requests 20000`,
  'container-512': `${ISOLATED} small-container --limit-mb 512`,
  'container-1024': `${ISOLATED} small-container --limit-mb 1024`,
  return: `${BENCH} return`,
  migration: `${BENCH} migration --value-bytes 1000 --rounds 1`,
};

function conditions() {
  const commit = execFileSync('git', ['rev-parse', '--short', 'HEAD'], { cwd: ROOT, encoding: 'utf8' });
  const machine = `${cpus().length} cores (${cpus()[0].model.trim()}) and ${Math.round(totalmem() / 2 ** 30)} GiB`;
  return `Measured at commit ${commit.trim()} on ${machine}, with ${type()} and Node ${parseInt(process.versions.node)}.`;
}

/** @returns whether the run has succeeded */
function record(name, env) {
  const [command, load, startMs] = [COMMANDS[name], loadavg()[0], performance.now()];
  console.error(`${name}: ${command}`);
  const settings = { cwd: ROOT, env, shell: true, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] };
  const { status, stdout, error } = spawnSync(command, settings);
  if (error !== undefined) throw error;
  console.log(stdout);
  if (status !== 0) return false;
  const minutes = Math.ceil((performance.now() - startMs) / 60_000);
  const paragraphs = [
    `<!-- \`${BENCH} record ${name}\` writes this file. -->`,
    `# \`${command}\``,
    `${conditions()}\nThe load average was ${load.toFixed(1)} before the run, which took ${minutes} min.`,
    stdout.trim(),
  ];
  writeFileSync(join(ROOT, `test/bench/results/${name}.md`), `${paragraphs.join('\n\n')}\n`);
  return true;
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(COMMANDS);
if (!names.every((name) => Object.hasOwn(COMMANDS, name)))
  throw new Error(`The results are ${Object.keys(COMMANDS).join(', ')}.`);

// The tables say "Valkey 9.1", so the benchmarks must find that release, whichever one is installed.
const programs = mkdtempSync(join(tmpdir(), 'vedette-record-'));
try {
  for (const kind of ['server', 'sentinel'])
    symlinkSync(oracleProgramPath('valkey9', kind), join(programs, `valkey-${kind}`));
  const env = {
    ...process.env,
    PATH: programs + delimiter + process.env.PATH,
    npm_config_loglevel: 'silent',
  };
  for (const name of names) {
    if (record(name, env)) continue;
    console.error(`${name} has failed, so its former result stays.`);
    process.exitCode = 1;
  }
} finally {
  rmSync(programs, { recursive: true });
}
writeFigures();
