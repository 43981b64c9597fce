/** Slots move between two shards, key by key or atomically. One end of a move fails, or both, and the operator runs `fix`. */
import { pushAll } from '../../../../src/base/platform/arrays.js';
import { keySlot, SLOT_COUNT } from '../../../../src/base/resp/key-slot.js';
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import type { Fault } from '../../faults/fault.js';
import { ALL_STEPS } from '../../run/slot-move.js';
import { TAGS } from '../../workload/cluster-client.js';
import { between, oneOf } from '../draw.js';
import type { ClusterPlan } from '../plan.js';
import { withFaults, type Family } from './family.js';

/** Clients write for this time before the first move, so that there are keys. */
const FIRST_MS = 500;
const MAX_FAULT_MS = 4000;

export const resharding: Family = {
  name: 'resharding',
  share: 0.3,
  add(drawn, random) {
    if (drawn.kind !== 'cluster' || drawn.durability?.acknowledgements === 0) return drawn;
    const plan = withTwoFullShards(drawn);
    const faults: Fault[] = [];
    let atMs = FIRST_MS;
    for (let count = between(random, 1, 3), number = 0; number < count; number++) {
      atMs += between(random, 0, 500);
      pushAll(faults, drawInterruptedMove(random, plan, atMs, number === 0));
      atMs += 3 * plan.topology.nodeTimeoutMs + between(random, 500, 2000);
      faults.push({ kind: 'slot-fix', atMs, forMs: 0 });
      // The repair may be interrupted, too.
      if (random.chance(0.3)) pushAll(faults, drawFailure(random, plan, between(random, 1, 2), atMs, false));
    }
    return withFaults({ ...plan, chaosMs: Math.max(plan.chaosMs, atMs + FIRST_MS) }, faults);
  },
};

/** The first two shards have replicas. In a durable plan both are durable. */
function withTwoFullShards(plan: ClusterPlan): ClusterPlan {
  const { topology } = plan;
  const min = Math.max(1, plan.durability === undefined ? 0 : topology.replicas[0]);
  const replicas = topology.replicas.map((count, shard) => (shard < 2 ? Math.max(count, min) : count));
  return { ...plan, topology: { ...topology, replicas } };
}

/** @param isFirst the first masters are likely to be masters still */
function drawInterruptedMove(
  random: SeededRandom,
  plan: ClusterPlan,
  atMs: number,
  isFirst: boolean,
): Fault[] {
  const shardOf = (slot: number): number => Math.floor((slot * plan.topology.masters) / SLOT_COUNT) + 1;
  const slots = TAGS.map((tag) => keySlot(tag)).filter((slot) => shardOf(slot) <= 2);
  const slot = oneOf(random, slots);
  const towards = (shard: number) =>
    ({ slot, target: `m${shard}`, orItsMaster: true, atMs, forMs: 0 }) as const;
  const isWhole = random.chance(0.4);
  const steps = random.chance(0.7) ? ALL_STEPS : ALL_STEPS - 1;
  const keysPerMigrate = oneOf(random, [1, 5, 100]);
  // The move to the shard that has the slot does nothing.
  const moves = [1, 2].map((shard): Fault =>
    isWhole
      ? { kind: 'whole-slot-move', count: 10, ...towards(shard) }
      : { kind: 'slot-move', steps, keysPerMigrate, ...towards(shard) },
  );
  const shards = oneOf(random, [[1], [1], [2], [2], [1, 2]]);
  return [...moves, ...shards.flatMap((shard) => drawFailure(random, plan, shard, atMs, isFirst))];
}

/** A node of the shard fails soon after this time. The windows of a move are short, so short delays are the most frequent. */
function drawFailure(
  random: SeededRandom,
  plan: ClusterPlan,
  shard: number,
  afterMs: number,
  isFirst: boolean,
): Fault[] {
  const { replicas, nodeTimeoutMs } = plan.topology;
  const names = [
    `m${shard}`,
    ...Array.from({ length: replicas[shard - 1] }, (_, index) => `r${shard}-${index + 1}`),
  ];
  const target = isFirst ? names[0] : oneOf(random, names);
  const others = names.filter((name) => name !== target);
  const atMs = afterMs + random.fraction() * oneOf(random, [10, 30, 100, 400]);
  const times = { atMs, forMs: between(random, 20, 3 * nodeTimeoutMs + MAX_FAULT_MS) };
  const kill: Fault = { kind: 'kill', target, ...times };
  return oneOf<Fault[]>(random, [
    [kill],
    [{ kind: 'power-loss', target, torn: true, ...times }],
    [{ kind: 'pause', target, ...times }],
    [{ kind: 'shutdown', target, how: 'SIGTERM', ...times }],
    [{ kind: 'partition', left: [target], right: null, ...times }],
    [
      {
        kind: 'manual-failover',
        target: oneOf(random, others),
        how: oneOf(random, ['', 'FORCE']),
        atMs,
        forMs: 0,
      },
    ],
    // The replicas miss the last steps of their master.
    [
      { kind: 'partition', left: [target], right: others, ...times },
      { ...kill, atMs: atMs + between(random, 0, 200) },
    ],
  ]);
}
