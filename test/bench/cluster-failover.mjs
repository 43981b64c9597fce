/**
 * Measures how long shards accept no writes after their masters are killed or paused, in a Vedette cluster and in a
 * Redis cluster. It prints the time from the fault to the first write that the new master acknowledged, minus the
 * node timeout. If several masters fail, this is the time until the last of their shards is back. The second figure is
 * also without the delay of the replica's election (500 ms, up to 500 ms at random, and more by rank, unless Vedette
 * runs with `--election-delay fast`). The third one is the number of acknowledged writes that the new masters do not
 * have.
 *
 *   npm run bench -- cluster-failover [--trials 20] [--engines vedette,stock] [--faults kill,pause] [--node-timeout 1000]
 *     [--election-delay fast] [--masters 7 --failing 3] [--replicas 1]
 *
 * `--engines vedette,vedette+durable --replicas 2` shows what durable groups cost. `--engines mixed` has Redis masters with
 * Vedette replicas.
 *
 * `--fast` sets cluster-down-when-refused and fast elections, and prints the whole times. The defaults are then
 * `--engines vedette --faults kill --node-timeout 30000`.
 */
import { startClusterTopology } from '../../dist/apps/topologies/cluster/cluster-topology.js';
import { inflict, lostWrites, readFailoverOptions, runTrials } from './support/failover-trials.mjs';
import { platform } from './support/harness.mjs';
import { firstWrite, tagOf, Writer } from './support/write-probe.mjs';

const more = { 'election-delay': 'standard', masters: 3, replicas: 1, failing: 1 };
const options = readFailoverOptions('node-timeout', more);
const nodeTimeoutMs = options['node-timeout'];
const electionDelay = options.fast ? 'fast' : options['election-delay'];

function electionDelayMs(replica) {
  const delays = [...replica.readLog().matchAll(/Start of election delayed for (\d+) milliseconds/g)];
  if (delays.length === 0) throw new Error(`no election is scheduled in the log of ${replica.name}`);
  return Number(delays.at(-1)[1]);
}

/** A shard whose master will fail, with a client that writes to it. */
async function observe(topology, master) {
  const replicas = await topology.replicasOf(master);
  const tag = await tagOf(master);
  return { master, replicas, tag, writer: new Writer(master.address.port, { prefix: tag }) };
}

/** Resolves with the time without the node timeout until the shard accepts writes, and with what it has lost. */
async function recovery({ replicas, tag, writer }, faultAtMs) {
  const ports = replicas.map((replica) => replica.address.port);
  const { port, atMs } = await firstWrite(ports, { key: `${tag}probe` });
  const promoted = replicas.find((replica) => replica.address.port === port);
  const firstMs = atMs - faultAtMs - (options.fast ? 0 : nodeTimeoutMs);
  return {
    firstMs,
    secondMs: firstMs - electionDelayMs(promoted),
    lost: await lostWrites(writer, promoted),
  };
}

async function trial(engine, fault) {
  const [program, mode] = engine.split('+');
  const [masterEngine, replicaEngine] = program === 'mixed' ? ['stock', 'vedette'] : [program, program];
  const masters = Array.from({ length: options.masters }, () => masterEngine);
  const topology = await startClusterTopology(platform, {
    masters,
    replicas: Array.from({ length: masters.length * options.replicas }, () => replicaEngine),
    isDurable: mode === 'durable',
    isFast: options.fast,
    nodeTimeoutMs,
  });
  try {
    for (const node of topology.nodes.filter((each) => each.engine === 'vedette')) {
      await node.call('CONFIG', 'SET', 'cluster-election-delay', electionDelay);
    }
    const failing = topology.nodes.slice(0, options.failing);
    const shards = await Promise.all(failing.map((master) => observe(topology, master)));
    const faultAtMs = await inflict(fault, ...failing);
    const recoveries = await Promise.all(shards.map((shard) => recovery(shard, faultAtMs)));
    return {
      firstMs: Math.max(...recoveries.map(({ firstMs }) => firstMs)),
      secondMs: Math.max(...recoveries.map(({ secondMs }) => secondMs)),
      lost: recoveries.reduce((sum, { lost }) => sum + lost, 0),
    };
  } finally {
    await topology.close();
  }
}

const title = `${options.fast ? 'with' : 'minus'} cluster-node-timeout (${nodeTimeoutMs})`;
await runTrials(options, title, 'without the election delay', trial);
