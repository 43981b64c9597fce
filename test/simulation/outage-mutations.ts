/** Deliberate faults after which a group that could serve does not. */
import { Lookout } from '../../src/failover/durable/lookout.js';
import { LogStall } from '../../src/server/log-stall.js';
import {
  masterDiskHangs,
  masterFollowsEmptyReplica,
  shardMasterDiskHangs,
} from '../../src/simulator/scenarios/operator-scenarios.js';
import { patch, type Mutation } from './mutation.js';

const ignoreStalls = (): (() => void) => patch(LogStall, 'noteWaiting', () => () => undefined);

export const outageMutations: readonly Mutation[] = [
  {
    name: 'a replica that sentinels pass over waits for an order although it has the longest history',
    apply: () => patch(Lookout, 'objection', () => () => ({ kind: 'master-in-contact' })),
    plan: masterFollowsEmptyReplica,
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
