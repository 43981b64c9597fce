/** The topology of the members of `vedette serve`, for the observer. */
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import type { Credentials } from '../../../client/credentials.js';
import { RESERVED_DIRECTIVES } from '../../../base/config/scopes.js';
import type {
  MemberFiles,
  MemberTrouble,
  Placement,
} from '../../../operations/monitoring/reading/reading.js';
import { DEFAULT_TIMEOUT_MS, type Target } from '../../../operations/monitoring/reading/survey.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { hostsIn, hostsOf, shardName } from '../../../member/model/layout.js';
import {
  addressOf,
  isSharded,
  serverAddress,
  SHARD_SIZE,
  shortName,
  type MemberList,
  type MemberName,
} from '../../../member/model/member-list.js';
import { newestLayoutIn, type Report, type ServerReport } from '../../../member/model/report.js';
import { shardedRosterOf } from './sharded-roster.js';
import {
  listOfGroup,
  orderLine,
  partAddresses,
  PLAIN_ORDERS,
  rosterOf,
  shown,
  type OrderWords,
} from './roster.js';

export function targetOfMembers(
  list: MemberList,
  credentials: Credentials,
  reports: () => readonly Report[] = () => [],
  words: OrderWords = PLAIN_ORDERS,
): Target {
  const usual = listOfGroup(list, reports());
  const { isCluster } = usual;
  const byServer = <Value>(pick: (server: ServerReport) => Value | undefined): Map<string, Value> =>
    new Map(
      reports()
        .flatMap(({ servers }) => servers)
        .flatMap((server) => {
          const value = pick(server);
          return value === undefined ? [] : [[addressOfServer(server, usual), value]];
        }),
    );
  return {
    mode: isCluster ? 'cluster' : 'sentinel',
    seeds: seedsOf(usual, reports()),
    name: null,
    serverCredentials: credentials,
    sentinelCredentials: credentials,
    timeoutMs: DEFAULT_TIMEOUT_MS,
    served: {
      reservedDirectives: RESERVED_DIRECTIVES,
      troubles: () => troublesIn(reports(), words),
      roster: () => {
        const layout = newestLayoutIn(reports());
        return layout === null
          ? rosterOf(list, reports(), words)
          : shardedRosterOf(layout, list, reports(), words);
      },
      files: () => filesOf(reports()),
    },
    backups: () => reports().flatMap(({ backup }) => backup ?? []),
    stalls: () => byServer(({ stall }) => stall),
    overloads: () => byServer(({ overload }) => overload),
    placements: () => placementsOf(reports(), words),
  };
}

function addressOfServer({ name, shard }: ServerReport, list: MemberList): string {
  return formatAddress(serverAddress(name, { list, shard }));
}

/** With `--shards` the first server of each member. */
function seedsOf(list: MemberList, reports: readonly Report[]): HostAndPort[] {
  if (!isSharded(list))
    return list.names.map((name) => addressOf(name, list.isCluster ? 'clients' : 'sentinel'));
  const layout = newestLayoutIn(reports);
  return (layout === null ? list.names : hostsIn(layout)).map((name) => {
    const shard = layout?.shards.find((each) => hostsOf(each).includes(name)) ?? { number: 1 };
    return serverAddress(name, { list, shard });
  });
}

function troublesIn(reports: readonly Report[], words: OrderWords): MemberTrouble[] {
  return reports.flatMap(({ name, list, trouble: ofMember, servers }) => {
    const subjects =
      isSharded(list) && servers.length > 0
        ? servers.map((server) => ({ trouble: server.trouble, addresses: [addressOfServer(server, list)] }))
        : [{ trouble: ofMember, addresses: partAddresses(name, list) }];
    return subjects.flatMap(({ trouble, addresses }) =>
      trouble === undefined
        ? []
        : { addresses, ...trouble, command: trouble.command && orderLine(trouble.command, words) },
    );
  });
}

function filesOf(reports: readonly Report[]): MemberFiles[] {
  const passwords = reports.map(({ passwordHashes }) => [...new Set(passwordHashes)].sort().join());
  return reports.flatMap(({ name, phase, access }, index) =>
    access === undefined || phase === 'retired'
      ? []
      : {
          name,
          lines:
            access.files && new Map(access.files.map(([subject, line]) => [textFromBytes(subject), line])),
          hasOldPassword: access.hasOldPassword,
          passwordFile: passwords.indexOf(passwords[index]),
          arePasswordsDisputed: access.arePasswordsDisputed === true,
          isOpenToClients: access.isOpenToClients,
        },
  );
}

function placementsOf(reports: readonly Report[], words: OrderWords): Placement[] {
  if (reports.length === 0) return [];
  const [{ list, group, name: first }] = reports;
  const reportsOf = (names: readonly MemberName[]): Report[] =>
    names.flatMap((name) => reports.find((report) => report.name === name) ?? []);
  const zonesOf = (names: readonly MemberName[]): string[] =>
    reportsOf(names).flatMap(({ zone }) => (zone === '' ? [] : shown(zone)));
  const placementOf = (names: readonly MemberName[], shard?: Placement['shard']): Placement => ({
    size: names.length,
    silentCount: names.length - reportsOf(names).length,
    members: reportsOf(names).flatMap(({ name, machine }) =>
      machine === undefined ? [] : { name, machine },
    ),
    shard,
  });
  if (!list.isCluster) return [placementOf(list.names)];
  const sharded = newestLayoutIn(reports) ?? undefined;
  const canSpread = sharded !== undefined && new Set(zonesOf(list.names)).size >= SHARD_SIZE;
  const rebalanceCommand = canSpread ? orderLine(`vedette group rebalance ${first}`, words) : undefined;
  return ((sharded ?? group?.layout)?.shards ?? []).map(({ members }, index) => {
    const name =
      sharded === undefined ? `the shard of ${shortName(members[0])}` : shardName(sharded.shards[index]);
    return placementOf(members, { name, zones: zonesOf(members), rebalanceCommand });
  });
}
