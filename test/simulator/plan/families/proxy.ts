/** A proxy in front of a group with sentinels or of a cluster, clients that send pipelines through it, and the events around it. */
import { pushAll } from '../../../../src/base/platform/arrays.js';
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { ACTIVE_MASTER, DECIDERS, MASTER, type Fault, type FaultDetail } from '../../faults/fault.js';
import { between, oneOf } from '../draw.js';
import type { ClusterPlan, SentinelPlan } from '../plan.js';
import { PROXY } from '../server-names.js';
import { drawTimes, serversOf, withFaults, type Family } from './family.js';

export const proxy: Family = {
  name: 'proxy',
  // The proxy's clients make a run several times slower.
  share: 0.2,
  add(plan, random) {
    if (plan.kind === 'replication') return plan;
    const faults = Array.from({ length: between(random, 2, 8) }, () => drawFault(random, plan));
    if (plan.kind === 'cluster') pushAll(faults, drawBreaksInMoves(random, plan));
    return withFaults(
      {
        ...(plan.kind === 'cluster' && random.chance(0.5) ? withDurableShards(plan) : plan),
        proxyClients: between(random, 1, 3),
        subscribers: 'may be closed',
        hasBlockedReader: true,
        hasBurstClient: true,
        // Short pauses meet more races in one run, and long ones leave time for more seeds.
        proxyThinkMs: random.chance(0.15) ? plan.workload.thinkMs : Math.ceil(plan.chaosMs / 80),
      },
      faults,
    );
  },
};

/** Subscribers outlast a failover only if every shard is durable. */
function withDurableShards(plan: ClusterPlan): ClusterPlan {
  const { topology, durability } = plan;
  const replicas = topology.replicas.map((count) => Math.max(count, durability?.acknowledgements ?? 0));
  return { ...plan, topology: { ...topology, replicas } };
}

function drawFault(random: SeededRandom, plan: SentinelPlan | ClusterPlan): Fault {
  const times = drawTimes(random, plan);
  const detail = drawDetail(random, plan.kind === 'cluster' ? ACTIVE_MASTER : MASTER);
  if (detail.kind === 'new-sentinels')
    return plan.kind === 'cluster' ? drawFault(random, plan) : { ...detail, ...times, forMs: 0 };
  const timeoutMs = plan.kind === 'cluster' ? plan.topology.nodeTimeoutMs : plan.topology.downAfterMs;
  // A machine that reboots before it is suspected stays the master.
  if (detail.kind === 'power-loss') return { ...detail, ...times, forMs: between(random, 1, timeoutMs >> 1) };
  return { ...detail, ...times };
}

/** The proxy's links break just after a slot has begun to move, so that redirections are lost. */
function drawBreaksInMoves(random: SeededRandom, plan: ClusterPlan): Fault[] {
  const [left, right] = [[PROXY], serversOf({ ...plan, durability: undefined })];
  return plan.faults
    .filter(({ kind }) => kind === 'slot-move' || kind === 'whole-slot-move')
    .filter(() => random.chance(0.5))
    .flatMap((move): Fault[] => {
      const atMs = move.atMs + between(random, 0, oneOf(random, [10, 100]));
      const forMs = between(random, 5, 300);
      return [
        { kind: 'one-way', from: right, to: left, atMs, forMs },
        { kind: 'cut', left, right, atMs: atMs + forMs - 1, forMs: 0 },
      ];
    });
}

function drawDetail(random: SeededRandom, target: string): FaultDetail {
  const [left, right] = [[PROXY], [target]];
  return oneOf<FaultDetail>(random, [
    { kind: 'cut', left, right },
    { kind: 'cut', left, right, isOneSided: true },
    { kind: 'partition', left, right },
    { kind: 'one-way', from: left, to: right },
    { kind: 'one-way', from: right, to: left },
    { kind: 'slow-link', left, right, minMs: 5, maxMs: 200 },
    { kind: 'drop', left, right },
    { kind: 'drop', left, right: [DECIDERS] },
    { kind: 'new-sentinels' },
    { kind: 'password-rotation', isProxyFirst: random.chance(0.5) },
    { kind: 'power-loss', target, torn: true },
    { kind: 'shutdown', target, how: 'SIGTERM' },
    { kind: 'kill', target },
    { kind: 'pause', target },
    { kind: 'command', target, args: ['CLIENT', 'KILL', 'TYPE', 'normal'] },
  ]);
}
