/** Deliberate faults in `down-when-refused`. */
import { EarlyFailureDetection } from '../../../src/failover/detection/early-failure-detection.js';
import { RefusedConnections } from '../../../src/failover/detection/refused-connections.js';
import { LatestConfigCheck } from '../../../src/sentinel/failover/latest-config-check.js';
import { DECIDERS } from '../../simulator/faults/fault.js';
import { at, clusterScenario, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { patch, type Patch } from './patch.js';

function skipWitness(): Patch[] {
  return patch(EarlyFailureDetection, 'evaluate', () => (fromMs) => ({ kind: 'dead', fromMs }));
}

testMutations([
  {
    name: 'a time-out is taken for the evidence of a dead process',
    apply: () =>
      patch(
        RefusedConnections,
        'onConnectionLost',
        (original) =>
          function (this: RefusedConnections, nowMs) {
            original.call(this, nowMs, true);
          },
      ),
    plan: (seed) => {
      const sides = { left: ['server-1'], right: null };
      const faults = [at(500, 5000, { kind: 'partition', ...sides }), at(510, 0, { kind: 'cut', ...sides })];
      return { ...sentinelScenario(seed, faults, { downAfterMs: 10_000 }), isDownWhenRefused: true };
    },
    rules: ['early-suspicion'],
  },
  {
    name: 'a sentinel skips the second witness',
    apply: skipWitness,
    plan: (seed) => ({
      ...sentinelScenario(seed, [
        at(500, 500, { kind: 'firewall', target: 'server-1', rejected: [DECIDERS] }),
      ]),
      isDownWhenRefused: true,
    }),
    rules: ['early-suspicion'],
  },
  {
    name: 'a cluster node skips the second witness',
    apply: skipWitness,
    plan: (seed) => ({
      ...clusterScenario(seed, [at(500, 500, { kind: 'firewall', target: 'm1', rejected: ['m2', 'm3'] })]),
      isDownWhenRefused: true,
    }),
    rules: ['early-suspicion'],
  },
  {
    name: 'a sentinel corrects a former master at once without asking the others',
    apply: () =>
      patch(LatestConfigCheck, 'confirmedFromMs', () => (replica) => (replica.isFormerMaster ? 0 : null)),
    // server-1 is replaced, and becomes master again. sentinel-1 sees only the first of the two failovers, and then server-1.
    plan: (seed) => {
      const others = ['sentinel-2', 'sentinel-3'];
      const faults = [
        at(500, 1000, { kind: 'kill', target: 'server-1' }),
        at(1000, 8000, { kind: 'partition', left: ['sentinel-1'], right: ['server-1'] }),
        at(4500, 5500, { kind: 'partition', left: ['sentinel-1', 'server-2'], right: others }),
        at(4500, 5500, { kind: 'partition', left: ['server-2'], right: ['server-1'] }),
      ];
      const topology = { replicas: 1, upstreams: ['server-1'] };
      return { ...sentinelScenario(seed, faults, topology), isDownWhenRefused: true };
    },
    rules: ['quick-correction'],
  },
]);
