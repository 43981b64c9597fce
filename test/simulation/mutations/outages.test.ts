/** Deliberate faults after which a group that could serve does not. */
import { PassedOverCampaign } from '../../../src/failover/durable/policies/sentinel-directed-policy.js';
import { FsyncStall } from '../../../src/engine/server/fsync-stall.js';
import { Reinstatement } from '../../../src/sentinel/failover/master-reinstatement.js';
import {
  masterDiskHangs,
  masterFollowsEmptyReplica,
  shardMasterDiskHangs,
} from '../../simulator/scenarios/operator-scenarios.js';
import { simulate, testMutations, testMutationsWith } from './mutation.js';
import { patch, patchPrivate, type Patch } from './patch.js';

const ignoreStalls = (): Patch[] => patch(FsyncStall, 'recordWaiting', () => () => undefined);

/** Stock sentinels never promote the server that they monitor, so the servers must manage without that. */
const withoutReinstatement: typeof simulate = async (plan) => {
  const patches = patch(Reinstatement, 'isDue', () => () => false);
  try {
    return await simulate(plan);
  } finally {
    for (const each of patches) each.remove();
  }
};

testMutationsWith(withoutReinstatement, [
  {
    name: 'a replica that sentinels pass over waits for an order although it has the longest history',
    apply: () =>
      patchPrivate(
        PassedOverCampaign,
        (self) => self['needsMaster'],
        () => () => false,
      ),
    plan: masterFollowsEmptyReplica,
    rules: ['availability'],
  },
]);

testMutations([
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
