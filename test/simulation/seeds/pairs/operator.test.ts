/** Seeds with a careless operator: each pair of steps, each step with each way to lose data, and each kind of site. */
import type { AnyPlan } from '../../../simulator/plan/plan.js';
import { eachFault, eachStep, OPERATOR, pairsOf, testSeeds } from '../covering.js';

const LOSSES = ['replacement', 'damage', 'power-loss', 'lag'];

function siteOf(plan: AnyPlan): string[] {
  if (plan.kind !== 'serve') return [];
  const { shape, shardCount, site } = plan.topology;
  const features = Object.entries(site ?? {}).flatMap(([name, value]) => (value ? name : []));
  return [shape, `${shardCount ?? 'no'} shards`, ...features, ...(plan.trials ?? []).map(() => 'trial')];
}

testSeeds([OPERATOR], (plan) => [
  ...pairsOf([...eachStep(plan), ...eachFault(plan).filter((kind) => LOSSES.includes(kind))]),
  ...siteOf(plan),
]);
