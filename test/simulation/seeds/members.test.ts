/** Seeds of `vedette serve`, with each kind of fault, each shape of a group and each number of shards. */
import type { AnyPlan } from '../../simulator/plan/plan.js';
import { eachFault, SERVE, SHARDS, testSeeds } from './covering.js';

function sizeOf(plan: AnyPlan): string[] {
  if (plan.kind !== 'serve') return [];
  const { shape, shardCount } = plan.topology;
  return [shardCount === undefined ? shape : `${shardCount} shards`];
}

testSeeds([SERVE, SHARDS], (plan) => [...eachFault(plan), ...sizeOf(plan)]);
