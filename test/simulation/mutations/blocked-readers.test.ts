/** Deliberate faults in the way in which a proxy sends a blocked XREAD again. */
import { MultiStepCommand } from '../../../src/proxy/cluster/commands/multi-step-command.js';
import type { Part } from '../../../src/proxy/cluster/order/command-part.js';
import { BlockedCommand } from '../../../src/proxy/state/blocked-command.js';
import type { Fault } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { PROXY } from '../../simulator/plan/server-names.js';
import { asDurable } from '../../simulator/scenarios/durable-scenarios.js';
import { at, clusterScenario, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { all, patch, patchGetter } from './patch.js';

const CLIENTS = {
  workload: { clients: 1, thinkMs: 10, waitShare: 0, mixShare: 0 },
  latency: 0.5,
  syncLatency: 1,
  chaosMs: 1500,
  proxyClients: 1,
  hasBlockedReader: true,
} as const;

/** Several times the masters serve the reader, and its link breaks before the reply has arrived. */
function repliesLost(masters: readonly string[]): Fault[] {
  return [200, 400, 600, 800, 1000, 1200].flatMap((atMs) => [
    at(atMs, 60, { kind: 'one-way', from: masters, to: [PROXY] }),
    at(atMs + 59, 0, { kind: 'cut', left: [PROXY], right: masters }),
  ]);
}

function groupPlan(seed: string): Plan {
  return { ...asDurable(sentinelScenario(seed, repliesLost(['server-1'])), 1), ...CLIENTS } as Plan;
}

function clusterPlan(seed: string): Plan {
  const topology = { replicas: [2, 2, 2], persistence: 'none' } as const;
  return {
    ...asDurable(clusterScenario(seed, repliesLost(['m1', 'm2', 'm3']), topology), 1),
    ...CLIENTS,
  } as Plan;
}

testMutations([
  {
    name: 'a blocked XREAD is sent again as the client has sent it',
    apply: () => patch(BlockedCommand, 'send', () => () => null),
    plan: groupPlan,
    timings: 3,
    rules: ['blocked-reads'],
  },
  {
    name: 'the router of a cluster leaves the $ in a blocked XREAD',
    apply: () =>
      all(
        patch(
          MultiStepCommand,
          'endWith',
          (original) =>
            function (this: MultiStepCommand, part: Part) {
              part.replacement = null;
              original.call(this, part);
            },
        ),
        // Otherwise the client would get an error.
        patchGetter(BlockedCommand, 'hasLostPosition', () => false),
      ),
    plan: clusterPlan,
    timings: 3,
    rules: ['blocked-reads'],
  },
]);
