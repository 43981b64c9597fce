/** Decides what becomes of the files of a server that the layout no longer has. They are deleted only on evidence. Pure. */
import { isSameShard } from '../model/layout.js';
import type { ServerReport } from '../model/report.js';
import { SET_ASIDE_RETENTION_MS } from '../times.js';
import type { GroupView } from './group-view.js';

/** @param keyCount that of the running server; undefined if it does not run, or has not said so */
export function mayDeleteFiles(
  groupView: GroupView,
  own: ServerReport,
  keyCount: number | undefined,
): boolean {
  const { view } = own;
  if (view === null) return false;
  if (keyCount === 0) return true;
  const shard = groupView.shards.find(({ named }) => isSameShard(named, own.shard));
  const master = shard?.master?.view;
  if (shard === undefined || !master || !shard.isWritable) return false;
  // All writes of one term come from its leader, so this server's history is a prefix of the master's.
  const isPrefix = view.master !== null && view.term === master.term && view.termOwner === master.termOwner;
  return (
    isPrefix &&
    shard.hasVote(own.name) === false &&
    shard.members.every((name) => shard.hasVote(name) === true && shard.isInSync(name))
  );
}

/**
 * Whether a directory that was set aside has been kept long enough.
 * @param isGroupSettled the group has been healthy for so long that neither an incident nor a step of the clock causes the deletion
 */
export function hasExpired(setAsideAtMs: number, nowMs: number, isGroupSettled: boolean): boolean {
  return isGroupSettled && nowMs - setAsideAtMs >= SET_ASIDE_RETENTION_MS;
}
