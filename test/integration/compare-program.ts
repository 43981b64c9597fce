/** Runs `vedette compare --exec` with a program that counts its own lost writes. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { parseResults } from '../../src/apps/vedette/compare/results-file.js';
import type { Scorecard } from '../../src/apps/vedette/compare/verdict/scorecard.js';
import { runProgram, VEDETTE } from '../support/controlled-topology.js';
import { ROOT } from '../support/documentation.js';

/** At SIGTERM it compares the list with the numbers that were acknowledged. */
const PROGRAM = `
const { Cluster, Redis } = require(${JSON.stringify(join(ROOT, 'node_modules', 'ioredis'))});
const { env } = process;
const at = (list) => list.split(',').map((each) => ({ host: each.split(':')[0], port: each.split(':')[1] }));
const login = { username: env.APP_USER, password: env.APP_PASSWORD };
const redis = env.VEDETTE_NODES
  ? new Cluster(at(env.VEDETTE_NODES), { redisOptions: login })
  : new Redis({ ...(env.VEDETTE_PROXY ? at(env.VEDETTE_PROXY)[0] : { sentinels: at(env.VEDETTE_SENTINELS), name: env.VEDETTE_MASTER_NAME }), ...login });
redis.on('error', () => {});
let isStopped = false;
process.on('SIGTERM', () => (isStopped = true));
(async () => {
  const acknowledged = [];
  for (let number = 0; !isStopped; number++) {
    await redis.rpush('app:list', number).then(() => acknowledged.push(String(number)), () => {});
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  const kept = new Set(await redis.lrange('app:list', 0, -1));
  const lost = acknowledged.filter((number) => !kept.has(number)).length;
  require('fs').writeFileSync('own.json', JSON.stringify({ lost, members: env.VEDETTE_MEMBERS, url: env.REDIS_URL }));
  process.exit(0);
})();
`;

export const CLI = join(ROOT, 'bin', 'vedette-cli');
export const OWN_PROGRAM = `exec "${process.execPath}" program.cjs`;

/**
 * @param files further files in the working directory
 * @param wrapper a command that runs its further arguments
 */
export async function compareProgram(
  args: readonly string[],
  files: Readonly<Record<string, string>> = {},
  wrapper: readonly string[] = [],
) {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-program-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries({ 'program.cjs': PROGRAM, ...files }))
    writeFileSync(join(directory, name), text);
  const env = {
    ...process.env,
    VEDETTE_MEMBERS: 'production.invalid',
    REDIS_URL: 'redis://production.invalid',
  };
  const [program, ...words] = [
    ...wrapper,
    VEDETTE,
    'compare',
    '--trials',
    '1',
    '--json',
    'results.json',
    ...args,
  ];
  const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
  return {
    ...(await runProgram(program, words, env, directory)),
    trial: () => parseResults(read('results.json')).columns[0].trials[0],
    cells: () => (JSON.parse(read('results.json')) as { scorecard: Scorecard }).scorecard.cells,
    own: () => JSON.parse(read('own.json')) as { lost: number; members: string; url: string },
  };
}
