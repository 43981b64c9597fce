/** The one rule by which a member derives the leader of a group or shard from reports. Only group-view.ts applies it. Pure. */
import { compareHistories, type HistoryPosition } from '../../failover/durable/history.js';
import { NO_MEMBER, type MemberId } from '../../failover/durable/term.js';
import type { MemberName } from '../model/member-list.js';
import type { Report, ServerView } from '../model/report.js';

export interface Leader {
  readonly name: MemberName;
  /** 0 without durable mode. */
  readonly term: number;
}

/** A group is one shard. */
export interface ShardView {
  readonly members: readonly MemberName[];
  /** The latest known leader. It may be known only from its replicas, because its member may hang or be unlisted. */
  readonly leader: Leader | null;
  /** The leader's report, if that confirms the role. Without durable mode there is no election, so it must also be the announced one. */
  readonly master: Report | null;
  /** The voters of the master's committed record; null if they are unknown. */
  readonly voters: readonly MemberName[] | null;
  /** The master has enough replicas to acknowledge writes. */
  readonly isWritable: boolean;
}

/** A server says that it leads, or that it is in sync with a leader. */
interface Claim extends Leader {
  readonly source: Report;
  readonly server: ServerView;
}

/** @param announced the master of the newest announcement; null in a cluster, which has none */
export function shardViewOf(
  members: readonly MemberName[],
  reports: readonly Report[],
  announced: MemberName | null,
): ShardView {
  const claims = reports.flatMap((source) => claimOf(source, reports) ?? []);
  const best = claims.sort((a, b) => compareClaims(b, a, announced)).at(0);
  if (best === undefined) return { members, leader: null, master: null, voters: null, isWritable: false };
  const { name, term, source, server } = best;
  const isConfirmed = server.isLeading && (server.acknowledgements > 0 || name === (announced ?? name));
  return {
    members,
    leader: { name, term },
    master: isConfirmed ? source : null,
    voters: isConfirmed ? (server.committed?.voters ?? null) : null,
    isWritable: isConfirmed && server.counts,
  };
}

function claimOf(source: Report, reports: readonly Report[]): Claim | null {
  const { server } = source;
  if (server === null) return null;
  const { master, term } = server;
  if (server.isLeading) return { name: source.name, term, source, server };
  // A cluster node knows its master by an address, which need not be a member's name.
  if (master === null || server.node !== null || !server.counts || term === 0) return null;
  const isRedundant = reports.some((other) => other.name === master && other.server?.isLeading === true);
  return isRedundant ? null : { name: master, term, source, server };
}

/** The term decides, because a former leader may not know of its successor yet. Only a node without slots has terms of its own. */
function compareClaims(a: Claim, b: Claim, announced: MemberName | null): number {
  const by = (rank: (claim: Claim) => boolean | number): number => Number(rank(a)) - Number(rank(b));
  return (
    by(({ server }) => (server.node?.slots ?? 0) > 0) ||
    by(({ term }) => term) ||
    by(({ server }) => server.isLeading) ||
    by(({ server }) => server.acknowledgements > 0) ||
    by(({ server }) => server.counts) ||
    by(({ name }) => name === announced) ||
    compareHistories(historyOf(a.server), historyOf(b.server)) ||
    (a.name < b.name ? 1 : -1)
  );
}

export function historyOf({ term, termOwner = NO_MEMBER, offset }: ServerView): HistoryPosition {
  return { term: { number: term, owner: termOwner as MemberId }, offset };
}
