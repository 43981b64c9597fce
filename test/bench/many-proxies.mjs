/**
 * The failover pause of a group with one proxy and with many. It needs Linux.
 *
 *   npm run bench -- many-proxies [--proxies 1000] [--trials 3] [--program another/bin/vedette]
 *
 * The measured proxy has this process to itself, like a sidecar, and subscribes last, so it is the last to get an update.
 * The others share a second process with the lowest priority, because they would have machines of their own. Each has a client.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { ServedMembers } from '../support/served-members.ts';
import { cpuNs, median, printTable, readOptions } from './support/harness.mjs';

const options = readOptions({
  proxies: 1000,
  trials: 3,
  program: fileURLToPath(new URL('../../bin/vedette', import.meta.url)),
});
const { startProxy } = await import(pathToFileURL(join(options.program, '../../dist/index.js')));
const PORT = 7379;
const MEMBERS = [1, 2, 3];
const SIGNALS = { 'silent machine': 'SIGSTOP', 'killed processes': 'SIGKILL' };
const SETTLING_MS = 10_000;
const LOWEST_PRIORITY = 19;

async function startApplication({ members, password }) {
  const proxy = await startProxy({ members, password });
  const client = new Redis(proxy.url, { enableReadyCheck: false });
  await client.incr('counter');
  return { proxy, client };
}

async function runOthers({ count, ...group }) {
  const applications = [];
  while (applications.length < count) applications.push(await startApplication(group));
  setPriority(LOWEST_PRIORITY);
  process.on('message', async () => {
    await Promise.all(applications.map(({ client }) => client.incr('counter')));
    process.send('written');
  });
  process.send('ready');
}

async function trial(proxies, signal) {
  const members = new ServedMembers(PORT, options.program);
  const others = fork(fileURLToPath(import.meta.url), process.argv.slice(2));
  const askOthers = (message) => (others.send(message), once(others, 'message'));
  let [own, victims] = [null, []];
  try {
    for (const number of MEMBERS) members.start(number, MEMBERS);
    await members.untilReady(...MEMBERS);
    const group = {
      members: MEMBERS.map((each) => members.nameOf(each)),
      password: members.environment.VEDETTE_PASSWORD,
    };
    await askOthers({ count: proxies - 1, ...group });
    own = await startApplication(group);
    const groupCpuNs = () =>
      cpuNs(...MEMBERS.flatMap((each) => members.pidsOf(each)).map((pid) => ({ pid })));
    const beforeNs = groupCpuNs();
    await sleep(SETTLING_MS);
    const idlePercent = (groupCpuNs() - beforeNs) / SETTLING_MS / 1e4 / MEMBERS.length;
    victims = members.pidsOf(MEMBERS.find((each) => members.hostOf(each) === own.proxy.master.host));
    for (const pid of victims) process.kill(pid, signal);
    const beganMs = performance.now();
    const timed = (promise) => promise.then(() => performance.now() - beganMs);
    const [pauseMs, othersMs] = await Promise.all(
      [own.client.incr('counter'), askOthers('write')].map(timed),
    );
    const writes = Number(await own.client.get('counter'));
    if (writes !== 2 * proxies) throw new Error(`The group has ${writes} of ${2 * proxies} writes`);
    return { pauseMs, allMs: Math.max(pauseMs, othersMs), idlePercent };
  } finally {
    others.kill('SIGKILL');
    if (signal === 'SIGSTOP') for (const pid of victims.toReversed()) process.kill(pid, 'SIGKILL');
    own?.client.disconnect();
    await own?.proxy.stop();
    await members.close();
  }
}

async function main() {
  const rows = [];
  for (const [fault, signal] of Object.entries(SIGNALS)) {
    for (const proxies of [1, options.proxies]) {
      const trials = [];
      while (trials.length < options.trials) trials.push(await trial(proxies, signal));
      const medianOf = (field, digits = 0) => median(trials.map((each) => each[field])).toFixed(digits);
      rows.push({
        fault,
        proxies,
        'pause, ms': medianOf('pauseMs'),
        'until all have written, ms': medianOf('allMs'),
        'idle member, % of a core': medianOf('idlePercent', 1),
      });
    }
  }
  printTable(`Medians of ${options.trials} trials`, rows);
}

if (process.send === undefined) await main();
else process.once('message', runOthers);
