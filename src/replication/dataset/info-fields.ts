/** A dataset's identity in INFO: derives it from a server's facts, and formats the fields that a member's server adds. Pure. */
import * as v from 'valibot';
import { hex } from '../../base/platform/json-schemas.js';
import { fieldsOfValue, type InfoFields } from '../../client/info.js';
import { formatHistories } from './histories.js';
import { labelShape, type DatasetIdentity, type DatasetLabel, type ShardPosition } from './identity.js';
import { serverFactsIn } from './server-facts.js';

/**
 * The identity of one server's data, from the default sections of INFO. Missing fields only make comparisons `unknown`.
 * @param slots those of a cluster's shard; `joinShards` then gives the identity of the cluster
 */
export function identityInInfo(info: InfoFields, slots: ShardPosition['slots'] = null): DatasetIdentity {
  const facts = serverFactsIn(info);
  // A dataset that is incomplete or withheld has no position.
  const histories = facts.isLoading || facts.isHeld || info.has('replica_dataset') ? [] : facts.histories;
  const durableGroup = info.get('durable_group');
  // An empty section of the keyspace looks like a missing one, so only a server that shows its persistence counts as empty.
  const isCounted = facts.keyCount > 0 || info.get('loading') === '0';
  const position = {
    histories,
    writesEnd: histories.length === 0 ? null : facts.writesEnd,
    slots,
    durableGroup: v.is(hex, durableGroup) ? durableGroup : undefined,
    keyCount: isCounted ? facts.keyCount : undefined,
  };
  return { label: labelInInfo(info), shards: [position] };
}

/** The position of a dataset that has a shard's stream up to an offset, such as a snapshot or a follower. */
export function positionInStream(shard: ShardPosition, replid: string, offset: number): ShardPosition {
  const index = shard.histories.findIndex((history) => history.replid === replid);
  const present = { replid, end: offset + 1 };
  const earlier = index === -1 ? [] : shard.histories.slice(index + 1);
  return { ...shard, histories: [present, ...earlier], writesEnd: present };
}

export function labelInInfo(info: InfoFields): DatasetLabel | null {
  const fields = fieldsOfValue(info.get('dataset_branch') ?? '');
  const [dataset, branch] = fields.get('origin')?.split('/') ?? [];
  const label = {
    id: info.get('dataset_id'),
    branch: {
      id: fields.get('id'),
      number: Number(fields.get('number')),
      cause: fields.get('cause'),
      origin: branch === undefined ? null : { dataset, branch },
      base: fields.get('base'),
    },
  };
  return v.is(labelShape, label) ? label : null;
}

export function datasetFields(
  { id, branch }: DatasetLabel,
  { histories, writesEnd }: Pick<ShardPosition, 'histories' | 'writesEnd'>,
): Record<string, string> {
  const origin = branch.origin === null ? '' : `${branch.origin.dataset}/${branch.origin.branch}`;
  return {
    dataset_id: id,
    dataset_branch: `id=${branch.id},number=${branch.number},cause=${branch.cause},origin=${origin},base=${branch.base}`,
    dataset_histories: formatHistories(histories),
    dataset_writes_end: formatHistories(writesEnd === null ? [] : [writesEnd]),
  };
}
