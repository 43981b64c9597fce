/** The group view: the members, the shards and their health, as a pure function of the members' latest reports. All other decisions read it. */
import { invariant } from '../../failover/durable/invariant.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { Contact, Contacts } from '../model/peer-contact.js';
import { hostsOf, isSameShard, shardedLayoutOf, type NamedShard, type Shard } from '../model/shard-layout.js';
import { describeList, type MemberList, type MemberName } from '../model/member-list.js';
import { serverIn, type Group, type Report, type ServerReport } from '../model/status-report.js';
import { announcementsIn, newestOf } from './master-announcement.js';
import { ShardView } from './shard-view.js';

/** `healthy`: every shard is writable, and all listed members agree on the list and are ready. `unavailable`: a shard is not writable. */
export type Health = 'healthy' | 'degraded' | 'unavailable';

export class GroupView {
  /** The reports of the other members that are reachable and participate in this group. They need not be in this member's list. */
  readonly others: readonly Report[];
  readonly all: readonly Report[];
  readonly list: MemberList;
  /** Whether each listed member has been contacted at least once, successfully or not. */
  readonly hasProbedAll: boolean;
  /** The master of the newest announcement to Sentinel clients. It has no meaning in a cluster. */
  readonly announcedMaster: MemberName;
  /** The shards, in the order of the layout. An unsharded group has one. */
  readonly shards: readonly ShardView[];
  /** The servers of all shards, and the spares of a `--cluster`. */
  readonly servers: readonly ServerReport[];
  readonly health: Health;

  private readonly reports: ReadonlyMap<MemberName, Report>;

  constructor(
    readonly localMember: Report,
    readonly group: Group,
    readonly contacts: Contacts,
  ) {
    this.list = localMember.list;
    this.others = participantsIn(contacts, group).filter(({ name }) => name !== localMember.name);
    this.hasProbedAll = localMember.list.names.every(
      (name) => name === localMember.name || (contacts.get(name)?.kind ?? 'untried') !== 'untried',
    );
    const all = (this.all = [localMember, ...this.others]);
    this.reports = new Map(all.map((report) => [report.name, report]));
    const announcement = localMember.sentinel ?? { master: group.founder, epoch: 0 };
    this.announcedMaster = newestOf(announcement, announcementsIn(this.others)).master;
    const named = shardedLayoutOf(group)?.shards;
    if (named === undefined) {
      this.servers = all.flatMap(({ servers }) => servers);
      // All servers are considered, because the leader may be missing from the member list while that list changes.
      this.shards = group.layout?.shards.map((shard) => this.viewOf(shard)) ?? [
        new ShardView(this.list.names, this.servers, this.announcedMaster),
      ];
    } else {
      this.shards = named.map((shard) => this.viewOf(shard, shard));
      this.servers = this.shards.flatMap(({ servers }) => servers);
    }
    this.health = this.computeHealth();
    checkInvariants(this);
  }

  /** For tools that have queried the members. Uses the first report's member list and the newest layout. Null before the formation. */
  static of(reports: readonly Report[]): GroupView | null {
    const localMember = reports.find(({ group }) => group !== null);
    const [group] = reports
      .flatMap((report) => report.group ?? [])
      .filter(({ id }) => id === localMember?.group?.id)
      .sort((a, b) => (b.layout?.version ?? 0) - (a.layout?.version ?? 0));
    if (localMember === undefined) return null;
    const contacts = new Map<MemberName, Contact>(
      localMember.list.names.map((name) => [
        name,
        { kind: 'absent', reason: 'it does not answer', round: 0 },
      ]),
    );
    for (const report of reports)
      contacts.set(report.name, { kind: 'answered', report, secret: null, round: 0 });
    return new GroupView(localMember, group, contacts);
  }

  reportOf(name: MemberName): Report | undefined {
    return this.reports.get(name);
  }

  /** Undefined for a spare, and for a server that the layout no longer has. */
  shardOf({ name, shard: id }: Pick<ServerReport, 'name' | 'shard'>): ShardView | undefined {
    if (this.group.layout === null) return this.shards[0];
    return this.shards.find(
      ({ members, layoutEntry }) =>
        isSameShard(layoutEntry, id) && (layoutEntry ? hostsOf(layoutEntry) : members).includes(name),
    );
  }

  /**
   * Whether a server leads its shard. A `--cluster` node that the layout no longer has may still lead, and its own claim is then trusted,
   * because no shard has a later one.
   */
  isLeader(server: ServerReport): boolean {
    return this.shardOf(server)?.isLeader(server.name) ?? server.view?.isLeading === true;
  }

