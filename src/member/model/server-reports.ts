/**
 * Presents a group with `--shards` as a cluster whose members run one server each, so that one set of decisions serves both.
 * Such a member has the name of its server (`serverName`). Pure.
 */
import { hostsOf, isSameShard, shardedLayoutOf, type ShardedLayout, type ShardId } from './layout.js';
import { addressOf, serverName, type MemberList, type MemberName } from './member-list.js';
import { wordsOf } from './note-kinds.js';
import type { Group, Report, ShardServerReport } from './report.js';

/** Each reconciliation needs these again for the reports that have not changed. */
const shardReports = new WeakMap<ShardServerReport, { readonly source: Report; readonly result: Report }>();

/** The report of a member as if it ran only the server of this shard. It keeps the member's name. */
export function reportForShard(report: Report, shard: ShardId): Report {
  const part = report.servers?.find((each) => isSameShard(each.shard, shard));
  if (part === undefined) return withServer(report, part);
  const known = shardReports.get(part);
  if (known?.source === report) return known.result;
  const result = withServer(report, part);
  shardReports.set(part, { source: report, result });
  return result;
}

function withServer(report: Report, part: ShardServerReport | undefined): Report {
  const { access } = report;
  // An object that begins with a spread would get a new hidden class for each added field.
  return Object.assign({}, report, {
    servers: undefined,
    server: part?.server ?? null,
    hasData: part?.hasData ?? false,
    isReady: part?.isReady ?? false,
    trouble: part?.trouble ?? report.trouble,
    hasFailingDisk: part?.hasFailingDisk,
    isFsyncOverdue: part?.isFsyncOverdue,
    hasDamagedFiles: part?.hasDamagedFiles,
    notes: part?.typedNotes?.map(wordsOf) ?? [],
    typedNotes: part?.typedNotes ?? [],
    silenceLimitMs: part?.silenceLimitMs,
    stall: part?.stall,
    overload: part?.overload,
    busyHeartbeat: part?.busyHeartbeat,
    quarantine: part?.quarantine,
    fitness: part?.fitness,
    access:
      access && part ? { ...access, appliedLedger: part.appliedLedger, isInDoubt: part.isInDoubt } : access,
  });
}

export function serverId(memberId: string, { number, since }: ShardId): string {
  return memberId + [number, since].map((part) => part.toString(16).padStart(6, '0')).join('');
}

/** The servers of one version of the layout. */
export class ServerProjection {
  /** Without the servers that are leaving. */
  readonly list: MemberList;
  readonly group: Group;
  /** By the name of the server. */
  readonly servers = new Map<MemberName, { readonly member: MemberName; readonly shard: ShardId }>();
  private readonly reports = new WeakMap<Report, Report[]>();

  constructor(
    group: Group,
    readonly layout: ShardedLayout,
  ) {
    const shards = layout.shards.map((shard) => {
      const rename = (member: MemberName): MemberName => serverName(member, shard.number);
      const { members, target, leaving } = shard;
      for (const member of hostsOf(shard)) this.servers.set(rename(member), { member, shard });
      return {
        ...shard,
        members: members.map(rename),
        target: target.map(rename),
        leaving: leaving && rename(leaving),
      };
    });
    this.list = { names: shards.flatMap(({ members }) => members), witnesses: [], isCluster: true };
    this.group = { ...group, layout: { ...layout, shards } };
  }

  /** Operators know the names of members, and not those of servers. */
  withMemberNames(text: string): string {
    return text.replaceAll(
      /[\w.:%[\]-]+:\d+/g,
      (word) => this.servers.get(word as MemberName)?.member ?? word,
    );
  }

  /** One for each server that the layout gives this member, also if that has not started. */
  reportsOf(report: Report): readonly Report[] {
    const reports =
      this.reports.get(report) ??
      [...this.servers]
        .filter(([, { member }]) => member === report.name)
        .map(([name, { shard }]) =>
          Object.assign({}, reportForShard(report, shard), {
            name,
            id: serverId(report.id, shard),
            list: this.list,
            group: report.group?.id === this.group.id ? this.group : report.group,
            zone: report.zone || addressOf(report.name, 'clients').host,
          }),
        );
    this.reports.set(report, reports);
    return reports;
  }
}

const projections = new WeakMap<Group, ServerProjection>();

/** Null without `--shards`, and before the formation. */
export function projectionIn(group: Group | null): ServerProjection | null {
  const layout = shardedLayoutOf(group);
  if (group === null || layout === null) return null;
  const projection = projections.get(group) ?? new ServerProjection(group, layout);
  projections.set(group, projection);
  return projection;
}

/** Without `--shards` a server has the name of its member. */
export function memberOfServer(group: Group | null, server: MemberName): MemberName {
  return projectionIn(group)?.servers.get(server)?.member ?? server;
}

/** That of the newest layout in these reports. */
export function projectionOf(reports: readonly Report[]): ServerProjection | null {
  const [group = null] = reports
    .flatMap((report) => report.group ?? [])
    .sort((a, b) => (b.layout?.version ?? 0) - (a.layout?.version ?? 0));
  return projectionIn(group);
}

/** One report for each server. Those of other groups and clusters stay as they are. */
export function serverReportsOf(reports: readonly Report[]): readonly Report[] {
  const projection = projectionOf(reports);
  return projection === null ? reports : reports.flatMap((report) => projection.reportsOf(report));
}
