/** The identity of the dataset that servers have. Pure. */
import { rangesOf } from '../../../client/cluster-nodes.js';
import { joinShards, type DatasetIdentity } from '../../../replication/dataset/identity.js';
import { identityInInfo } from '../../../replication/dataset/info-fields.js';
import type { SlotRanges } from '../format/types.js';
import { isNode, type ServerState } from './server-state.js';

export function identityOf(masters: readonly ServerState[]): DatasetIdentity {
  return joinShards(
    masters.map((master) => {
      const { label, shards } = identityInInfo(master.info, slotsOf(master));
      const runId = master.isMaster ? master.info.get('run_id') : undefined;
      return { label, shards: shards.map((shard) => ({ ...shard, runId })) };
    }),
  );
}

/** Null outside a cluster. */
export function slotsOf(master: ServerState): SlotRanges | null {
  return isNode(master) ? rangesOf(master.myself).map(({ first, last }) => [first, last]) : null;
}
