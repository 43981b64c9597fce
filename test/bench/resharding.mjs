/**
 * Measures a resharding from a master to a new one while clients read and write, for Vedette and Redis nodes, with
 * vedette-cli and redis-cli. It prints the time, and the processor time of the nodes and of the manager per slot and
 * per key, with ratios to the first combination. Every key must be readable all the time. Afterwards it must be on
 * exactly one node with its last value. `--keys 0` measures slots without keys. vedette-cli moves whole slots between Vedette
 * nodes; a manager with a number, as `vedette-cli:100`, moves them key by key with so many keys for each MIGRATE. The
 * latencies of the clients before the resharding are printed, too.
 *
 *   npm run bench -- resharding [--keys 1000000] [--slots 4096] [--nodes stock,vedette]
 *                               [--managers redis-cli,vedette-cli] [--rounds 1] [--rate 1000] [--pipeline 10]
 *                               [--value-bytes 32] [--warm]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { keySlot } from '../../dist/base/resp/key-slot.js';
import { formCluster } from '../../dist/apps/topologies/cluster/cluster-formation.js';
import { clusterProblem } from '../../dist/apps/topologies/cluster/cluster-readiness.js';
import { executablePath } from '../../dist/apps/topologies/programs.js';
import * as harness from './support/harness.mjs';

const { cpuNs, endedChildrenCpuNs, percentiles, platform, readOptions, run, sum, until, withPool } = harness;
const options = readOptions({
  keys: 1_000_000,
  slots: 4096,
  nodes: ['stock', 'vedette'],
  managers: ['redis-cli', 'vedette-cli'],
  rounds: 1,
  /** Operations of the clients per second. */
  rate: 1000,
  /** Keys per MIGRATE for all managers; without it each manager's default. */
  pipeline: undefined,
  'value-bytes': 32,
  /** The slots move there and back before, so that the time in which V8 compiles a new process does not count. */
  warm: false,
});
const { keys: keyCount, slots: slotCount } = options;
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
  return `${key}=${version}`.padEnd(options['value-bytes'], '.');
}

/** Reads and writes random keys at a steady rate and checks the values. */
class Load {
  latenciesMs = [];
  problems = [];
  #versions = new Map();
  #keys;
  #client;
  #timer = null;
  #running = new Set();

  constructor(keys, address) {
    this.#keys = keys;
    this.#client = new Cluster([address], {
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
      debt += (options.rate * LOAD_TICK_MS) / 1000;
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
    this.latenciesMs.push(performance.now() - startedAt);
  }

  /** Ends a period of the measurement, and returns its figures. */
  endPeriod() {
    const latenciesMs = this.latenciesMs.splice(0);
    const [p50, p99, max] = percentiles(latenciesMs, [0.5, 0.99, 1]).map((ms) => ms.toFixed(1));
    return `${latenciesMs.length} operations, p50 ${p50} ms, p99 ${p99} ms, max ${max} ms`;
  }
}

/** Runs a command for each key, and returns the replies. */
async function callForEach(node, keys, commandOf) {
  const replies = [];
  for (let i = 0; i < keys.length; i += BATCH) {
    const calls = keys.slice(i, i + BATCH).map((key) => node.call(...commandOf(key)).catch(String));
    replies.push(...(await Promise.all(calls)));
  }
  return replies;
}

/** Checks that every key is on its new node with its last value, and on no other node. */
async function check(nodes, keys, load) {
  const sizes = await Promise.all(nodes.map((node) => node.call('DBSIZE')));
  const values = await callForEach(nodes.at(-1), keys, (key) => ['GET', key]);
  const wrong = keys.flatMap((key, i) => (values[i] === load.expected(key) ? [] : `${key}: ${values[i]}`));
  return sum(sizes) === keys.length ? wrong : [`The nodes have ${sizes.join(', ')} keys`].concat(wrong);
}

/** How often the nodes have replied with each error. The clients follow redirections without telling. */
async function errorCounts(nodes) {
  const infos = await Promise.all(nodes.map((node) => node.call('INFO', 'errorstats')));
  const counts = new Map();
  for (const [, code, count] of infos.join('').matchAll(/errorstat_(\w+):count=(\d+)/g))
    counts.set(code, (counts.get(code) ?? 0) + Number(count));
  return [...counts].map(([code, count]) => `${count} ${code}`).join(', ') || 'none';
}

