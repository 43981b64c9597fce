/**
 * Measures the failover pauses of `vedette serve` with three members in network namespaces. A client without retries increments a counter at a member
 * that survives. The pause is its highest latency.
 *
 *   unshare --net npm run bench -- serve [--trials 5] [--events server,member,sigterm,sentinel,freeze,cut,power] [--port 12500]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { median, megabytesOf, printTable, readOptions, sum, until, using } from './support/harness.mjs';
import { NamespacedMembers } from './support/namespaced-members.mjs';

const THREE = [1, 2, 3];
/** Servers wait for their timeout if masters die more often than this. */
const REST_MS = 3600;
const options = readOptions({
  trials: 5,
  events: ['server', 'member', 'sigterm', 'sentinel', 'freeze', 'cut', 'power'],
  port: 12_500,
});

function clientAt(members, number, port = members.port) {
  const address = { host: members.hostOf(number), port, password: 'secret' };
  return new Redis({ ...address, retryStrategy: null, enableReadyCheck: false }).on('error', () => undefined);
}

async function once(client, ...command) {
  return client.call(...command).finally(() => client.disconnect());
}

/** Starts these members. Resolves to the time until the first write, and its reply. */
async function timeStart(members, numbers) {
  const startMs = performance.now();
  for (const number of numbers) members.start(number, THREE);
  let count;
  await until(async () => (count = await once(clientAt(members, 2), 'INCR', 'counter')));
  const ms = performance.now() - startMs;
  await members.untilReady(...THREE);
  return { ms, count };
}

const signalAll = (pids, signal) => pids.forEach((pid) => process.kill(pid, signal));

/** Each event resolves to the function that repairs the group. */
const EVENTS = {
  server: (_members, { pid }) => void process.kill(pid, 'SIGKILL'),
  async member(members, { number }) {
    signalAll(members.pidsOf(number).reverse(), 'SIGKILL');
    await members.members.get(number).exit;
    return () => members.start(number, THREE);
  },
  async sigterm(members, { number }) {
    await members.stop(number);
    return () => members.start(number, THREE);
  },
  async sentinel(members, { number }) {
    await until(() =>
      once(clientAt(members, number, members.port + 20_000), 'SENTINEL', 'FAILOVER', 'mymaster'),
    );
  },
  cut: (members, { number }) => members.cutOff(number),
  freeze(members, { number }) {
    const pids = members.pidsOf(number);
    signalAll(pids, 'SIGSTOP');
    return () => signalAll(pids, 'SIGCONT');
  },
};

async function masterOf(members, client) {
  const pid = Number(/process_id:(\d+)/.exec(await client.info('server'))[1]);
  return {
    pid,
    number: THREE.find(
      (number) =>
        members.members.get(number).child.exitCode === null &&
        members.members.get(number).child.signalCode === null &&
        members.pidsOf(number).includes(pid),
    ),
  };
}

/** Resolves to the pause, and the number of replies that were not the next number. */
async function trial(members, event) {
  const first = clientAt(members, 1);
  const master = await masterOf(members, first).finally(() => first.disconnect());
  const client = clientAt(members, (master.number % 3) + 1);
  let count = await client.incr('counter');
  const result = { ms: 0, wrong: 0 };
  let isOver = false;
  const counting = (async () => {
    while (!isOver && client.status !== 'end') {
      const sentAtMs = performance.now();
      const reply = await client.incr('counter').catch(() => null);
      result.ms = Math.max(result.ms, performance.now() - sentAtMs);
      if (reply !== count + 1) result.wrong++;
      count = reply ?? count;
      await sleep(1);
    }
  })();
  const repair = await EVENTS[event](members, master);
  await until(async () => (await masterOf(members, client)).pid !== master.pid);
  await sleep(300);
  isOver = true;
  await counting;
  client.disconnect();
  // A machine that is back sooner was suspected in vain, and the group would then wait longer for the next one.
  if (event === 'cut' || event === 'freeze') await sleep(REST_MS);
  // A member exits after five deaths of its server within a minute, and two members take turns as the master.
  if (event === 'server') await sleep(REST_MS);
  repair?.();
  await sleep(REST_MS);
  await members.untilReady(...THREE);
  return result;
}

async function form(members) {
  for (const number of [1, 2]) members.start(number, THREE);
  await until(
    async () => (await members.statusOf(1, '/live')) + (await members.statusOf(2, '/live')) === 400,
  );
  return timeStart(members, [3]);
}

async function powerFailure(members) {
  const before = await once(clientAt(members, 1), 'INCR', 'counter');
  signalAll(
    THREE.flatMap((number) => members.pidsOf(number).reverse()),
    'SIGKILL',
  );
  await Promise.all(THREE.map((number) => members.members.get(number).exit));
  const { ms, count } = await timeStart(members, THREE);
  return { ms, wrong: Number(count !== before + 1) };
}

await using(NamespacedMembers.open(options.port, THREE), async (members) => {
  const rowOf = (event, results) => ({
    event,
    'median ms': Math.round(median(results, ({ ms }) => ms)),
    'longest ms': Math.round(Math.max(...results.map(({ ms }) => ms))),
    'errors, lost or twice': sum(results.map(({ wrong }) => wrong ?? 0)),
  });
  const rows = [rowOf('formation', [await form(members)])];
  await sleep(REST_MS);
  const pids = members.pidsOf(2);
  console.log(
    `An idle member: ${megabytesOf(pids, 'Pss')} MB (PSS), ${megabytesOf(pids, 'Rss')} MB as the sum of RSS\n`,
  );
  for (const event of options.events) {
    const results = [];
    while (results.length < options.trials)
      results.push(await (event === 'power' ? powerFailure(members) : trial(members, event)));
    rows.push(rowOf(event, results));
  }
  printTable('vedette serve', rows);
});
