/** A proxy that sends the commands of a client which has gone to the next master. */
import { StrandedCommands } from '../../../src/proxy/in-flight/stranded-commands.js';
import { Upstream } from '../../../src/proxy/links/upstream.js';
import type { Fault } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { asDurable } from '../../simulator/scenarios/durable-scenarios.js';
import { at, clusterScenario } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { testMutations } from './mutation.js';
import { all, patch, patchGetter } from './patch.js';

const CLIENTS = {
  workload: { clients: 1, thinkMs: 40, waitShare: 0, mixShare: 0 },
  latency: 0.5,
  syncLatency: 1,
  chaosMs: 4500,
  proxyClients: 1,
  hasImpatientClients: true,
} as const;

const powerLoss = (target: string): Fault[] => [at(300, 4000, { kind: 'power-loss', target, torn: false })];

const PLANS = {
  group: (seed: string) => ({ ...servedScenario(seed, powerLoss('node-1')), ...CLIENTS }),
  cluster(seed: string) {
    const scenario = clusterScenario(seed, powerLoss('m1'), { replicas: [2, 2, 2], persistence: 'none' });
    return { ...asDurable(scenario, 1), ...CLIENTS } as Plan;
  },
};

testMutations(
  Object.entries(PLANS).map(([kind, plan]) => ({
    name: `the proxy of a ${kind} sends the write of a client that has gone to the successor`,
    apply: () =>
      all(
        patch(StrandedCommands, 'wouldMoveWith', () => () => false),
        // Otherwise the timing would decide, because such a client is also closed while the proxy knows no master.
        patchGetter(Upstream, 'hasNoServer', () => false),
      ),
    plan,
    rules: ['abandoned-writes'],
  })),
);
