/** A group of `vedette serve` as its members report it, with the one name under which each member and server is shown. Pure. */
import { formatAddress, type HostAndPort } from '../../../../client/address.js';
import { GroupView } from '../../../../member/decisions/group-view.js';
import { isActive, prevailingList } from '../../../../member/model/known-members.js';
import {
  addressOf,
  CLIENT_PORT,
  describeList,
  isMemberName,
  isSharded,
  memberAt,
  nameAt,
  serverAddress,
  shardNumberAt,
  shortName,
  type MemberList,
  type MemberName,
} from '../../../../member/model/member-list.js';
import {
  hostsIn,
  hostsOf,
  shardName,
  type NamedShard,
  type ShardedLayout,
} from '../../../../member/model/shard-layout.js';
import type { MemberCondition } from '../../../../member/model/status-conditions.js';
import {
  newestLayoutIn,
  serverIn,
  type Report,
  type ServerReport,
} from '../../../../member/model/status-report.js';
import type { InstanceKind } from '../../reading/probe-options.js';
import { command, type CommandStep } from '../advice/step.js';
import { adminCommandStep, sanitized, type AdminCommandArgs } from './admin-command-advice.js';

/** A member, or with `--shards` one of its servers. */
export interface GroupServer {
  readonly name: string;
  readonly member: MemberName;
  /** The server's shard; absent without `--shards`, and for a spare. */
  readonly shard?: NamedShard;
  /** Absent if the member does not respond. */
  readonly report?: Report;
  readonly server?: ServerReport;
  readonly conditions: readonly MemberCondition[];
  readonly isWitness: boolean;
}

export class ReportedGroup {
  /** The member list that most members have. */
  readonly list: MemberList;
  /** The members that run with a different member list. */
  readonly outliers: readonly Report[];
  readonly names: readonly MemberName[];
  /** Null before the group has formed, and if no member responds. */
  readonly view: GroupView | null;
  readonly layout: ShardedLayout | null;
  readonly servers: readonly GroupServer[];
  private readonly hasDefaultPorts: boolean;

  /** @param givenList the member list of the first report, or the operator's */
  constructor(
    givenList: MemberList,
    readonly reports: readonly Report[],
    private readonly commandArgs: AdminCommandArgs,
  ) {
    const active = reports.filter(isActive);
    const usual = prevailingList(active) ?? givenList;
    this.outliers = active.filter(({ list }) => describeList(list) !== describeList(usual));
    // A member that has left still has the list by which it should be shown.
    const isUsual = this.outliers.length > 0 || usual.names.includes(reports.at(0)?.name ?? usual.names[0]);
    this.list = isUsual ? usual : givenList;
    const rankOf = (report: Report): number =>
      Number(!active.includes(report) || this.outliers.includes(report));
    this.view = GroupView.of(reports.toSorted((a, b) => rankOf(a) - rankOf(b)));
    this.layout = newestLayoutIn(reports);
    // With `--cluster` the members of a leaving shard are in no list, and stay in the layout while they own slots.
    const owners = this.layout === null ? hostsIn(this.view?.group.layout ?? null) : [];
    this.names = [...new Set([...this.list.names, ...reports.map(({ name }) => name), ...owners])];
    this.hasDefaultPorts = this.names.every((name) => addressOf(name, 'clients').port === CLIENT_PORT);
    const placed = (this.layout?.shards ?? []).flatMap((shard) =>
      hostsOf(shard)
        .filter((member) => member !== shard.leaving || this.reportOf(member) !== undefined)
        .map((member) => this.serverOf(member, shard)),
    );
    const others = this.names.filter((name) => !placed.some(({ member }) => member === name));
    this.servers = [...placed, ...others.map((member) => this.serverOf(member))];
  }

  get isFormed(): boolean {
    const { reports } = this;
    return (
      reports.length === 0 || reports.some(({ group, trouble }) => group !== null || trouble !== undefined)
    );
  }

  /** The addresses at which clients discover the masters. With `--shards` these are the first server of each member. */
  get seeds(): HostAndPort[] {
    const { list, layout } = this;
    if (!isSharded(list))
      return list.names.map((name) => addressOf(name, list.isCluster ? 'clients' : 'sentinel'));
    return (layout === null ? list.names : hostsIn(layout)).map((name) => {
      const shard = layout?.shards.find((each) => hostsOf(each).includes(name)) ?? { number: 1 };
      return serverAddress(name, { list, shard });
    });
  }

  /** The instances to probe. Servers work while their members hang, so each is probed. The nodes of a cluster name each other. */
  get instances(): Map<string, InstanceKind> {
    const kinds = ({ isWitness }: GroupServer) =>
      isWitness ? (['sentinel'] as const) : (['sentinel', 'server'] as const);
    return new Map(
      (this.list.isCluster ? [] : this.servers).flatMap((server) =>
        kinds(server).map((kind) => [formatAddress(addressOf(server.member, kind)), kind] as const),
      ),
    );
  }

  reportOf(member: MemberName): Report | undefined {
    return this.reports.find(({ name }) => name === member);
  }

  /** The display name of a member or its server. The port is left out only if it distinguishes no members. */
  readonly nameOf = (member: MemberName, shard?: { readonly number: number }): string => {
    const name = this.hasDefaultPorts ? shortName(member) : member;
    return shard === undefined ? name : `${name}/${shardName(shard)}`;
  };

  /** The name of the server, or of the port for Sentinel clients, at this address. It need not be in the list or the layout any more. */
  nameAt(address: HostAndPort, kind: 'server' | 'sentinel'): string {
    const { list, layout } = this;
    const withDefaultPort = formatAddress({ host: address.host, port: CLIENT_PORT }) as MemberName;
    const hosts = [...this.names, ...hostsIn(layout)];
    const number = isSharded(list)
      ? (shardNumberAt(hosts, address) ?? shardNumberAt([withDefaultPort], address))
      : undefined;
    const shard = number === undefined ? undefined : { number };
    const member = kind === 'sentinel' ? nameAt(address, kind) : memberAt(address, { list, shard });
    const isKnown = isMemberName(member) && (shard !== undefined || !isSharded(list));
    return isKnown ? this.nameOf(member, shard) : formatAddress(address);
  }

  /** @param command as a member writes it */
  step(command: string): CommandStep {
    return adminCommandStep(command, this.commandArgs, (member) => this.nameOf(member));
  }

  /** The command that restores the latest backup of a location into the group. */
  restoreStep(location: string, member: MemberName): CommandStep {
    const { program, options } = this.commandArgs;
    return command(
      'vedette',
      ['restore', '--from', sanitized(location), this.nameOf(member), ...options],
      'repairs',
      program,
    );
  }

  private serverOf(member: MemberName, shard?: NamedShard): GroupServer {
    const report = this.reportOf(member);
    const server = serverIn(report, shard);
    const memberConditions = report === undefined || this.layout !== null ? [] : report.typedNotes;
    return {
      name: this.nameOf(member, shard),
      member,
      shard,
      report,
      server,
      conditions: shard === undefined ? memberConditions : (server?.typedNotes ?? []),
      // While the list changes, each member does the job that its own list gives it.
      isWitness: (report?.list ?? this.list).witnesses.includes(member),
    };
  }
}
