/** The topology of the members of `vedette serve`, for the observer. */
import { formatAddress } from '../../client/address.js';
import type { Credentials } from '../../client/credentials.js';
import type { MemberTrouble, Placement } from '../../monitoring/reading/reading.js';
import { DEFAULT_TIMEOUT_MS, type Target } from '../../monitoring/reading/survey.js';
import { addressOf, type MemberList } from '../../serve/member-list.js';
import { RESERVED_DIRECTIVES } from '../../serve/parts/configuration.js';
import type { Report } from '../../serve/report.js';

export function targetOfMembers(
  { names, isCluster }: MemberList,
  credentials: Credentials,
  reports: () => readonly Report[] = () => [],
): Target {
  return {
    mode: isCluster ? 'cluster' : 'sentinel',
    seeds: names.map((name) => addressOf(name, isCluster ? 'clients' : 'sentinel')),
    name: null,
    serverCredentials: credentials,
    sentinelCredentials: credentials,
    timeoutMs: DEFAULT_TIMEOUT_MS,
    served: { reservedDirectives: RESERVED_DIRECTIVES, troubles: () => reports().flatMap(troubleIn) },
    backups: () => reports().flatMap(({ backup }) => backup ?? []),
    stalls: () =>
      new Map(
        reports().flatMap(({ name, stall }) =>
          stall === undefined
            ? []
            : [[formatAddress(addressOf(name, isCluster ? 'clients' : 'server')), stall]],
        ),
      ),
    placements: () => placementsOf(reports()),
  };
}

function troubleIn({ name, list, trouble }: Report): MemberTrouble[] {
  const kinds = list.isCluster ? (['clients'] as const) : (['server', 'sentinel'] as const);
  return trouble === undefined
    ? []
    : [{ ...trouble, addresses: kinds.map((kind) => formatAddress(addressOf(name, kind))) }];
}

function placementsOf(reports: readonly Report[]): Placement[] {
  if (reports.length === 0) return [];
  const [{ list, group }] = reports;
  const sets = list.isCluster ? (group?.layout?.shards.map(({ members }) => members) ?? []) : [list.names];
  return sets.map((names) => ({
    size: names.length,
    members: names.flatMap((name) => {
      const machine = reports.find((report) => report.name === name)?.machine;
      return machine === undefined ? [] : [{ name, machine }];
    }),
  }));
}