async function reshard(manager, source, target) {
  const [name, pipeline = options.pipeline] = manager.split(':');
  const [from, to] = [await source.call('CLUSTER', 'MYID'), await target.call('CLUSTER', 'MYID')];
  const args = ['--cluster-yes', '--cluster-slots', slotCount, '--cluster-from', from, '--cluster-to', to];
  if (pipeline !== undefined) args.push('--cluster-pipeline', pipeline);
  const program = name === 'vedette-cli' ? executablePath(name) : name;
  await run(program, '--cluster', 'reshard', `127.0.0.1:${source.address.port}`, ...args);
}

async function trial(pool, engine, manager, keys) {
  const nodes = pool.members;
  while (nodes.length <= MASTERS) await pool.start(engine, ['cluster-enabled yes']);
  const [source, bystander, , target] = nodes;
  await formCluster(platform, { masters: nodes.slice(0, MASTERS), replicas: [] }, () => 60_000);
  await target.call('CLUSTER', 'MEET', '127.0.0.1', String(source.address.port));
  await until(async () => (await clusterProblem(nodes, nodes.length)) === null);
  if (options.warm) {
    await reshard(manager, source, target);
    // Otherwise the target would become a replica when it has given its last slot back.
    await target.call('CONFIG', 'SET', 'cluster-allow-replica-migration', 'no');
    await reshard(manager, target, source);
  }
  await callForEach(source, keys, (key) => ['SET', key, valueOf(key, 0)]);
  const load = new Load(keys, bystander.address);
  load.start();
  await sleep(WARM_UP_MS);
  load.endPeriod();
  if (keys.length > 0) await sleep(BEFORE_MS);
  const before = load.endPeriod();
  // No other child process ends meanwhile, so the last figure is the manager's.
  const used = () => [...nodes.map((node) => cpuNs(node)), endedChildrenCpuNs()];
  const [usedBefore, beganMs] = [used(), performance.now()];
  await reshard(manager, source, target);
  const seconds = (performance.now() - beganMs) / 1000;
  const busyMs = used().map((after, i) => (after - usedBefore[i]) / 1e6);
  await load.stop();
  const problems = [...load.problems, ...(await check(nodes, keys, load))];
  return { seconds, busyMs, before, during: load.endPeriod(), problems, errors: await errorCounts(nodes) };
}

function report(name, { seconds, busyMs, before, during, problems, errors }, first) {
  const perSlot = busyMs.map((each) => (each / slotCount).toFixed(2));
  const perKey = keyCount === 0 ? '' : `, ${((sum(busyMs) / keyCount) * 1000).toFixed(1)} us/key`;
  console.log(`${name}: ${seconds.toFixed(1)} s, ${((seconds / slotCount) * 1000).toFixed(2)} ms/slot, ratio ${(first.seconds / seconds).toFixed(2)}
  CPU time: ${(sum(busyMs) / 1000).toFixed(1)} s${perKey}; ms/slot: source ${perSlot[0]}, target ${perSlot[MASTERS]}, bystander ${perSlot[1]}, manager ${perSlot.at(-1)}
  load: ${during} (before: ${before})
  error replies: ${errors}; problems: ${problems.length}`);
  for (const problem of problems.slice(0, 10)) console.log(`  ${problem}`);
}

if (slotCount > Math.floor(SLOTS / MASTERS))
  throw new Error('the first master has fewer slots than --slots demands');
const keys = makeKeys();
console.log(
  `${keyCount} keys in ${slotCount} slots, ${options.rate} operations/s; ratio: first time / this time`,
);
let hasProblems = false;
for (let round = 0; round < options.rounds; round++) {
  let first = null;
  for (const engine of options.nodes) {
    for (const manager of options.managers) {
      const result = await withPool((pool) => trial(pool, engine, manager, keys));
      report(`${engine} by ${manager}`, result, (first ??= result));
      hasProblems ||= result.problems.length > 0;
    }
  }
}
// A client may still try to reconnect to a stopped node.
process.exit(hasProblems ? 1 : 0);
