/** The durable shards of a cluster elect by themselves, as under `vedette serve`. Bare nodes are cheaper than members, and their slots move. */
import type { Family } from './family.js';

export const shardElections: Family = {
  name: 'shard-elections',
  share: 0.4,
  add: (plan) =>
    plan.kind === 'cluster' && (plan.durability?.acknowledgements ?? 0) > 0
      ? { ...plan, hasShardElections: true }
      : plan,
};
