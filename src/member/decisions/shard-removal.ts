/**
 * Decides what happens to the files of a server that the layout no longer has. They are deleted only if it is proven that no write is lost.
 * Pure.
 */
import { compareDatasets } from '../../replication/dataset/dataset-comparison.js';
import type { DatasetIdentity } from '../../replication/dataset/identity.js';
import { isSameShard } from '../model/shard-layout.js';
import type { ServerReport, ServerView } from '../model/status-report.js';
import { SET_ASIDE_RETENTION_MS } from '../timeouts.js';
import type { GroupView } from './group-view.js';

/** @param keyCount the number of keys in the running server; undefined if it is not running, or has not reported it */
export function mayDeleteFiles(
  groupView: GroupView,
  localServer: ServerReport,
  keyCount: number | undefined,
): boolean {
  const { view } = localServer;
  if (view === null) return false;
  if (keyCount === 0) return true;
  const shard = groupView.shards.find(({ layoutEntry }) => isSameShard(layoutEntry, localServer.shard));
  const master = shard?.master?.view;
  if (shard === undefined || !master || !shard.isWritable) return false;
  // The master's offset is ignored, because its report may be older than the local one, and it has written all of its current replication
  // history itself.
  const { relation } = compareDatasets(
    identityOf(master, Number.MAX_SAFE_INTEGER),
    identityOf(view, view.offset + 1),
  );
  return (
    relation === 'contains' &&
    view.master !== null &&
    shard.hasVote(localServer.name) === false &&
    shard.members.every((name) => shard.hasVote(name) === true && shard.isInSync(name))
  );
}

function identityOf({ replid }: ServerView, end: number): DatasetIdentity {
  const histories = replid === undefined ? [] : [{ replid, end }];
  return { label: null, shards: [{ histories, writesEnd: histories.at(0) ?? null, slots: null }] };
}

/** @param isGroupSettled the group has been healthy for so long that neither an incident nor a clock step causes the deletion */
export function hasExpired(setAsideAtMs: number, nowMs: number, isGroupSettled: boolean): boolean {
  return isGroupSettled && nowMs - setAsideAtMs >= SET_ASIDE_RETENTION_MS;
}
