/**
 * Decides when a member with corrupt files may resynchronize from the others, and which replica succeeds a master with a failing disk.
 * Pure.
 */
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { MemberName } from '../model/member-list.js';
import type { ServerReport } from '../model/status-report.js';
import type { GroupView } from './group-view.js';
import type { ShardView } from './shard-view.js';

export interface CorruptionFacts {
  /** The last term that this member's server has promised; null if that is lost too. */
  readonly promisedTerm: number | null;
  /** Whether the file with the server's vote is intact, and is kept. */
  readonly keepsVote: boolean;
  /** Several reads have failed, over some seconds. */
  readonly isPersistent: boolean;
}

/** Whether other members have every write that the corrupt files may contain. */
export function mayDiscardCorruptFiles(
  groupView: GroupView,
  shard: ShardView,
  { promisedTerm, keepsVote, isPersistent }: CorruptionFacts,
): boolean {
  const { list, group } = groupView;
  const names = otherDataMembers(groupView, shard);
  const serversWithData = shard.serversOf(names).filter(({ hasData, view }) => hasData && view !== null);
  const { master } = shard;
  if (master?.hasData === true && master.view !== null) {
    // A master that is cut off may have a successor, whose writes only this member has.
    const { term, acknowledgements } = master.view;
    const isLatest = shard.isWritable || (promisedTerm !== null && term >= promisedTerm);
    // The master may not have noticed yet that this member's server has exited, and may still need its vote.
    const voters =
      serversWithData.length + list.witnesses.filter((name) => groupView.reportOf(name) !== undefined).length;
    const isVoteRedundant = voters > acknowledgements || (promisedTerm !== null && term > promisedTerm);
    if (isLatest && (keepsVote || isVoteRedundant)) return true;
  }
  const isDurable = group.size.acknowledgements > 0 && list.witnesses.length === 0;
  if (!isDurable || names.length === 0 || serversWithData.length < names.length) return false;
  // Each acknowledged write is on two servers, so the other servers together have all of them.
  if (serversWithData.every(({ view }) => view?.isRecovering !== true)) return true;
  // After a power failure the other servers may lack the last writes. A single one of them is then never elected without this member's
  // vote.
  return isPersistent && (keepsVote || names.length > 1);
}

/** Null if the master's disk works, or if no replica's does. */
export function successorOfFailingMaster(groupView: GroupView, shard: ShardView): ServerReport | null {
  if (shard.master?.hasFailingDisk !== true) return null;
  const fit = shard
    .serversOf(shard.members)
    .filter(
      ({ name, hasFailingDisk }) =>
        hasFailingDisk !== true &&
        groupView.reportOf(name)?.phase === 'running' &&
        shard.isInSync(name) &&
        !shard.isLeader(name),
    );
  // Chooses by name, so that all members choose the same replica. Offsets do not matter, because the switchover waits for the last writes.
  return fit.toSorted((a, b) => (a.name < b.name ? -1 : 1)).at(0) ?? null;
}

export function otherDataMembers({ localMember, list }: GroupView, { members }: ShardView): MemberName[] {
  return members.filter((name) => name !== localMember.name && !list.witnesses.includes(name));
}

/** Why the group can have no working master until a disk is repaired; null if a majority has, or may have, working disks. */
export function diskOutageOf(groupView: GroupView): string | null {
  const { names } = groupView.list;
  const failing = names.filter((name) => groupView.reportOf(name)?.hasFailingDisk === true);
  return names.length - failing.length < majorityOf(names.length)
    ? `The disk is full or failing at ${failing.join(', ')}.`
    : null;
}
