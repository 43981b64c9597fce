/**
 * Kills the master repeatedly while clients send pipelines through the proxy. The clients never retry and
 * never reconnect. It prints their errors, the writes that were lost or ran twice, the reads that saw a later write, and the
 * highest pipeline latency after each kill.
 *
 *   npm run bench -- proxy-kills [--kills 50] [--modes durable,plain] [--clients 4] [--think-ms 0] [--json]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { startProxy } from '../../dist/apps/embedding/start-proxy.js';
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import { median, platform, readOptions } from './support/harness.mjs';

/** Sentinels wait for their timeout if masters die more often than this. */
const KILL_INTERVAL_MS = 3600;
const READY_LIMIT_MS = 120_000;
const SCRIPT = "return redis.call('INCR', KEYS[1])";

const options = readOptions({
  kills: 50,
  modes: ['durable', 'plain'],
  clients: 4,
  'think-ms': 0,
  json: false,
});

/** A client with keys of its own, so that it knows the right reply to each command. */
class Client {
  pipelines = 0;
  longestWaitMs = 0;
  isStopped = false;
  counters = new Map();

  constructor(port, name, findings) {
    this.redis = new Redis({ port, retryStrategy: null, autoResendUnfulfilledCommands: false });
    this.redis.on('error', (error) => findings.errors.push(error.message));
    this.name = name;
    this.findings = findings;
    this.ended = this.run();
  }

  async run() {
    while (!this.isStopped && this.redis.status !== 'end') {
      const sentAtMs = performance.now();
      await this.sendPipeline().catch((error) => this.findings.errors.push(error.message));
      this.longestWaitMs = Math.max(this.longestWaitMs, performance.now() - sentAtMs);
      this.pipelines++;
      if (options['think-ms'] > 0) await sleep(options['think-ms']);
    }
    this.redis.disconnect();
  }

  async sendPipeline() {
    const { name, findings } = this;
    const [counter, list, inTransaction, inScript] = ['n', 'list', 'multi', 'script'].map(
      (key) => name + key,
    );
    const element = String(this.pipelines);
    const pipeline = this.redis.pipeline().get(counter).incr(counter).lpush(list, element).lpop(list);
    pipeline.multi().incr(inTransaction).exec().eval(SCRIPT, 1, inScript);
    const results = await pipeline.exec();
    const failure = results.find(([error]) => error !== null);
    if (failure !== undefined) throw failure[0];
    const [before, count, length, popped, , , [transacted], scripted] = results.map(([, reply]) => reply);
    if (Number(before) >= count) findings.readsOfFuture++;
    // A pop that ran twice finds no element, as does one whose push was lost.
    if (popped !== element) findings.lost++;
    this.compare(length, 1);
    for (const [key, value] of [
      [counter, count],
      [inTransaction, transacted],
      [inScript, scripted],
    ]) {
      this.compare(value, (this.counters.get(key) ?? 0) + 1);
      this.counters.set(key, value);
    }
  }

  compare(value, expected) {
    if (value > expected) this.findings.twice += value - expected;
    else this.findings.lost += expected - value;
  }
}

/** Resolves when each client has finished a pipeline that it began after this call. */
async function untilAllHaveWritten(clients) {
  const counts = clients.map(({ pipelines }) => pipelines);
  const isBehind = ({ pipelines, redis }, index) => redis.status !== 'end' && pipelines < counts[index] + 2;
  while (clients.some(isBehind)) await sleep(5);
}

async function measure(mode) {
  const topology = await startSentinelTopology(platform, {
    isFast: true,
    isDurable: mode === 'durable',
    downAfterMs: 30_000,
  });
  const proxy = await startProxy({ sentinels: topology.sentinelAddresses, name: 'mymaster' });
  const findings = { errors: [], lost: 0, twice: 0, readsOfFuture: 0 };
  const clients = Array.from(
    { length: options.clients },
    (_, i) => new Client(proxy.port, `${i}:`, findings),
  );
  const pausesMs = [];
  try {
    for (let left = options.kills, nextKillMs = 0; left > 0; left--) {
      await sleep(Math.max(0, nextKillMs - performance.now()));
      await untilAllHaveWritten(clients);
      const master = await topology.master();
      for (const client of clients) client.longestWaitMs = 0;
      nextKillMs = performance.now() + KILL_INTERVAL_MS;
      await master.kill();
      await untilAllHaveWritten(clients);
      pausesMs.push(Math.round(Math.max(...clients.map(({ longestWaitMs }) => longestWaitMs))));
      if (left === 1) break;
      await master.restart(READY_LIMIT_MS);
      await topology.waitReady(READY_LIMIT_MS);
    }
  } finally {
    for (const client of clients) client.isStopped = true;
    await Promise.all(clients.map(({ ended }) => ended));
    await proxy.stop();
    await topology.close();
  }
  const { failovers, lostWrites, commands } = proxy.counters;
  return { mode, failovers, commands, ...findings, lostWrites, pausesMs };
}

for (const mode of options.modes) {
  const result = await measure(mode);
  const { failovers, commands, errors, lost, lostWrites, twice, readsOfFuture, pausesMs } = result;
  console.log(
    options.json
      ? JSON.stringify(result)
      : `${mode}: ${failovers} failovers, ${commands} commands, ${errors.length} errors, ${lost} lost (the proxy counted ` +
          `${lostWrites}), ${twice} twice, ${readsOfFuture} reads of later writes; pause ${median(pausesMs)} ms (median), ` +
          `${Math.max(...pausesMs)} ms (longest)${[...new Set(errors)].map((text) => `\n  ${text}`).join('')}`,
  );
}
