/**
 * Decides which master a member names to its proxy and to Sentinel clients, and with which epoch. Pure.
 *
 * The epoch is the leader's term plus a base. Terms can begin again, as after `accept-loss` at an empty member or in a group of one,
 * and the epochs of sentinels had nothing to do with terms. Then the base is fixed anew, above all known epochs.
 */
import { maxOf } from '../../base/platform/arrays.js';
import type { MemberName } from '../model/member-list.js';
import type { Announcement } from '../model/report.js';
import type { GroupView } from './group-view.js';

/** A server says that it leads, or its replica says so. That may be outdated. Without durable mode the term is 0. */
export interface Leader {
  readonly master: MemberName;
  readonly term: number;
}

/** The first one among equals. */
export function newestOf(first: Announcement, others: readonly Announcement[]): Announcement {
  return others.reduce((a, b) => (b.epoch > a.epoch ? b : a), first);
}

export function announcementsOfOthers({ others }: GroupView): Announcement[] {
  return others.flatMap(({ sentinel }) => sentinel ?? []);
}

/** The leader with the greatest term. A replica's word counts, because the leader's member may hang or be unlisted. */
export function latestLeader(groupView: GroupView, own: Announcement): Leader | null {
  const named = newestOf(own, announcementsOfOthers(groupView)).master;
  const leaders = groupView.all.flatMap(({ name, server }) => {
    if (server === null) return [];
    const { isLeading, counts, master, term } = server;
    if (isLeading) return [{ master: name, term, rank: name === named ? 2 : 1 }];
    const isOnlySign = master !== null && groupView.reportOf(master)?.server?.isLeading !== true;
    return isOnlySign && counts && term > 0 ? [{ master, term, rank: 0 }] : [];
  });
  return leaders.sort((a, b) => b.term - a.term || b.rank - a.rank).at(0) ?? null;
}

/** Follows other members and later terms. A sentinel's announcement has no term, and never changes the master. */
export function nextAnnouncement(
  own: Announcement,
  others: readonly Announcement[],
  leader: Leader | null,
): Announcement {
  const { master, epoch, term } = newestOf(
    own,
    others.filter((each) => each.term !== undefined),
  );
  if (leader === null || term === undefined || leader.term <= term) return { master, epoch, term };
  return { master: leader.master, epoch: epoch + leader.term - term, term: leader.term };
}

/** The least announcement of this leader that replaces all known ones. Only a leader that has just proven itself may get it. */
export function announcementAbove(known: readonly Announcement[], leader: Leader): Announcement {
  const epochAfter = ({ master, epoch, term = leader.term }: Announcement): number =>
    epoch + Math.max(leader.term - term, master === leader.master && term === leader.term ? 0 : 1);
  return { master: leader.master, epoch: maxOf(known.map(epochAfter)), term: leader.term };
}

export function isSameAnnouncement(a: Announcement, b: Announcement): boolean {
  return a.master === b.master && a.epoch === b.epoch && a.term === b.term;
}