  /** The reports of a list's members, if they all run with that list; null otherwise. */
  agreementOn(list: MemberList): Report[] | null {
    let text: string | undefined;
    const reports = list.names.flatMap((name) => this.reportOf(name) ?? []);
    const isAgreed = reports.every(
      (report) =>
        report.phase === 'running' &&
        (report.list === list || describeList(report.list) === (text ??= describeList(list))),
    );
    return isAgreed && reports.length === list.names.length ? reports : null;
  }

  /** The servers that should run; null unless all their members do. With `--shards` the layout names them, and otherwise an agreed list. */
  get expectedServers(): ServerReport[] | null {
    if (shardedLayoutOf(this.group) === null)
      return this.agreementOn(this.list)?.flatMap(({ servers }) => servers) ?? null;
    const servers = this.shards.flatMap((shard) => shard.members.map((name) => shard.serverOf(name)));
    const runs = (server: ServerReport | undefined): server is ServerReport =>
      server !== undefined && this.reportOf(server.name)?.phase === 'running';
    return servers.every(runs) ? servers : null;
  }

  /** Whether all servers are ready and none is about to stop, so that a switchover would disturb no other procedure. */
  get isSteady(): boolean {
    const stays = ({ name, isReady }: ServerReport): boolean =>
      isReady && this.reportOf(name)?.isLeaving !== true;
    return this.expectedServers?.every(stays) === true;
  }

  /** The reports of the members of a new list that excludes this member, if they all agree on that list; null otherwise. */
  get successors(): Report[] | null {
    // A member that lists only itself may be misconfigured, and must not dissolve a group that works without it.
    const isConfirmable = ({ names }: MemberList): boolean => names.length > 1 || this.list.names.length <= 2;
    const lists = this.others
      .map(({ list }) => list)
      .filter((list) => !list.names.includes(this.localMember.name) && isConfirmable(list));
    return lists.map((list) => this.agreementOn(list)).find((reports) => reports !== null) ?? null;
  }

  get hasMajority(): boolean {
    const { names } = this.list;
    return names.filter((name) => this.reportOf(name) !== undefined).length >= majorityOf(names.length);
  }

  /** The master with which a replica is in sync, or that a witness hears. */
  masterReachedBy(server: ServerReport): MemberName | null {
    const { list, sentinel } = this.reportOf(server.name) ?? {};
    if (list?.witnesses.includes(server.name) === true)
      return sentinel?.servers.find((each) => each === sentinel.master) ?? null;
    return this.shardOf(server)?.masterFollowedBy(server.name) ?? null;
  }

  /**
   * Whether a local server has lost a master that another server still reaches. The master's own report is no evidence, because its member
   * may be dead.
   */
  isCutOffFromMaster(localMember: ServerReport): boolean {
    const { lostMaster, master = null } = localMember.view ?? {};
    if (lostMaster === undefined || master === null) return false;
    return (
      this.shardOf(localMember)?.servers.some((other) => this.masterReachedBy(other) === master) === true
    );
  }

  /** Whether a majority of the listed members belongs to another group. */
  get isInWrongGroup(): boolean {
    const { names } = this.list;
    const count = names.filter((name) => this.contacts.get(name)?.kind === 'other-group').length;
    return count >= majorityOf(names.length);
  }

  private computeHealth(): Health {
    if (!this.shards.every(({ isWritable }) => isWritable)) return 'unavailable';
    return this.agreementOn(this.list)?.every(({ isReady }) => isReady) === true ? 'healthy' : 'degraded';
  }

  private viewOf(shard: Shard, named?: NamedShard): ShardView {
    const servers = hostsOf(shard).flatMap((name) => serverIn(this.reportOf(name), named) ?? []);
    return new ShardView(shard.members, servers, null, named);
  }
}

function participantsIn(contacts: Contacts, group: Group): Report[] {
  return [...contacts.values()]
    .flatMap((contact) => (contact.kind === 'answered' ? [contact.report] : []))
    .filter((report) => report.group?.id === group.id && report.phase !== 'retired');
}

/** These invariants hold for any input reports, so a peer cannot trigger an assertion. */
function checkInvariants(view: GroupView): void {
  const { all, shards } = view;
  invariant(new Set(all.map(({ name }) => name)).size === all.length, 'a view has one report of a member');
  for (const { leader, master, voters, isWritable } of shards) {
    invariant(
      master !== null || (voters === null && !isWritable),
      'only a master has voters or takes writes',
    );
    if (master === null) continue;
    invariant(master.view?.isLeading === true, 'a master confirms its role');
    invariant(master.name === leader?.name && master.view.term === leader.term, 'the master is the leader');
  }
  invariant(view.health !== 'healthy' || view.hasMajority, 'a healthy group has a majority');
}
