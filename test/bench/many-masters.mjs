/**
 * Measures how long three sentinels need for many masters that die together. The servers are imitated. It prints the times
 * until all replicas are promoted and until all sentinels name them, both minus down-after, then the number of attempts and
 * of orders to become master, and the CPU time of the three sentinels. Linux only.
 *
 *   npm run bench:many-masters -- [--masters 100,500] [--trials 3] [--faults kill,pause] [--down-after 3000]
 *     [--sentinels vedette,vedette,vedette]
 *
 * A sentinel is `vedette`, `stock`, or the path of a server program.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import Redis from 'ioredis';
import { ImitatedServer } from './support/imitated-servers.mjs';
import { freePort, killServer, OUR_SERVER, STOCK_SERVER } from './support/servers.mjs';

const { values: options } = parseArgs({
  options: {
    masters: { type: 'string', default: '100,500' },
    trials: { type: 'string', default: '3' },
    faults: { type: 'string', default: 'kill,pause' },
    'down-after': { type: 'string', default: '3000' },
    sentinels: { type: 'string', default: 'vedette,vedette,vedette' },
  },
});
const downAfterMs = Number(options['down-after']);
const LIMIT_MS = 60_000;
const QUIET_MS = 3000;
/** Linux reports CPU time in hundredths of a second. */
const TICK_MS = 10;

async function startSentinel(engine, directory, masters) {
  const port = await freePort();
  const [file, logFile] = [join(directory, `${port}.conf`), join(directory, `${port}.log`)];
  const lines = masters.flatMap((master, index) => [
    `sentinel monitor m${index} 127.0.0.1 ${master.port} 2`,
    `sentinel down-after-milliseconds m${index} ${downAfterMs}`,
  ]);
  writeFileSync(file, [`port ${port}`, 'bind 127.0.0.1', `logfile ${logFile}`, ...lines, ''].join('\n'));
  const program = { vedette: OUR_SERVER, stock: STOCK_SERVER }[engine] ?? engine;
  const child = spawn(program, [file, '--sentinel'], { cwd: directory, stdio: 'ignore' });
  const client = new Redis({
    port,
    enableReadyCheck: false,
    retryStrategy: () => 200,
    maxRetriesPerRequest: 100,
  });
  // The client connects before the sentinel listens. Commands fail if it never does.
  client.on('error', () => undefined);
  return { child, client, logFile };
}

function cpuMs(sentinels) {
  return sentinels.reduce((sum, { child }) => {
    const fields = readFileSync(`/proc/${child.pid}/stat`, 'latin1').split(') ')[1].split(' ');
    return sum + (Number(fields[11]) + Number(fields[12])) * TICK_MS;
  }, 0);
}

/** Resolves with whether the condition held in time. */
async function until(condition, intervalMs) {
  const endMs = performance.now() + LIMIT_MS;
  while (!(await condition())) {
    if (performance.now() > endMs) return false;
    await sleep(intervalMs);
  }
  return true;
}

/** Whether the line of INFO for each master passes a test, at every sentinel. */
async function allLines(sentinels, test) {
  const infos = await Promise.all(sentinels.map(({ client }) => client.info('sentinel')));
  return infos.every((info) =>
    [...info.matchAll(/^master\d+:name=m(\d+),(.*)$/gm)].every(([, index, line]) => test(line, index)),
  );
}

async function measure(sentinels, masters, fault) {
  const isComplete = (line) =>
    line.startsWith('status=ok') && line.endsWith(`slaves=1,sentinels=${sentinels.length}`);
  if (!(await until(() => allLines(sentinels, isComplete), 500)))
    throw new Error('the sentinels did not find each other');
  const quietFromMs = cpuMs(sentinels);
  await sleep(QUIET_MS);
  const cpuBeforeMs = cpuMs(sentinels);
  const timeoutAtMs = performance.now() + downAfterMs;
  for (const master of masters) {
    if (fault === 'kill') master.kill();
    else master.isFrozen = true;
  }
  const replicas = masters.map(({ replica }) => replica);
  await until(() => replicas.every(({ promotions }) => promotions > 0), 10);
  const isKnown = await until(
    () => allLines(sentinels, (line, index) => line.includes(`:${replicas[index].port},`)),
    50,
  );
  const knownAtMs = performance.now();
  const promoted = replicas.filter(({ promotions }) => promotions > 0);
  const logs = sentinels.map(({ logFile }) => readFileSync(logFile, 'latin1')).join('');
  return {
    promoted: promoted.length,
    'promoted, ms': Math.round(Math.max(...promoted.map(({ promotedAtMs }) => promotedAtMs)) - timeoutAtMs),
    'known, ms': isKnown ? Math.round(knownAtMs - timeoutAtMs) : null,
    attempts: logs.split('+try-failover').length - 1,
    orders: replicas.reduce((sum, { promotions }) => sum + promotions, 0),
    'CPU, ms': cpuMs(sentinels) - cpuBeforeMs,
    'CPU at rest, ms/s': Math.round(((cpuBeforeMs - quietFromMs) * 1000) / QUIET_MS),
  };
}

async function trial(count, fault) {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-bench-'));
  const masters = await Promise.all(Array.from({ length: count }, () => ImitatedServer.pair()));
  const sentinels = [];
  try {
    for (const engine of options.sentinels.split(','))
      sentinels.push(await startSentinel(engine, directory, masters));
    return { masters: count, fault, ...(await measure(sentinels, masters, fault)) };
  } finally {
    for (const { client } of sentinels) client.disconnect();
    await Promise.all(sentinels.map(killServer));
    for (const master of masters) [master, master.replica].forEach((server) => server.kill());
    rmSync(directory, { recursive: true });
  }
}

const results = [];
for (const count of options.masters.split(',').map(Number)) {
  for (const fault of options.faults.split(',')) {
    for (let i = 0; i < Number(options.trials); i++) results.push(await trial(count, fault));
  }
}
console.log(`Times are in ms after down-after (${downAfterMs}) has passed.`);
console.table(results);
