/**
 * Compares the CPU time of O(N) commands on large data against another server. Such a command is rare, so
 * by default it runs once, without a warm-up. The time ends when the server is idle again, and so includes deferred work.
 *
 *   npm run bench -- large-data [--stock valkey-server] [--group keys,hash] [--only keys,zrange] [--elements 1000000] [--rounds 1]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { MeasuredServer } from './commands/harness/measured-server.mjs';
import { groupsOf } from './large-data/cases.mjs';
import { cpuNs, median, printTable, readOptions, withPool } from './support/harness.mjs';

const IDLE_LOOK_MS = 120;
const IDLE_NS = 3e6;
/** Shorter times are within the noise, and far from replacing a master. */
const LEAST_COMPARED_MS = 20;

const options = readOptions({
  ...{ stock: 'valkey-server', ours: 'vedette', group: undefined, only: undefined },
  ...{ elements: 1_000_000, rounds: 1 },
});
const isChosen = (option, name) => options[option]?.split(',').includes(name.toLowerCase()) ?? true;

async function cpuNsWhenIdle(server) {
  for (;;) {
    const beforeNs = cpuNs(server);
    await sleep(IDLE_LOOK_MS);
    if (cpuNs(server) - beforeNs < IDLE_NS) return beforeNs;
  }
}

/** A command that changes its key gets a new copy of `a`, which is named `copy`. */
async function cpuMsOf(server, words) {
  const { administrator } = server;
  const timesMs = [];
  while (timesMs.length < options.rounds) {
    await administrator.call('DEL', 'result', 'copy');
    if (words.includes('copy')) await administrator.call('COPY', 'a', 'copy');
    await cpuNsWhenIdle(server);
    const beforeNs = cpuNs(server);
    await administrator.sendAll([words]);
    timesMs.push(((await cpuNsWhenIdle(server)) - beforeNs) / 1e6);
  }
  return median(timesMs);
}

async function measureGroup(pool, group, fill, commands) {
  const servers = [options.ours, options.stock].map((program) => new MeasuredServer(program, 'plain'));
  for (const server of servers) {
    await server.start(pool, 0);
    await fill(server.administrator);
  }
  const rows = [];
  for (const words of commands) {
    const [oursMs, stockMs] = await Promise.all(servers.map((server) => cpuMsOf(server, words)));
    const command = words.slice(0, 9).join(' ').slice(0, 60);
    const ratio = oursMs < LEAST_COMPARED_MS ? '' : stockMs / oursMs;
    rows.push({ command, 'ours, ms': oursMs, 'stock, ms': stockMs, 'stock / ours': ratio });
  }
  printTable(group, rows);
}

for (const [group, { fill, commands }] of Object.entries(groupsOf(options.elements))) {
  const chosen = commands
    .map((command) => (Array.isArray(command) ? command : command.split(' ')))
    .filter(([name]) => isChosen('group', group) && isChosen('only', name));
  if (chosen.length > 0) await withPool((pool) => measureGroup(pool, group, fill, chosen));
}
