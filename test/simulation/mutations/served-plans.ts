/** Plans of `vedette serve` that the mutations of several subjects use. */
import type { Procedure } from '../../simulator/faults/fault.js';
import type { PlannedMembers, ServedPlan } from '../../simulator/plan/plan.js';
import { at } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';

export function withProcedure(
  name: Procedure,
  members?: Partial<PlannedMembers>,
): (seed: string) => ServedPlan {
  return (seed) => ({
    ...servedScenario(seed, [], members),
    trials: [at(0, 0, { kind: 'procedure', name })],
  });
}
