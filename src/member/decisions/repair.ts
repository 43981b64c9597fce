/** Decides when a member with damaged files may copy the data again, and who takes over from a master with a failing disk. Pure. */
import { dataMembers, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';
import { shardOf } from './layout.js';
import type { GroupView } from './group-view.js';

export interface DamagedCopy {
  /** The last term that this member's server has promised; null if that is lost too. */
  readonly promisedTerm: number | null;
  /** The file with the server's vote stays. */
  readonly keepsVote: boolean;
  /** Several reads have failed, over some seconds. */
  readonly isLasting: boolean;
}

/** Whether other members have all that the damaged files may have. */
export function isCopySpare(
  groupView: GroupView,
  { promisedTerm, keepsVote, isLasting }: DamagedCopy,
): boolean {
  const { list, group } = groupView;
  const names = otherCopies(groupView);
  const holders = names
    .flatMap((name) => groupView.reportOf(name) ?? [])
    .filter(({ hasData, server }) => hasData && server !== null);
  const { master } = groupView.shard;
  if (master?.hasData === true && master.server !== null) {
    // A master that is cut off may have a successor, whose writes only this member has.
    const { term, counts, acknowledgements } = master.server;
    const isLatest = counts || (promisedTerm !== null && term >= promisedTerm);
    // The master may not have noticed yet that this member's server has ended, and may still need its vote.
    const voters =
      holders.length + list.witnesses.filter((name) => groupView.reportOf(name) !== undefined).length;
    const isVoteSpare = voters > acknowledgements || (promisedTerm !== null && term > promisedTerm);
    if (isLatest && (keepsVote || isVoteSpare)) return true;
  }
  const isDurable = group.size.acknowledgements > 0 && list.witnesses.length === 0;
  if (!isDurable || names.length === 0 || holders.length < names.length) return false;
  // Each acknowledged write has two copies, so the others together have it.
  if (holders.every(({ server }) => server?.isRecovering !== true)) return true;
  // After a power failure they may lack the last writes. One copy alone is never elected then without this member's vote.
  return isLasting && (keepsVote || names.length > 1);
}

/** The replica that is to take over from this master; null if its disk works, or no other one does. */
export function successorOf(groupView: GroupView, master: Report): Report | null {
  if (master.hasFailingDisk !== true || master.server?.isLeading !== true) return null;
  const names = copiesWith(groupView, master.name);
  const fit = groupView.all.filter(
    ({ name, server, hasFailingDisk, phase }) =>
      names.includes(name) &&
      hasFailingDisk !== true &&
      phase === 'running' &&
      server?.counts === true &&
      !server.isLeading,
  );
  // The hand-over waits for the last writes, so all members can choose alike without the offsets.
  return fit.toSorted((a, b) => (a.name < b.name ? -1 : 1)).at(0) ?? null;
}

export function otherCopies(groupView: GroupView): MemberName[] {
  return copiesWith(groupView, groupView.own.name).filter((name) => name !== groupView.own.name);
}

function copiesWith({ list, group }: GroupView, name: MemberName): readonly MemberName[] {
  return list.isCluster ? (shardOf(group.layout, name)?.members ?? []) : dataMembers(list);
}
