/** The identities of backups and of the stream. Those that an archive does not record follow from its replication ids. Pure. */
import type { DatasetIdentity, ShardPosition } from '../../../replication/dataset/identity.js';
import type { ReplicationHistoryTree } from './replication-history-tree.js';
import type { Manifest, Position, SlotRanges, Span } from './types.js';

export function identityOfBackup(
  { identity, files, origin }: Manifest,
  histories: ReplicationHistoryTree,
): DatasetIdentity {
  if (identity !== undefined) return identity;
  const { ids = [], masters = [] } = origin ?? {};
  const [{ position = null, keys = undefined } = {}] = files;
  // The recorded ids contain each master's replication id and run id, and in a cluster also its node id.
  const idsPerMaster = ids.length / masters.length;
  const runIdOf = (master: number): string | undefined => ids.at(master * idsPerMaster + 1);
  if (position !== null)
    return {
      label: null,
      shards: [{ ...shardAt(position, histories), keyCount: keys, runId: origin && runIdOf(0) }],
    };
  // The files of a cluster have no offsets, but a history only grows while its master keeps the replication id.
  const shardFiles = files.filter(({ name }) => name.startsWith('shard-'));
  const shards = masters.map((_, master) => ({
    ...shardAt({ replid: ids[master * idsPerMaster], offset: 0 }, histories),
    slots: (shardFiles.length === masters.length ? shardFiles[master].slots : null) ?? [],
    keyCount: files.every((file) => file.keys === 0) ? 0 : undefined,
    runId: runIdOf(master),
  }));
  return { label: null, shards };
}

/** The identity of a restore to the end of a span, which leaves out the writes that a failover has lost. */
export function identityOfSpan(
  { identity, ends }: Pick<Span, 'identity' | 'ends'>,
  histories: ReplicationHistoryTree,
): DatasetIdentity {
  const reached = ends.map((end) => histories.surviving(end));
  if (identity === undefined) {
    const slotsAt = (end: Position): SlotRanges => histories.basesOf(end).at(-1)?.ownedSlots ?? [];
    return {
      label: null,
      shards: reached.map((end) => ({ ...shardAt(end, histories), slots: slotsAt(end) })),
    };
  }
  const shards = identity.shards.map((shard) => {
    const { writesEnd } = shard;
    const own = reached.find(({ replid }) => replid === writesEnd?.replid);
    if (writesEnd === null || own === undefined) return shard;
    return { ...shard, writesEnd: { replid: own.replid, end: Math.min(writesEnd.end, own.offset + 1) } };
  });
  return { ...identity, shards };
}

/** A shard's position without slots, which a comparison ignores when they are unknown. */
function shardAt({ replid, offset }: Position, histories: ReplicationHistoryTree): ShardPosition {
  const present = { replid, end: offset + 1 };
  return { histories: [present, ...histories.ancestorsOf(replid)], writesEnd: present, slots: [] };
}
