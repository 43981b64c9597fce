/**
 * Compares three machines with `--shards` to an unsharded group, whose count is 0: the idle cost of a machine, the CPU time of a request
 * in each process, the master's CPU time for a BullMQ job through the proxy and directly, and the pause when a machine loses power or its member gets SIGTERM.
 *
 *   unshare --net npm run bench -- shards [--shards 0,1,2,4] [--parts idle,requests,bullmq,loss,stop] [--rounds 5] [--requests 50000]
 *     [--jobs 2000] [--idle-seconds 30] [--port 12500]
 */
import { rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { shardPorts } from '../../dist/member/model/member-list.js';
import { openBullMq } from './commands/jobs.mjs';
import {
  alternate,
  cpuNs,
  median,
  megabytesOf,
  printTable,
  readOptions,
  run,
  sum,
  until,
  using,
} from './support/harness.mjs';
import { NamespacedMembers } from './support/namespaced-members.mjs';

const THREE = [1, 2, 3];
const PASSWORD = 'secret';
/** Members slow their periodic work, and forget a recent failover, within this time. */
const REST_MS = 12_000;
/** Enough for each shard to have one. */
const COUNTERS = 16;
/** These fill BullMQ's stream of events, and let V8 compile both paths. */
const WARM_UP_JOBS = 8000;
const PARTS = {
  idle,
  requests,
  bullmq,
  loss: (group) => pauses(group, cutPower),
  stop: (group) => pauses(group, terminate),
};
const options = readOptions({
  shards: [0, 1, 2, 4],
  parts: Object.keys(PARTS),
  rounds: 5,
  requests: 50_000,
  jobs: 2000,
  'idle-seconds': 30,
  port: 12_500,
});

function connect({ host, port }) {
  return new Redis({ host, port, password: PASSWORD, retryStrategy: null, enableReadyCheck: false }).on(
    'error',
    () => undefined,
  );
}

function ask(address, ...command) {
  const client = connect(address);
  return client.call(...command).finally(() => client.disconnect());
}

class Group {
  constructor(members, shardCount) {
    Object.assign(this, { members, shardCount });
  }

  async start(...numbers) {
    const flags = this.shardCount === 0 ? [] : ['--shards', String(this.shardCount)];
    for (const number of numbers) this.members.start(number, THREE, ...flags);
    await this.members.untilReady(...THREE);
  }

  proxyOf(number) {
    const { members } = this;
    return { host: members.hostOf(number), port: members.port, pid: members.pidsOf(number)[0] };
  }

  servers() {
    const shards = Array.from({ length: Math.max(1, this.shardCount) }, (_, index) => index + 1);
    const read = async (number, shard) => {
      const address = {
        host: this.members.hostOf(number),
        port: shardPorts(this.members.nameOf(number), shard)[0],
      };
      const info = await ask(address, 'INFO', 'server', 'replication');
      return {
        ...address,
        number,
        pid: Number(/process_id:(\d+)/.exec(info)[1]),
        isMaster: info.includes('role:master'),
      };
    };
    return Promise.all(shards.flatMap((shard) => THREE.map((number) => read(number, shard))));
  }
}

/** The CPU time in microseconds that each set of processes needs for `work`, divided by `count`. */
async function cpuUsOf(sets, count, work) {
  const beforeNs = sets.map((processes) => cpuNs(...processes));
  await work();
  return sets.map((processes, index) => (cpuNs(...processes) - beforeNs[index]) / 1000 / count);
}

async function idle({ members }) {
  await sleep(REST_MS);
  const seconds = options['idle-seconds'];
  const pids = THREE.flatMap((number) => members.pidsOf(number));
  const [cpuUs] = await cpuUsOf([pids.map((pid) => ({ pid }))], seconds * THREE.length, () =>
    sleep(1000 * seconds),
  );
  return [
    {
      'processes per machine': pids.length / THREE.length,
      'CPU ms/s': cpuUs / 1000,
      'MB (PSS)': megabytesOf(pids, 'Pss') / THREE.length,
    },
  ];
}

/** A request reaches one master and its two replicas, so the sums over the shards are the cost at those. */
async function requests(group) {
  const servers = await group.servers();
  const [proxy, ...others] = THREE.map((number) => group.proxyOf(number));
  const sets = [
    [proxy],
    servers.filter(({ isMaster }) => isMaster),
    servers.filter(({ isMaster }) => !isMaster),
    others,
  ];
  const rows = [];
  for (const depth of [1, 16]) {
    for (const command of ['set', 'get']) {
      const load = ['-t', command, '-n', options.requests, '-c', 50, '-P', depth, '-d', 64, '-r', 100_000];
      const send = () =>
        run('redis-benchmark', '-h', proxy.host, '-p', proxy.port, '-a', PASSWORD, '--csv', ...load);
      const rounds = (
        await alternate(options.rounds, [sets], () => cpuUsOf(sets, options.requests, send))
      ).flat();
      const [proxyUs, masterUs, replicasUs, othersUs] = sets.map((_, index) =>
        median(rounds, (round) => round[index]),
      );
      rows.push({
        command,
        pipeline: depth,
        'proxy µs': proxyUs,
        'master µs': masterUs,
        'each replica µs': replicasUs / 2,
        'each other member µs': othersUs / 2,
      });
    }
  }
  return rows;
}

async function bullmq(group) {
  const masters = (await group.servers()).filter(({ isMaster }) => isMaster);
  const master = await Promise.any(masters.map((each) => ask(each, 'EXISTS', '{jobs}').then(() => each)));
  const queues = await Promise.all(
    [master, group.proxyOf(1)].map(({ host, port }, index) =>
      openBullMq({ host, port, login: ['default', PASSWORD], prefix: `{jobs}${index}` }),
    ),
  );
  for (const queue of queues) await queue.run(WARM_UP_JOBS);
  const rounds = await alternate(options.rounds, queues, async (queue) =>
    sum(await cpuUsOf([[master]], options.jobs, () => queue.run(options.jobs))),
  );
  await Promise.all(queues.map((queue) => queue.close()));
  return [
    {
      'master µs, direct': median(rounds, ([direct]) => direct),
      'through the proxy': median(rounds, ([, proxied]) => proxied),
      ratio: median(rounds, ([direct, proxied]) => proxied / direct),
    },
  ];
}

async function cutPower(members, number) {
  const reconnect = members.cutOff(number);
  for (const pid of members.pidsOf(number)) process.kill(pid, 'SIGKILL');
  await Promise.all([members.members.get(number).exit, sleep(REST_MS / 3)]);
  reconnect();
}

async function terminate(members, number) {
  await members.stop(number, 'SIGTERM');
  await sleep(REST_MS / 3);
}

async function pauses(group, end) {
  const rows = [];
  for (const hasAllMasters of group.shardCount > 1 ? [false, true] : [false]) {
    const trials = [];
    while (trials.length < options.rounds) trials.push(await loseMachine(group, hasAllMasters, end));
    rows.push({
      'masters lost': median(trials, ({ masters }) => masters),
      'median pause ms': Math.round(median(trials, ({ pauseMs }) => pauseMs)),
      'longest ms': Math.round(Math.max(...trials.map(({ pauseMs }) => pauseMs))),
      'errors, lost or twice': sum(trials.map(({ wrong }) => wrong)),
    });
  }
  return rows;
}

/** Ends the machine with the most masters, while clients without retries count at another one. */
async function loseMachine(group, hasAllMasters, end) {
  const { members } = group;
  await sleep(REST_MS);
  let servers = await group.servers();
  const replicasOn = (machine) => servers.filter(({ number, isMaster }) => number === machine && !isMaster);
  const [lost, other] = THREE.toSorted((a, b) => replicasOn(a).length - replicasOn(b).length);
  if (hasAllMasters) {
    await Promise.all(replicasOn(lost).map((server) => ask(server, 'CLUSTER', 'FAILOVER')));
    await until(async () => {
      servers = await group.servers();
      return replicasOn(lost).length === 0;
    });
    await sleep(REST_MS / 3);
  }
  const masters = (await group.servers()).filter(
    ({ number, isMaster }) => number === lost && isMaster,
  ).length;
  const result = { masters, pauseMs: 0, wrong: 0 };
  const clients = Array.from({ length: COUNTERS }, () => connect(group.proxyOf(other)));
  const counts = await Promise.all(clients.map((client, index) => client.incr(`counter:${index}`)));
  let isOver = false;
  const counting = clients.map(async (client, index) => {
    while (!isOver && client.status !== 'end') {
      const sentMs = performance.now();
      const reply = await client.incr(`counter:${index}`).catch(() => null);
      result.pauseMs = Math.max(result.pauseMs, performance.now() - sentMs);
      if (reply !== counts[index] + 1) result.wrong++;
      counts[index] = reply ?? counts[index];
      await sleep(10);
    }
    client.disconnect();
  });
  await sleep(500);
  await end(members, lost);
  isOver = true;
  await Promise.all(counting);
  await group.start(lost);
  return result;
}

await using(NamespacedMembers.open(options.port, THREE), async (members) => {
  for (const shards of options.shards) {
    const group = new Group(members, shards);
    await group.start(...THREE);
    for (const part of options.parts)
      printTable(
        part,
        (await PARTS[part](group)).map((row) => ({ shards, ...row, load: loadavg()[0] })),
      );
    await Promise.all(THREE.map((number) => members.stop(number)));
    for (const number of THREE) rmSync(members.folderOf(number), { recursive: true });
  }
});
