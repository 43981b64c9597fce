/**
 * Decides which master a member announces to its proxy and to Sentinel clients, and with which epoch. Pure.
 *
 * The epoch is the leader's term plus a base. Terms can restart, as after `accept-loss` at an empty member or in a group of one, and epochs
 * chosen by sentinels are unrelated to terms. In these cases a new base is chosen, above all known epochs.
 */
import { maxOf } from '../../base/platform/arrays.js';
import type { Announcement, Report } from '../model/status-report.js';
import type { Leader } from './shard-view.js';

/** The first announcement wins a tie of epochs. */
export function newestOf(first: Announcement, others: readonly Announcement[]): Announcement {
  return others.reduce((a, b) => (b.epoch > a.epoch ? b : a), first);
}

export function announcementsIn(reports: readonly Report[]): Announcement[] {
  return reports.flatMap(({ sentinel }) => sentinel ?? []);
}

/**
 * Adopts newer announcements of other members, and later terms of the leader. An announcement that a sentinel chose has no term, and never
 * changes the master.
 */
export function nextAnnouncement(
  current: Announcement,
  others: readonly Announcement[],
  leader: Leader | null,
): Announcement {
  const { master, epoch, term } = newestOf(
    current,
    others.filter((each) => each.term !== undefined),
  );
  if (leader === null || term === undefined || leader.term <= term) return { master, epoch, term };
  return { master: leader.name, epoch: epoch + leader.term - term, term: leader.term };
}

/**
 * The announcement of this leader with the lowest epoch that supersedes all known ones. It may be used only if the leader has just passed a
 * leadership check.
 */
export function announcementAbove(known: readonly Announcement[], leader: Leader): Announcement {
  const epochAfter = ({ master, epoch, term = leader.term }: Announcement): number =>
    epoch + Math.max(leader.term - term, master === leader.name && term === leader.term ? 0 : 1);
  return { master: leader.name, epoch: maxOf(known.map(epochAfter)), term: leader.term };
}

export function isSameAnnouncement(a: Announcement, b: Announcement): boolean {
  return a.master === b.master && a.epoch === b.epoch && a.term === b.term;
}
