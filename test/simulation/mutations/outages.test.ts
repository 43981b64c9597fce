/** Deliberate faults after which a group that could serve does not. */
import { Lookout } from '../../../src/failover/durable/lookout.js';
import { LogStall } from '../../../src/server/log-stall.js';
import {
  masterDiskHangs,
  masterFollowsEmptyReplica,
  shardMasterDiskHangs,
} from '../../../src/simulator/scenarios/operator-scenarios.js';
import { testMutations } from './mutation.js';
import { patch, type Patch } from './patch.js';

const ignoreStalls = (): Patch[] => patch(LogStall, 'noteWaiting', () => () => undefined);

testMutations([
  {
    name: 'a replica that sentinels pass over waits for an order although it has the longest history',
    apply: () => patch(Lookout, 'objection', () => () => ({ kind: 'master-in-contact' })),
    plan: masterFollowsEmptyReplica,
    rules: ['availability'],
  },
  {
    name: 'a durable master whose fsync hangs answers sentinels',
    apply: ignoreStalls,
    plan: masterDiskHangs,
    rules: ['availability'],
  },
  {
    name: 'a cluster master whose fsync hangs answers on the bus',
    apply: ignoreStalls,
    plan: shardMasterDiskHangs,
    rules: ['availability'],
  },
]);
