/**
 * Derives the roles in one shard from the reports; an unsharded group is one shard. A report can be older than an election, so no other
 * code trusts what a peer says about its own role. Only group-view.ts creates these views. Pure.
 */
import { compareHistories, type HistoryPosition } from '../../failover/durable/history-position.js';
import { NO_MEMBER, type MemberId } from '../../failover/durable/term.js';
import type { NamedShard } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import type { ServerReport, ServerView } from '../model/status-report.js';

export interface Leader {
  readonly name: MemberName;
  /** 0 without durable mode. */
  readonly term: number;
}

/** A server says that it leads, or that it is in sync with a leader. */
interface LeadershipClaim extends Leader {
  readonly source: ServerReport;
  readonly view: ServerView;
}

export class ShardView {
  /** The latest known leader. It may be known only from its replicas, because its member may hang or be unlisted. */
  readonly leader: Leader | null = null;
  /**
   * The leader's own report, if it confirms the role. Without durable mode there is no election, so the leader must also be the announced
   * master.
   */
  readonly master: ServerReport | null = null;
  /** The voters in the master's committed membership record; null if they are unknown. */
  readonly voters: readonly MemberName[] | null = null;
  /** The master has enough replicas to acknowledge writes. */
  readonly isWritable: boolean = false;

  /**
   * @param members the members that should vote, including a witness
   * @param servers the servers of the reachable members, and any server that is leaving the shard
   * @param announced the master of the newest announcement; null in a cluster, which has none
   * @param layoutEntry the shard in the layout of `--shards`
   */
  constructor(
    readonly members: readonly MemberName[],
    readonly servers: readonly ServerReport[],
    announced: MemberName | null = null,
    readonly layoutEntry?: NamedShard,
  ) {
    const claims = servers.flatMap((source) => claimOf(source, servers) ?? []);
    const best = claims.sort((a, b) => compareClaims(b, a, announced, layoutEntry?.leaving)).at(0);
    if (best === undefined) return;
    const { name, term, source, view } = best;
    this.leader = { name, term };
    if (!view.isLeading || (view.acknowledgements === 0 && name !== (announced ?? name))) return;
    this.master = source;
    this.voters = view.committed?.voters ?? null;
    this.isWritable = view.isInSync;
  }

  /** Whether no server is in sync, so that nothing indicates that the shard accepts writes. */
  get isDown(): boolean {
    return !this.servers.some(({ name }) => this.isInSync(name));
  }

  /** 0 without a master. */
  get slotCount(): number {
    return this.master?.view?.node?.slots ?? 0;
  }

  /** Undefined if the member is unreachable, or has not created its server yet. */
  serverOf(name: MemberName): ServerReport | undefined {
    return this.servers.find((server) => server.name === name);
  }

  viewOf(name: MemberName): ServerView | null {
    return this.serverOf(name)?.view ?? null;
  }

  /** Unreachable members are left out. */
  serversOf(names: readonly MemberName[]): ServerReport[] {
    return names.flatMap((name) => this.serverOf(name) ?? []);
  }

  isLeader(name: MemberName): boolean {
    return this.leader?.name === name && this.viewOf(name)?.isLeading === true;
  }

  /** Whether this is the leader with enough replicas, or a replica that is in sync in the leader's term. */
  isInSync(name: MemberName): boolean {
    const view = this.viewOf(name);
    if (view?.isInSync !== true) return false;
    return view.isLeading ? this.leader?.name === name : view.term >= (this.leader?.term ?? 0);
  }

  /** Null unless the server is an in-sync replica. */
  masterFollowedBy(name: MemberName): MemberName | null {
    return this.isInSync(name) ? (this.viewOf(name)?.master ?? null) : null;
  }

  /** Whether another server accepts writes in a later term. Without durable mode all terms are 0, and the announced master decides. */
  hasReplaced({ name, term }: Leader): boolean {
    const { leader } = this;
    return this.isWritable && leader !== null && leader.name !== name && (leader.term > term || term === 0);
  }

  /** Undefined while no master confirms a committed membership record. */
  hasVote(name: MemberName): boolean | undefined {
    return this.voters?.includes(name);
  }
}

function historyOf({ term, termOwner = NO_MEMBER, offset }: ServerView): HistoryPosition {
  return { term: { number: term, owner: termOwner as MemberId }, offset };
}

/**
 * The server with the longest history; null if none of these is running. A master wins over its replica, which can seem to be ahead because
 * their reports are from different times. In a tie a server with a new disk comes last, because it has only copied the others.
 */
export function mostCurrentServer(servers: readonly ServerReport[]): ServerReport | null {
  const mostCurrent = servers
    .flatMap((server) => (server.view === null ? [] : { server, history: historyOf(server.view) }))
    .sort(
      (a, b) =>
        compareHistories(b.history, a.history) ||
        Number(hasVote(b.server)) - Number(hasVote(a.server)) ||
        (a.server.name < b.server.name ? -1 : 1),
    )
    .at(0)?.server;
  if (mostCurrent === undefined) return null;
  const isItsMaster = ({ name, view }: ServerReport): boolean =>
    name === mostCurrent.view?.master && view?.isLeading === true && view.term === mostCurrent.view.term;
  return servers.find(isItsMaster) ?? mostCurrent;
}

function hasVote({ view }: ServerReport): boolean {
  return view?.isWholeVoter === true;
}

function claimOf(source: ServerReport, servers: readonly ServerReport[]): LeadershipClaim | null {
  const { view } = source;
  if (view === null) return null;
  const { master, term } = view;
  if (view.isLeading) return { name: source.name, term, source, view };
  // A cluster node knows its master by an address, which need not be a member's name.
  if (master === null || view.node !== null || !view.isInSync || term === 0) return null;
  const isRedundant = servers.some((other) => other.name === master && other.view?.isLeading === true);
  return isRedundant ? null : { name: master, term, source, view };
}

/**
 * Ranks two claims to leadership. The term decides, because a former leader may not know of its successor yet. Before that, nodes without
 * slots lose, because their terms are not comparable: such a node has terms of its own, and a shard without slots restarts at term 1 when
 * it moves off its master's machine.
 */
function compareClaims(
  a: LeadershipClaim,
  b: LeadershipClaim,
  announced: MemberName | null,
  leaving?: MemberName,
): number {
  const ownsSlots = ({ view }: LeadershipClaim): boolean => (view.node?.slots ?? 0) > 0;
  const by = (rank: (claim: LeadershipClaim) => boolean | number): number =>
    Number(rank(a)) - Number(rank(b));
  return (
    by(ownsSlots) ||
    by((claim) => ownsSlots(claim) || claim.name !== leaving) ||
    by(({ term }) => term) ||
    by(({ view }) => view.isLeading) ||
    by(({ view }) => view.acknowledgements > 0) ||
    by(({ view }) => view.isInSync) ||
    by(({ name }) => name === announced) ||
    compareHistories(historyOf(a.view), historyOf(b.view)) ||
    (a.name < b.name ? 1 : -1)
  );
}
