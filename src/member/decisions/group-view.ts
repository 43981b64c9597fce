/** The group view: leader, term, voters and health, as a pure function of the members' latest reports. All other decisions read it. */
import { invariant } from '../../failover/durable/invariant.js';
import type { Contacts } from '../model/contact.js';
import { hostsOf, shardedLayoutOf, type Layout } from '../model/layout.js';
import {
  describeList,
  isSharded,
  majorityOf,
  type MemberList,
  type MemberName,
} from '../model/member-list.js';
import type { Group, Report } from '../model/report.js';
import { reportForShard } from '../model/server-reports.js';
import { announcementsIn, newestOf } from './announcement.js';
import { shardViewOf, type ShardView } from './leadership.js';
import { Links } from './links.js';

/** The master that a replica follows, or that a witness hears; undefined if there is none. */
export function masterReachedBy({ name, list, server, sentinel }: Report): MemberName | undefined {
  if (list.witnesses.includes(name)) return sentinel?.servers.find((each) => each === sentinel.master);
  return server?.counts === true ? (server.master ?? undefined) : undefined;
}

/** `healthy`: every shard is writable, and all listed members agree on the list and are ready. `unavailable`: a shard is not writable. */
export type Health = 'healthy' | 'degraded' | 'unavailable';

const NO_SHARD = shardViewOf([], [], null);

export class GroupView {
  /** The members of this group that answer and take part, without this one. They may be missing in this member's list. */
  readonly others: readonly Report[];
  readonly list: MemberList;
  /** Whether each listed member has been asked at least once. */
  readonly hasAskedAll: boolean;
  readonly all: readonly Report[];
  /** The master of the newest announcement to Sentinel clients. It has no meaning in a cluster. */
  readonly announcedMaster: MemberName;
  readonly shards: readonly ShardView[];
  /** The group, or this member's shard. It has no members for a cluster's spare, and for a whole member with `--shards` (server-views.ts). */
  readonly shard: ShardView;
  readonly health: Health;

  private readonly reports: ReadonlyMap<MemberName, Report>;

  /** @param sibling a view of the same reports, whose results are used again */
  constructor(
    readonly own: Report,
    readonly group: Group,
    readonly contacts: Contacts,
    sibling?: GroupView,
  ) {
    this.list = own.list;
    this.others = (sibling?.all ?? fellowsIn(contacts, group)).filter((report) => report !== own);
    this.hasAskedAll =
      sibling?.hasAskedAll ??
      own.list.names.every(
        (name) => name === own.name || (contacts.get(name)?.kind ?? 'untried') !== 'untried',
      );
    const all = (this.all = [own, ...this.others]);
    this.reports = sibling?.reports ?? new Map(all.map((report) => [report.name, report]));
    const announcement = own.sentinel ?? { master: group.founder, epoch: 0 };
    this.announcedMaster =
      sibling?.announcedMaster ?? newestOf(announcement, announcementsIn(this.others)).master;
    if (group.layout === null) {
      // While the list changes, the leader may be missing in it.
      this.shard = shardViewOf(this.list.names, all, this.announcedMaster);
      this.shards = [this.shard];
    } else {
      this.shards = sibling?.shards ?? this.shardsIn(group.layout);
      const shard = this.shards.find(({ members }) => members.includes(own.name));
      this.shard = shard === undefined || isSharded(this.list) ? NO_SHARD : shard;
    }
    this.health = sibling?.health ?? this.judgeHealth();
    if (sibling === undefined) checkInvariants(this);
  }

  /** The network within {@link shard}. */
  get links(): Links {
    return new Links(this.shard.members, (name) => this.reportOf(name));
  }

  reportOf(name: MemberName): Report | undefined {
    return this.reports.get(name);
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

  /** The reports of the members of a list without this one, if they all agree on it. */
  get successors(): Report[] | null {
    // One member's list of only itself may be a slip, which must not end a group that works without that member.
    const isConfirmable = ({ names }: MemberList): boolean => names.length > 1 || this.list.names.length <= 2;
    const lists = this.others
      .map(({ list }) => list)
      .filter((list) => !list.names.includes(this.own.name) && isConfirmable(list));
    return lists.map((list) => this.agreementOn(list)).find((reports) => reports !== null) ?? null;
  }

  get hasMajority(): boolean {
    const { names } = this.list;
    return names.filter((name) => this.reportOf(name) !== undefined).length >= majorityOf(names.length);
  }

  /** Whether all listed members have been asked, and no server counts. */
  get isLeaderless(): boolean {
    return this.hasAskedAll && this.all.every((report) => report.server?.counts !== true);
  }

  /** Whether this member has lost a master that another one reaches. The master's own report may be that of a dead member. */
  get isApartFromMaster(): boolean {
    const { server: own } = this.own;
    return (
      own?.lostMaster !== undefined && this.others.some((other) => masterReachedBy(other) === own.master)
    );
  }

  /** Whether another member writes as the only copy, so that this member's copy is stale. */
  get isLeftOut(): boolean {
    const { server } = this.own;
    return this.others.some(
      (other) =>
        other.typedNotes?.some(({ kind }) => kind === 'only-copy') === true &&
        (other.server?.term ?? 0) >= (server?.term ?? Infinity),
    );
  }

  /** Whether most of the other listed members belong to another group. */
  get isStranger(): boolean {
    const { names } = this.list;
    const count = names.filter((name) => this.contacts.get(name)?.kind === 'other-group').length;
    return count >= majorityOf(names.length);
  }

  private judgeHealth(): Health {
    if (!this.shards.every(({ isWritable }) => isWritable)) return 'unavailable';
    return this.agreementOn(this.list)?.every(({ isReady }) => isReady) === true ? 'healthy' : 'degraded';
  }

  private shardsIn(layout: Layout): ShardView[] {
    const named = isSharded(this.list) ? shardedLayoutOf(this.group)?.shards : undefined;
    return layout.shards.map((shard, index) => {
      const reports = hostsOf(shard).flatMap((name) => this.reportOf(name) ?? []);
      return shardViewOf(
        shard.members,
        named ? reports.map((report) => reportForShard(report, named[index])) : reports,
        null,
      );
    });
  }
}

function fellowsIn(contacts: Contacts, group: Group): Report[] {
  const reports: Report[] = [];
  for (const contact of contacts.values())
    if (
      contact.kind === 'answered' &&
      contact.report.group?.id === group.id &&
      contact.report.phase !== 'retired'
    )
      reports.push(contact.report);
  return reports;
}

/** These hold for any reports, so a peer cannot break them. */
function checkInvariants(view: GroupView): void {
  const { all, shards, group } = view;
  invariant(new Set(all.map(({ name }) => name)).size === all.length, 'a view has one report of a member');
  for (const [index, { leader, master, voters, isWritable }] of shards.entries()) {
    invariant(
      master !== null || (voters === null && !isWritable),
      'only a master has voters or takes writes',
    );
    if (master === null) continue;
    invariant(master.server?.isLeading === true, 'a master confirms its role');
    invariant(master.name === leader?.name && master.server.term === leader.term, 'the master is the leader');
    invariant(
      group.layout === null || hostsOf(group.layout.shards[index]).includes(master.name),
      'a master belongs to its shard',
    );
  }
  invariant(view.health !== 'healthy' || view.hasMajority, 'a healthy group has a majority');
}
