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
import { addressOf, type MemberList } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import { listOfGroup, orderLine, partAddresses, PLAIN_ORDERS, rosterOf, type OrderWords } from './roster.js';

export function targetOfMembers(
  list: MemberList,
  credentials: Credentials,
  reports: () => readonly Report[] = () => [],
  words: OrderWords = PLAIN_ORDERS,
): Target {
  const { names, isCluster } = listOfGroup(list, reports());
  const byServer = <Value>(pick: (report: Report) => Value | undefined): Map<string, Value> =>
    new Map(
      reports().flatMap((report) => {
        const value = pick(report);
        const address = formatAddress(addressOf(report.name, isCluster ? 'clients' : 'server'));
        return value === undefined ? [] : [[address, value]];
      }),
    );
  return {
    mode: isCluster ? 'cluster' : 'sentinel',
    seeds: names.map((name) => addressOf(name, isCluster ? 'clients' : 'sentinel')),
    name: null,
    serverCredentials: credentials,
    sentinelCredentials: credentials,
    timeoutMs: DEFAULT_TIMEOUT_MS,
    served: {
      reservedDirectives: RESERVED_DIRECTIVES,
      troubles: () => reports().flatMap((report) => troubleIn(report, words)),
      roster: () => rosterOf(list, reports(), words),
      files: () => filesOf(reports()),
    },
    backups: () => reports().flatMap(({ backup }) => backup ?? []),
    stalls: () => byServer(({ stall }) => stall),
    overloads: () => byServer(({ overload }) => overload),
    placements: () => placementsOf(reports()),
  };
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

function placementsOf(reports: readonly Report[]): Placement[] {
  if (reports.length === 0) return [];
  const [{ list, group }] = reports;
  const sets = list.isCluster ? (group?.layout?.shards.map(({ members }) => members) ?? []) : [list.names];
  return sets.map((names) => ({
    size: names.length,
    silentCount: names.filter((name) => !reports.some((report) => report.name === name)).length,
    members: names.flatMap((name) => {
      const machine = reports.find((report) => report.name === name)?.machine;
      return machine === undefined ? [] : [{ name, machine }];
    }),
  }));
}
