/**
 * Measures a resharding from a master to a new one while clients read and write, for Vedette and Redis nodes, with
 * vedette-cli and redis-cli. It prints the time, and the processor time of the nodes and of the manager per slot and
 * per key, with ratios to the first combination. Every key must be readable all the time. Afterwards it must be on
 * exactly one node with its last value. `--keys 0` measures slots without keys. vedette-cli moves whole slots between Vedette
 * nodes; a manager with a number, as `vedette-cli:100`, moves them key by key with so many keys for each MIGRATE. The
 * latencies of the clients before the resharding are printed, too.
 *
 *   npm run bench:resharding -- [--keys 1000000] [--slots 4096] [--nodes stock,vedette]
 *                               [--managers redis-cli,vedette-cli] [--rounds 1] [--rate 1000] [--pipeline 10]
 *                               [--value-bytes 32] [--warm]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cluster } from 'ioredis';
import { keySlot } from '../../dist/resp/key-slot.js';
import { BenchCluster, HOST, manage, processorSeconds } from './bench-cluster.mjs';

const { values: options } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    slots: { type: 'string', default: '4096' },
    nodes: { type: 'string', default: 'stock,vedette' },
    managers: { type: 'string', default: 'redis-cli,vedette-cli' },
    rounds: { type: 'string', default: '1' },
    /** Operations of the clients per second. */
    rate: { type: 'string', default: '1000' },
    /** Keys per MIGRATE for all managers; without it each manager's default. */
    pipeline: { type: 'string' },
    'value-bytes': { type: 'string', default: '32' },
    /** The slots move there and back before, so that the time in which V8 compiles a new process does not count. */
    warm: { type: 'boolean', default: false },
  },
});
const keyCount = Number(options.keys);
const slotCount = Number(options.slots);
const MASTERS = 3;
const SLOTS = 16384;
const LOAD_TICK_MS = 5;
/** How long the clients run before the resharding. */
const WARM_UP_MS = 1000;
const BEFORE_MS = 10_000;
/** Keys per round trip when the dataset is filled and checked. */
const BATCH = 1000;

/** Keys in the slots that will move. */
function makeKeys() {
  const keys = [];
  for (let number = 0; keys.length < keyCount; number++) {
    const key = `key:${number}`;
    if (keySlot(key) < slotCount) keys.push(key);
  }
  return keys;
}

function valueOf(key, version) {
  return `${key}=${version}`.padEnd(Number(options['value-bytes']), '.');
}

/** Reads and writes random keys at a steady rate and checks the values. */
class Load {
  operations = 0;
  latenciesMs = [];
  problems = [];
  #versions = new Map();
  #keys;
  #client;
  #timer = null;
  #running = new Set();

  constructor(keys, port) {
    this.#keys = keys;
    this.#client = new Cluster([{ host: HOST, port }], {
      scaleReads: 'master',
      // More than the migration of a slot can cause, so that long waits show in the latencies instead of as errors.
      maxRedirections: 64,
      slotsRefreshTimeout: 5000,
    });
    this.#client.on('error', (error) => this.problems.push(`client: ${error.message}`));
  }

  start() {
    if (this.#keys.length === 0) return;
    let debt = 0;
    this.#timer = setInterval(() => {
      debt += (Number(options.rate) * LOAD_TICK_MS) / 1000;
      for (; debt >= 1; debt--) this.#operate();
    }, LOAD_TICK_MS);
  }

  async stop() {
    clearInterval(this.#timer);
    await Promise.all(this.#running);
    this.#client.disconnect();
  }

  /** The expected value of a key without a pending operation. */
  expected(key) {
    return valueOf(key, this.#versions.get(key) ?? 0);
  }

  #busy = new Set();

  #operate() {
    const key = this.#keys[Math.floor(Math.random() * this.#keys.length)];
    // With two concurrent writes of a key, the last value would be unknown.
    if (this.#busy.has(key)) return;
    this.#busy.add(key);
    const operation = this.#once(key).finally(() => {
      this.#busy.delete(key);
      this.#running.delete(operation);
    });
    this.#running.add(operation);
  }

  async #once(key) {
    const startedAt = performance.now();
    try {
      if (Math.random() < 0.5) {
        const value = await this.#client.get(key);
        if (value !== this.expected(key)) this.problems.push(`GET ${key}: ${value}`);
      } else {
        const version = (this.#versions.get(key) ?? 0) + 1;
        await this.#client.set(key, valueOf(key, version));
        this.#versions.set(key, version);
      }
    } catch (error) {
      this.problems.push(`${key}: ${error.message}`);
    }
    this.operations++;
    this.latenciesMs.push(performance.now() - startedAt);
  }

  /** Ends the first period of the measurement. */
  beginMove() {
    this.before = this.percentiles();
    this.#forget();
  }

  forgetWarmUp() {
    this.#forget();
  }

  #forget() {
    this.latenciesMs = [];
    this.operations = 0;
  }

  percentiles() {
    const [p50, p99, max] = [0.5, 0.99, 1].map((share) => this.percentile(share).toFixed(1));
    return `p50 ${p50} ms, p99 ${p99} ms, max ${max} ms`;
  }

  percentile(share) {
    const sorted = this.latenciesMs.sort((a, b) => a - b);
    return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
  }
}

