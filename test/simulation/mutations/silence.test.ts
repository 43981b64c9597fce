/** Deliberate faults in the way that members notice a silent machine. */
import { ReadLease } from '../../../src/replication/group/read-lease.js';
import { MasterLossDetector } from '../../../src/replication/group/master-loss-detector.js';
import { Witness } from '../../../src/member/controllers/witness.js';
import { MachineHeartbeat } from '../../../src/member/peers/machine-heartbeat.js';
import type { FaultDetail } from '../../simulator/faults/fault.js';
import { withServedOperator } from '../../simulator/plan/families/index.js';
import type { PlannedMembers, ServedPlan } from '../../simulator/plan/plan.js';
import { at } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { testMutations } from './mutation.js';
import { patch, patchGetter, patchPrivate } from './patch.js';

function planWith(fault: FaultDetail, members?: Partial<PlannedMembers>): (seed: string) => ServedPlan {
  return (seed) => ({
    ...withServedOperator(servedScenario(seed, [at(300, 1200, fault)], members), ['default-times']),
    hasLocalClients: true,
  });
}

const cutOffMaster = planWith(
  { kind: 'partition', left: ['node-1'], right: null },
  { directives: ['durable-lease 250'] },
);

testMutations([
  {
    name: "a server ignores its member's report of a silent machine",
    apply: () => patch(MasterLossDetector, 'recordReport', () => () => undefined),
    plan: cutOffMaster,
    rules: ['short-pauses'],
  },
  {
    name: 'a lease outlasts the replacement of a silent machine',
    apply: () =>
      patch(
        ReadLease,
        'ageMs',
        (original) =>
          function (this: ReadLease, monotonicMs, wallMs) {
            return original.call(this, monotonicMs, wallMs) / 4;
          },
      ),
    plan: cutOffMaster,
    rules: ['ended-lease'],
  },
  {
    name: 'a machine sends no heartbeat while its server is busy',
    apply: () =>
      patchPrivate(
        MachineHeartbeat,
        (self) => self['beat'],
        () => () => undefined,
      ),
    plan: planWith({ kind: 'part-pause', target: 'node-1', part: 'server' }),
    timings: 3,
    rules: ['working-master'],
  },
  {
    name: "a witness takes the replica's word that the master's machine is silent",
    apply: () =>
      patchGetter(Witness, 'master', function (this: Witness) {
        // Also null, so that the witness never counts its own link to the master.
        return this.silentMember!;
      }),
    plan: planWith({ kind: 'partition', left: ['node-1'], right: ['node-2'] }, { shape: 'witness' }),
    rules: ['working-master'],
  },
]);
