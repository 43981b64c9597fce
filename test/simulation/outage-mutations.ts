/** Deliberate faults after which a group that could serve does not. */
import { GroupMachine } from '../../src/failover/durable/group-machine.js';
import { LogStall } from '../../src/server/log-stall.js';
import {
  masterDiskHangs,
  powerFailsWithReplicasAhead,
  shardMasterDiskHangs,
} from '../../src/simulator/scenarios/operator-scenarios.js';
import { patch, type Mutation } from './mutation.js';

const ignoreStalls = (): (() => void) => patch(LogStall, 'noteWaiting', () => () => undefined);

export const outageMutations: readonly Mutation[] = [
  {
    name: 'a restarted replica with the longest history waits for an order',
    apply: () =>
      patch(
        GroupMachine,
        'step',
        (original) =>
          function (this: GroupMachine, event, nowMs, facts) {
            return original.call(this, event, nowMs, { ...facts, priority: 0 });
          },
      ),
    plan: powerFailsWithReplicasAhead,
    seeds: 1,
    rules: ['availability'],
  },
  {
    name: 'a durable master whose fsync hangs answers sentinels',
    apply: ignoreStalls,
    plan: masterDiskHangs,
    seeds: 1,
    rules: ['availability'],
  },
  {
    name: 'a cluster master whose fsync hangs answers on the bus',
    apply: ignoreStalls,
    plan: shardMasterDiskHangs,
    seeds: 1,
    rules: ['availability'],
  },
];