async function fill(client, keys) {
  for (let i = 0; i < keys.length; i += BATCH) {
    const pipeline = client.pipeline();
    for (const key of keys.slice(i, i + BATCH)) pipeline.set(key, valueOf(key, 0));
    await pipeline.exec();
  }
}

/** Checks that every key is on its new node with its last value, and on no other node. */
async function check({ nodes }, keys, load) {
  const problems = [];
  const sizes = await Promise.all(nodes.map(({ client }) => client.dbsize()));
  const stored = sizes.reduce((sum, size) => sum + size, 0);
  if (stored !== keys.length)
    problems.push(`${stored} keys are stored, not ${keys.length} (${sizes.join(', ')})`);
  const { client } = nodes.at(-1);
  for (let i = 0; i < keys.length; i += BATCH) {
    const batch = keys.slice(i, i + BATCH);
    const pipeline = client.pipeline();
    for (const key of batch) pipeline.get(key);
    const replies = await pipeline.exec();
    replies.forEach(([error, value], index) => {
      const key = batch[index];
      if (error !== null || value !== load.expected(key)) problems.push(`${key}: ${error?.message ?? value}`);
    });
  }
  return problems;
}

/** How often the nodes have replied with each error. The clients follow redirections without telling. */
async function errorCounts({ nodes }) {
  const counts = new Map();
  for (const { client } of nodes) {
    for (const [, code, count] of (await client.info('errorstats')).matchAll(
      /errorstat_(\w+):count=(\d+)/g,
    )) {
      counts.set(code, (counts.get(code) ?? 0) + Number(count));
    }
  }
  return [...counts].map(([code, count]) => `${count} ${code}`).join(', ') || 'none';
}

function reshard(manager, source, target) {
  const [program, pipeline = options.pipeline] = manager.split(':');
  return manage(
    program,
    ...['reshard', `${HOST}:${source.port}`, '--cluster-yes', '--cluster-slots', String(slotCount)],
    ...['--cluster-from', source.id, '--cluster-to', target.id],
    ...(pipeline === undefined ? [] : ['--cluster-pipeline', pipeline]),
  );
}

async function trial(engine, manager, keys) {
  const cluster = await BenchCluster.start(engine, { masters: MASTERS });
  try {
    const [source, bystander] = cluster.nodes;
    const target = await cluster.addMaster();
    if (options.warm) {
      await reshard(manager, source, target);
      // Otherwise the target would become a replica when it has given its last slot back.
      await target.client.config('SET', 'cluster-allow-replica-migration', 'no');
      await reshard(manager, target, source);
    }
    await fill(source.client, keys);
    const load = new Load(keys, bystander.port);
    load.start();
    await sleep(WARM_UP_MS);
    load.forgetWarmUp();
    if (keys.length > 0) await sleep(BEFORE_MS);
    load.beginMove();
    const used = () => cluster.nodes.map(({ child }) => processorSeconds(child.pid));
    const usedBefore = used();
    const managed = await reshard(manager, source, target);
    const busySeconds = [...used().map((after, i) => after - usedBefore[i]), managed.processorSeconds];
    await load.stop();
    const problems = [...load.problems, ...(await check(cluster, keys, load))];
    return { seconds: managed.seconds, busySeconds, load, problems, errors: await errorCounts(cluster) };
  } finally {
    await cluster.close();
  }
}

function report(name, { seconds, busySeconds, load, problems, errors }, first) {
  const whole = busySeconds.reduce((sum, each) => sum + each);
  const perSlot = busySeconds.map((each) => ((each / slotCount) * 1000).toFixed(2));
  const perKey = ((whole / keyCount) * 1e6).toFixed(1);
  const ratios = first === null ? '' : `  ratio: ${(first.seconds / seconds).toFixed(2)}`;
  console.log(
    `${name}  ${seconds.toFixed(1)} s  ${((seconds / slotCount) * 1000).toFixed(2)} ms/slot${ratios}  ` +
      `processor: ${whole.toFixed(1)} s` +
      (keyCount === 0 ? '' : `, ${perKey} us/key`) +
      `; ms/slot: source ${perSlot[0]}, target ${perSlot[MASTERS]}, bystander ${perSlot[1]}, manager ${perSlot.at(-1)}` +
      (load.operations === 0
        ? ''
        : `  load: ${load.operations} operations, ${load.percentiles()} (before: ${load.before})`) +
      `  error replies: ${errors}  problems: ${problems.length}`,
  );
  for (const problem of problems.slice(0, 10)) console.log(`  ${problem}`);
}

if (slotCount > Math.floor(SLOTS / MASTERS))
  throw new Error('the first master has fewer slots than --slots demands');
const keys = makeKeys();
console.log(
  `${keyCount} keys in ${slotCount} slots, ${options.rate} operations/s; ratio: first time / this time`,
);
let hasProblems = false;
for (let round = 0; round < Number(options.rounds); round++) {
  let first = null;
  for (const engine of options.nodes.split(',')) {
    for (const manager of options.managers.split(',')) {
      const result = await trial(engine, manager, keys);
      report(`${engine.padEnd(8)} by ${manager.padEnd(12)}`, result, first);
      first ??= result;
      hasProblems ||= result.problems.length > 0;
    }
  }
}
// A client may still try to reconnect to a stopped node.
process.exit(hasProblems ? 1 : 0);
