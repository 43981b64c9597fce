/** Deliberate faults in the handling of half-broken links and clocks. */
import type { PlannedMembers, ServedPlan } from '../../simulator/plan/plan.js';
import type { GrayTrial } from '../../simulator/serve/gray-faults.js';
import { ExpiryClock } from '../../../src/engine/server/expiry-clock.js';
import { AutonomousCampaign } from '../../../src/failover/durable/policies/autonomous-campaign.js';
import { LinkProbes } from '../../../src/instance/administration/link-probes.js';
import { LinkHealth } from '../../../src/member/decisions/link-health.js';
import { TunnelFallbackNetwork } from '../../../src/member/detours/tunnel-fallback-network.js';
import { LinkCapacityProbe } from '../../../src/member/fitness/link-capacity-probe.js';
import { MasterFitnessController } from '../../../src/member/fitness/master-fitness-controller.js';
import { LinkProbeHistory } from '../../../src/member/fitness/link-probe-history.js';
import { LinkProbe } from '../../../src/member/fitness/link-probe.js';
import { ThroughputBaseline } from '../../../src/member/fitness/throughput-baseline.js';
import { DEFAULT_TIMES } from '../../support/silent-machines.js';
import { testMutations } from './mutation.js';
import { patch, patchGetter, wrapGetter } from './patch.js';
import { withProcedure } from './served-plans.js';

const trial =
  (name: GrayTrial, members: Partial<PlannedMembers> = DEFAULT_TIMES) =>
  (seed: string): ServedPlan => ({
    ...withProcedure(name, members)(seed),
    workload: { clients: 1, thinkMs: 200, waitShare: 0, mixShare: 0 },
  });

testMutations([
  {
    name: 'stalls do not count against a link',
    apply: () => patchGetter(LinkProbeHistory, 'delayMs', () => 0),
    plan: trial('flapping link'),
    rules: ['sound-master'],
  },
  {
    name: 'no probe is padded',
    apply: () =>
      patch(
        LinkProbe,
        'probe',
        (probe) =>
          function (this: LinkProbe) {
            probe.call(this, false);
          },
      ),
    plan: trial('large inbound packets dropped'),
    rules: ['sound-master'],
  },
  {
    name: 'a replica takes over although its links are as bad',
    apply: () => patch(LinkHealth, 'isClearlyBetter', () => () => true),
    plan: trial('packet loss everywhere'),
    timings: 3,
    rules: ['steady-master'],
  },
  {
    name: 'a server does not tell that its own load has delayed a probe',
    apply: () => patchGetter(LinkProbes, 'isLoaded', () => false),
    plan: trial('load that resembles packet loss'),
    rules: ['harmless-load'],
  },
  {
    name: 'heavy traffic excuses stalls on a link with spare capacity',
    apply: () => patch(LinkCapacityProbe, 'send', () => () => undefined),
    plan: trial('heavy traffic over a lossy link'),
    timings: 3,
    rules: ['sound-master'],
  },
  {
    name: 'heavy traffic excuses stalls although the throughput has fallen',
    apply: () => patch(ThroughputBaseline, 'add', () => () => undefined),
    plan: trial('flapping link under heavy traffic'),
    timings: 3,
    rules: ['sound-master'],
  },
  {
    name: 'heavy traffic excuses no stall',
    apply: () => patch(ThroughputBaseline, 'mayCongest', () => () => false),
    plan: trial('congested link'),
    rules: ['harmless-load'],
  },
  {
    name: 'a proxy tries no other path',
    apply: () => patch(TunnelFallbackNetwork, 'suspect', () => () => undefined),
    plan: trial('proxy cut off from the master'),
    rules: ['detour'],
  },
  {
    name: 'a master follows a step of its own clock',
    apply: () => patch(ExpiryClock, 'ignoreStep', () => () => undefined),
    plan: trial('clock step at the master'),
    rules: ['timely-expiry'],
  },
  {
    name: 'a server starts with the time of its machine',
    apply: () =>
      patch(
        ExpiryClock,
        'correct',
        (correct) =>
          function (this: ExpiryClock, correctionMs, atMs) {
            return correct.call(this, this.correctionMs === null ? 0 : correctionMs, atMs);
          },
      ),
    plan: trial('restart with a wrong clock'),
    timings: 3,
    rules: ['timely-expiry'],
  },
  {
    name: 'a server ignores a step that the majority has seen',
    apply: () =>
      patch(
        ExpiryClock,
        'correct',
        (correct) =>
          function (this: ExpiryClock, correctionMs, atMs) {
            return correct.call(this, this.correctionMs ?? correctionMs, atMs);
          },
      ),
    plan: trial('clock step everywhere'),
    rules: ['timely-expiry'],
  },
  {
    name: 'a wrong clock is no weakness',
    apply: () =>
      wrapGetter(MasterFitnessController, 'report', (fitness) => ({
        ...fitness,
        delaysMs: { ...fitness.delaysMs, clock: 0 },
      })),
    plan: trial('successor with a wrong clock'),
    rules: ['names-cause', 'sound-master'],
  },
  {
    name: 'a master that has stepped down campaigns like any other server',
    apply: () => patch(AutonomousCampaign, 'successorAfterStepDown', () => () => undefined),
    // With a short timeout the servers act before their members do.
    plan: trial('port blocked inbound', { downAfterMs: 2200 }),
    timings: 4,
    rules: ['sound-master'],
  },
  {
    name: 'a member with a bad link takes its shard back',
    apply: () => patch(LinkHealth, 'isSuspect', () => () => false),
    plan: trial('port blocked inbound', { shape: 'cluster', ...DEFAULT_TIMES }),
    rules: ['sound-master'],
  },
]);
