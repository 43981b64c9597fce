/** Explicit plans with a careless operator. The time of a fault does not include the steps that the operator has waited for. */
import type { Fault } from '../faults/fault.js';
import type { PlannedMembers, PlannedSite, ServedPlan } from '../plan/plan.js';
import { MAX_CLUSTER_MACHINES, MAX_MACHINES } from '../plan/server-names.js';
import type { OperatorStep } from '../serve/operator/steps.js';
import { servedScenario } from './served-scenarios.js';

const SITE: PlannedSite = {
  zoneCount: 0,
  hasMembersFile: false,
  memoryBytes: Array.from({ length: MAX_MACHINES }, () => 2 ** 30),
  dataBytes: 0,
  collectionBytes: 0,
};

export function carelessScenario(
  seed: string,
  faults: readonly Fault[],
  members: Partial<PlannedMembers> = {},
  site: Partial<PlannedSite> = {},
): ServedPlan {
  const plan = servedScenario(seed, faults, { ...members, site: { ...SITE, ...site } });
  return { ...plan, workload: { ...plan.workload, clients: 2, thinkMs: 40 } };
}

export function carelessClusterScenario(seed: string, faults: readonly Fault[]): ServedPlan {
  const memoryBytes = Array.from({ length: MAX_CLUSTER_MACHINES }, () => 2 ** 30);
  return carelessScenario(seed, faults, { shape: 'cluster' }, { hasMembersFile: true, memoryBytes });
}

/** A step that the operator waits for. */
export function stepAt(atMs: number, step: OperatorStep): Fault {
  return { kind: 'operator', ...step, isAwaited: true, atMs, forMs: 0 };
}
