/**
 * Measures what real client libraries see when the master's machine fails, for each connection method. All methods, libraries and
 * settings run side by side. A method that uses a single member is pointed at the master, which is its worst case.
 *
 * It makes namespaces of its own, so it needs root, and iproute2, nftables, haproxy, keepalived, curl, python3-redis and ruby-redis.
 *
 *   npm run bench -- ways [--trials 3] [--events power,cut] [--seconds 12]
 */
import { spawnSync } from 'node:child_process';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { median, printTable, readOptions, run, sum, until, using } from './support/harness.mjs';
import { NamespacedMembers } from './support/namespaced-members.mjs';
import { Clients, LIBRARIES, SETTINGS } from './ways/clients.mjs';
import { OpenWays, WAYS } from './ways/open-ways.mjs';

const NUMBERS = [1, 2, 3];
const PORT = 6379;
const SENTINEL_PORT = 26379;
/** A floating address is none of the member's own. */
const FLAGS = ['--refuse-when-cut-off', '--bind', '0.0.0.0'];

/** Each `begin` resolves to the function that ends the event. */
const EVENTS = {
  power: {
    title: "The master's machine loses power",
    async begin(members, master) {
      const reconnect = members.cutOff(master);
      for (const pid of members.pidsOf(master).reverse()) process.kill(pid, 'SIGKILL');
      await members.members.get(master).exit;
      return () => {
        reconnect();
        members.start(master, NUMBERS, ...FLAGS);
      };
    },
  },
  cut: {
    title: 'The master is cut off from the other members, but not from the application',
    async begin(members, master) {
      const nft = (rules) => run(...members.launcherOf(master), 'nft', rules);
      const others = NUMBERS.filter((each) => each !== master).map((each) => members.hostOf(each));
      const chain = (hook, field) =>
        `add chain ip cut ${hook} { type filter hook ${hook} priority 0; }; add rule ip cut ${hook} ip ${field} { ${others.join()} } drop`;
      await nft(`add table ip cut; ${chain('input', 'saddr')}; ${chain('output', 'daddr')}`);
      return () => nft('delete table ip cut');
    },
  },
};

async function withRedis(members, number, port, use) {
  const password = members.environment.VEDETTE_PASSWORD;
  const redis = new Redis({ host: members.hostOf(number), port, password, enableReadyCheck: false });
  try {
    return await use(redis);
  } finally {
    redis.disconnect();
  }
}

/** The members' numbers, the master first. */
async function rolesOf(members) {
  await members.untilReady(...NUMBERS);
  await until(() =>
    withRedis(members, 1, PORT, async (redis) =>
      (await redis.info('replication')).includes('durable_survives_failure:1'),
    ),
  );
  const [host] = await withRedis(members, 1, SENTINEL_PORT, (redis) =>
    redis.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster'),
  );
  return NUMBERS.toSorted((a, b) => (members.hostOf(b) === host) - (members.hostOf(a) === host));
}

/** Resolves to one result for each client. */
async function trial(members, event, name) {
  const order = await rolesOf(members);
  const logs = order
    .slice(1)
    .map((number) => members.members.get(number))
    .map((member) => ({ member, start: member.log.length }));
  const ways = await OpenWays.open(members, order);
  const clients = await Clients.start(name, members.environment);
  if ((await rolesOf(members))[0] !== order[0])
    console.log(`${name}: the master has changed before the event.`);
  const end = await event.begin(members, order[0]);
  await sleep(1000 * options.seconds);
  const results = await clients.stop();
  await ways.close();
  for (const { member, start } of logs)
    for (const line of member.log.slice(start).match(/This member is (cut off|not ready).*/g) ?? [])
      console.log(`${name}: a member that stays has logged: ${line}`);
  await withRedis(members, order[1], PORT, async (redis) => {
    for (const result of results) {
      const list = await redis.lrange(result.key, 0, -1);
      const stored = new Set(list);
      result.twice = list.length - stored.size;
      result.lost = result.answered.filter((number) => !stored.has(number)).length;
    }
  });
  await end();
  return results;
}

function cellOf(results) {
  const pauseMs = median(results, ({ longestMs }) => longestMs);
  const hung = results.filter(({ longestMs }) => longestMs === Infinity).length;
  const counts = ['failed', 'twice', 'lost'].flatMap((kind) => {
    const count = sum(results.map((result) => result[kind]));
    return count === 0 ? [] : [`${count} ${kind}`];
  });
  if (hung > 0 && hung < results.length) counts.unshift(`${hung} hung`);
  return [pauseMs === Infinity ? 'hangs' : `${(pauseMs / 1000).toFixed(1)} s`, ...counts].join(', ');
}

function rowsOf(results) {
  return Object.keys(WAYS).flatMap((way) =>
    SETTINGS.map((settings) => {
      const inRow = results.filter((each) => each.way === way && each.settings === settings);
      const cells = LIBRARIES.map((library) => [
        library,
        cellOf(inRow.filter((each) => each.library === library)),
      ]);
      return { way, settings, ...Object.fromEntries(cells) };
    }),
  );
}

async function measure(members) {
  for (const number of NUMBERS) members.start(number, NUMBERS, ...FLAGS);
  console.log(`The median of the longest pauses, and the sums of commands. Trials: ${options.trials}.\n`);
  for (const name of options.events) {
    const results = [];
    for (let count = 0; count < options.trials; count++)
      results.push(await trial(members, EVENTS[name], `${name}${count}`));
    printTable(`${EVENTS[name].title} (load ${loadavg()[0].toFixed(1)})`, rowsOf(results.flat()));
    if (results.flat().some(({ lost }) => lost > 0)) process.exitCode = 1;
  }
}

const options = readOptions({ trials: 3, events: Object.keys(EVENTS), seconds: 12, inside: false });
if (options.events.some((name) => !Object.hasOwn(EVENTS, name)))
  throw new Error(`The events are ${Object.keys(EVENTS).join()}.`);
if (options.inside) {
  await using(NamespacedMembers.open(PORT, NUMBERS), measure);
} else {
  // The mounts and all processes end with the namespaces, also after a failure.
  const namespaces = ['--net', '--mount', '--pid', '--mount-proc', '--kill-child'];
  const { status, error } = spawnSync('unshare', [...namespaces, ...process.argv, '--inside'], {
    stdio: 'inherit',
  });
  if (error !== undefined) throw error;
  process.exitCode = status ?? 1;
}
