/** The roster of a group with `--shards`. It has one entry for each server, with a name such as `a.example/shard-2`. Pure. */
import { formatAddress } from '../../../client/address.js';
import { hostsOf, shardName, type ShardedLayout, type ShardId } from '../../../member/model/layout.js';
import {
  serverName,
  shortName,
  type MemberList,
  type MemberName,
} from '../../../member/model/member-list.js';
import { serverIn, type Report } from '../../../member/model/report.js';
import { partsOf } from '../../../operations/monitoring/reading/member-text.js';
import type { ListedMember, Roster } from '../../../operations/monitoring/reading/reading.js';
import { lossesIn, orderLine, outagesIn, rosterOf, serverStateOf, type OrderWords } from './roster.js';

export function shardedRosterOf(
  layout: ShardedLayout,
  list: MemberList,
  reports: readonly Report[],
  words: OrderWords,
): Roster {
  const machines = rosterOf(list, reports, words);
  const servers = layout.shards.flatMap((shard) =>
    hostsOf(shard).flatMap((member) => {
      const report = reports.find(({ name }) => name === member);
      if (report === undefined && member === shard.leaving) return [];
      const server = serverIn(report, shard);
      const label = (name: MemberName): string => serverLabel(name, shard);
      return { member, shard, report, server, label, notes: server?.typedNotes ?? [] };
    }),
  );
  const members = servers.map(({ member, shard, report, server, label }): ListedMember => {
    const machine = shortName(member);
    const { reportPort, refuses } = machines.members.find(({ name }) => name === machine) ?? {};
    return {
      name: label(member),
      machine,
      shard: shardName(shard),
      addresses: [serverName(member, shard.number)],
      reportPort,
      refuses,
      isWitness: false,
      ...serverStateOf(report, server, label),
    };
  });
  const spares = machines.members
    .filter(({ name }) => !members.some(({ machine }) => machine === name))
    .map((member) => ({ isSpare: true, ...member }));
  return {
    ...machines,
    members: [...members, ...spares],
    losses: servers.flatMap(({ member, notes, label }) => lossesIn(member, notes, words, label)),
    outages: servers.flatMap(({ member, notes, label }) => outagesIn(label(member), notes)),
    // A command that names a server goes to the member that runs it.
    commandLine: (command) =>
      orderLine(
        command.replace(/\S+$/, (name) => serverNamed(layout, name)?.member ?? name),
        words,
      ),
    nameAt: (address) => labelOfServer(layout, formatAddress(partsOf(address))),
  };
}

/** @param name a `serverName`. It is its own label if the layout does not have that server. */
export function labelOfServer(layout: ShardedLayout, name: string): string {
  const server = serverNamed(layout, name);
  return server === undefined ? name : serverLabel(server.member, server.shard);
}

function serverLabel(member: MemberName, shard: ShardId): string {
  return `${shortName(member)}/${shardName(shard)}`;
}

function serverNamed(
  { shards }: ShardedLayout,
  name: string,
): { member: MemberName; shard: ShardId } | undefined {
  return shards
    .flatMap((shard) => hostsOf(shard).map((member) => ({ member, shard })))
    .find(({ member, shard }) => serverName(member, shard.number) === name);
}
