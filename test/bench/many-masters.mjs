/**
 * Measures how long three sentinels need to replace many masters that die together. The servers are mocks. It prints the times
 * until all replicas are promoted and until all sentinels name them, both minus down-after, then the number of attempts and
 * of promotion commands, and the CPU time of the three sentinels. Linux only.
 *
 *   npm run bench -- many-masters [--masters 100,500] [--trials 3] [--faults kill,pause] [--down-after 3000]
 *     [--sentinels vedette,vedette,vedette]
 *
 * A sentinel is `vedette`, `stock`, or the path of a server program.
 */
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { programOf } from '../../dist/apps/topologies/programs.js';
import { cpuNs, engineOf, printTable, readOptions, withPool } from './support/harness.mjs';
import { ImitatedServer } from './support/imitated-servers.mjs';

const options = readOptions({
  masters: [100, 500],
  trials: 3,
  faults: ['kill', 'pause'],
  'down-after': 3000,
  sentinels: ['vedette', 'vedette', 'vedette'],
});
const downAfterMs = options['down-after'];
const LIMIT_MS = 60_000;
const QUIET_MS = 3000;
const cpuMs = (sentinels) => Math.round(cpuNs(...sentinels) / 1e6);

async function startSentinel(pool, name, masters) {
  const address = { host: '127.0.0.1', port: await pool.freePort() };
  const file = `${pool.directory}/${address.port}.conf`;
  const lines = masters.flatMap((master, index) => [
    `sentinel monitor m${index} 127.0.0.1 ${master.port} 2`,
    `sentinel down-after-milliseconds m${index} ${downAfterMs}`,
  ]);
  writeFileSync(
    file,
    [`port ${address.port}`, 'bind 127.0.0.1', 'logfile member.log', ...lines, ''].join('\n'),
  );
  await pool.start(name, [], { address, command: [programOf(engineOf(name), 'server'), file, '--sentinel'] });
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
  const infos = await Promise.all(sentinels.map((sentinel) => sentinel.call('INFO', 'sentinel')));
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
  const logs = sentinels.map((sentinel) => sentinel.readLog()).join('');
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

async function trial(pool, count, fault) {
  const masters = await Promise.all(Array.from({ length: count }, () => ImitatedServer.pair()));
  try {
    for (const name of options.sentinels) await startSentinel(pool, name, masters);
    return { masters: count, fault, ...(await measure(pool.members, masters, fault)) };
  } finally {
    for (const master of masters) [master, master.replica].forEach((server) => server.kill());
  }
}

const results = [];
for (const count of options.masters) {
  for (const fault of options.faults) {
    for (let i = 0; i < options.trials; i++)
      results.push(await withPool((pool) => trial(pool, count, fault)));
  }
}
printTable(`Times are in ms after down-after (${downAfterMs}) has passed.`, results);
