/** The topology of the members of `vedette serve`, for the observer. */
import { formatAddress } from '../../../client/address.js';
import type { Credentials } from '../../../client/credentials.js';
import { RESERVED_DIRECTIVES } from '../../../base/config/scopes.js';
import type {
  MemberFiles,
  MemberTrouble,
  Placement,
} from '../../../operations/monitoring/reading/reading.js';
import { DEFAULT_TIMEOUT_MS, type Target } from '../../../operations/monitoring/reading/survey.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { shardName } from '../../../member/model/layout.js';
import {
  addressOf,
  isSharded,
  serverName,
  SHARD_SIZE,
  shortName,
  type MemberList,
  type MemberName,
} from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import { projectionOf, serverReportsOf } from '../../../member/model/server-reports.js';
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
  const byServer = <Value>(pick: (report: Report) => Value | undefined): Map<string, Value> =>
    new Map(
      serverReportsOf(reports()).flatMap((report) => {
        const value = pick(report);
        const address = formatAddress(addressOf(report.name, isCluster ? 'clients' : 'server'));
        return value === undefined ? [] : [[address, value]];
      }),
    );
  return {
    mode: isCluster ? 'cluster' : 'sentinel',
    seeds: seedNames(usual, reports()).map((name) => addressOf(name, isCluster ? 'clients' : 'sentinel')),
    name: null,
    serverCredentials: credentials,
    sentinelCredentials: credentials,
    timeoutMs: DEFAULT_TIMEOUT_MS,
    served: {
      reservedDirectives: RESERVED_DIRECTIVES,
      troubles: () => troublesIn(reports(), words),
      roster: () => {
        const projection = projectionOf(reports());
        return projection === null
          ? rosterOf(list, reports(), words)
          : shardedRosterOf(projection, list, reports(), words);
      },
      files: () => filesOf(reports()),
    },
    backups: () => reports().flatMap(({ backup }) => backup ?? []),
    stalls: () => byServer(({ stall }) => stall),
    overloads: () => byServer(({ overload }) => overload),
    placements: () => placementsOf(reports(), words),
  };
}

/** With `--shards` the first server of each member. */
function seedNames(list: MemberList, reports: readonly Report[]): readonly MemberName[] {
  if (!isSharded(list)) return list.names;
  const servers = [...(projectionOf(reports)?.servers ?? [])];
  if (servers.length === 0) return list.names.map((name) => serverName(name, 1));
  return [...new Map(servers.toReversed().map(([name, { member }]) => [member, name])).values()];
}

function troublesIn(reports: readonly Report[], words: OrderWords): MemberTrouble[] {
  const projection = projectionOf(reports);
  return reports.flatMap((report) => {
    const servers = projection?.reportsOf(report) ?? [];
    return (servers.length === 0 ? [report] : servers).flatMap((each) =>
      troubleIn(each, { projection, ...words }),
    );
  });
}

function troubleIn({ name, list, trouble }: Report, words: OrderWords): MemberTrouble[] {
  if (trouble === undefined) return [];
  const command = trouble.command === null ? null : orderLine(trouble.command, words);
  return [{ ...trouble, command, addresses: partAddresses(name, list) }];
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
  const sharded = projectionOf(reports)?.layout;
  const canSpread = sharded !== undefined && new Set(zonesOf(list.names)).size >= SHARD_SIZE;
  const rebalanceCommand = canSpread ? orderLine(`vedette group rebalance ${first}`, words) : undefined;
  return ((sharded ?? group?.layout)?.shards ?? []).map(({ members }, index) => {
    const name =
      sharded === undefined ? `the shard of ${shortName(members[0])}` : shardName(sharded.shards[index]);
    return placementOf(members, { name, zones: zonesOf(members), rebalanceCommand });
  });
}
