/** A family of faults that is added to a drawn plan, and what families have in common. */
import type { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import type { Fault } from '../../faults/fault.js';
import { between, faultDurationMs, oneOf } from '../draw.js';
import type { AnyPlan, Plan } from '../plan.js';

export interface Family<Kind extends AnyPlan = Plan> {
  /** The name for `--operator`. It also seeds the family's random numbers, so no family changes what another one draws. */
  readonly name: string;
  /** The share of the plans that get the family, from 0 to 1. */
  readonly share: number;
  /** Returns the same plan if the family does not apply to it. */
  add(plan: Kind, random: SeededRandom): Kind;
}

export function withFaults<Kind extends AnyPlan>(plan: Kind, faults: readonly Fault[]): Kind {
  return { ...plan, faults: [...plan.faults, ...faults].sort((a, b) => a.atMs - b.atMs) };
}

/** The names of the data servers. In a durable cluster only those of the first shard, which is always durable. */
export function serversOf({ kind, topology, durability }: Plan): string[] {
  if (kind !== 'cluster')
    return Array.from({ length: topology.replicas + 1 }, (_, index) => `server-${index + 1}`);
  const shards = durability === undefined ? topology.replicas : topology.replicas.slice(0, 1);
  return shards.flatMap((count, shard) => [
    `m${shard + 1}`,
    ...Array.from({ length: count }, (_, index) => `r${shard + 1}-${index + 1}`),
  ]);
}

/** Draws when a fault begins and how long it lasts. Durable plans are short, and so are their faults. */
export function drawTimes(random: SeededRandom, plan: AnyPlan): Pick<Fault, 'atMs' | 'forMs'> {
  const atMs = between(random, 0, plan.chaosMs);
  if (plan.durability === undefined) return { atMs, forMs: faultDurationMs(random) };
  return { atMs, forMs: between(random, 20, oneOf(random, [300, 1500, 6000])) };
}
