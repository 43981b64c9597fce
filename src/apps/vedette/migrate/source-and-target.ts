/** Connects to the source and the target that the flags name. Neither side ever gets the other's password. */
import type { Platform } from '../../../base/platform/platform.js';
import { MASTER_NAME, OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import { formatAddress, parseAddress, sameAddress, type HostAndPort } from '../../../client/address.js';
import { credentialsFromText, namedLogin } from '../../../client/credentials.js';
import type { InfoFields } from '../../../client/info.js';
import type { MigrationRecord } from '../../../instance/migration/migration-record.js';
import {
  nameAt,
  parseMemberName,
  type MemberList,
  type MemberName,
} from '../../../member/model/member-list.js';
import { asMigrationError, refuse } from '../../../operations/migration/errors.js';
import { MIGRATOR_NAME } from '../../../operations/migration/source/source-clients.js';
import { recordedAddresses } from '../../../operations/migration/source-identity.js';
import { MigrationSide } from '../../../operations/migration/migration-side.js';
import {
  detectTopology,
  parseTopology,
  redetect,
  sentinelsAmong,
  type Detection,
  type Topology,
} from '../../../operations/migration/source/topology-detection.js';
import { LoginSource, readSecrets, type LoginFlags } from '../../vedette-cli/logins.js';
import { changeLog } from '../credential-reload-log.js';
import { commonLogin, parseAddressArguments, type AddressArgument } from '../address-argument.js';
import { SERVER_PORT } from '../option-values.js';
import { MemberClient } from '../serve/member-client.js';
import { targetOfMembers } from '../../../operations/monitoring/reading/member-probe-target.js';
import { platformFor, type TlsFlags } from '../tls-flags.js';
import type { MigrateFlags } from './migrate-flags.js';

type SideFlags = LoginFlags & TlsFlags & Pick<MigrateFlags, 'timeout' | 'name' | 'allowEviction'>;
type Warn = (text: string) => void;

export function openTarget(platform: Platform, flags: MigrateFlags, onWarning: Warn): Promise<MigrationSide> {
  const given = parseAddressArguments(flags.to);
  const login = commonLogin(given);
  const sideFlags = {
    ...flags,
    name: undefined,
    user: flags.user ?? login?.user,
    password: flags.password ?? login?.password,
  };
  return openSide(platform, given, sideFlags, {}, onWarning);
}

export function membersIn({ to }: MigrateFlags): MemberName[] {
  return parseAddressArguments(to).map(({ address }) => parseMemberName(address));
}

/** Without `--from` the source is the one that the record names, as `HOST:PORT` or `HOST:PORT/MASTER`. */
export function withRecordedSource(flags: MigrateFlags, { source = '' }: MigrationRecord): MigrateFlags {
  const [from, ...name] = source.split('/');
  return flags.from === undefined ? { ...flags, from, name: name.join('/') || undefined } : flags;
}

export function openSource(
  platform: Platform,
  flags: MigrateFlags,
  record: MigrationRecord,
  onWarning: Warn,
): Promise<MigrationSide> {
  const given = parseAddressArguments(flags.from ?? '');
  const login = commonLogin(given);
  const secretOf = (
    file: string | undefined,
    inUrl: string | undefined,
    variable: string,
  ): string | undefined => readSecrets(platform, changeLog(platform), file, inUrl, [variable]).at(0);
  const user = flags.sourceUser ?? login?.user;
  // The empty default prevents a fallback to the environment variables with the target's password.
  const password = secretOf(flags.sourcePasswordFile, login?.password, 'VEDETTE_SOURCE_PASSWORD') ?? '';
  const sentinelPassword = secretOf(
    flags.sourceSentinelPasswordFile,
    undefined,
    'VEDETTE_SOURCE_SENTINEL_PASSWORD',
  );
  const hasTlsOption =
    (flags.sourceTls ??
      flags.sourceCacert ??
      flags.sourceCert ??
      flags.sourceTlsExpectedPeerName ??
      flags.sourceInsecure) !== undefined;
  const sideFlags: SideFlags = {
    timeout: flags.timeout,
    name: flags.name,
    allowEviction: flags.allowEviction,
    user,
    password,
    sentinelUser: flags.sourceSentinelUser ?? (sentinelPassword === undefined ? user : undefined),
    sentinelPassword: sentinelPassword ?? password,
    tls: hasTlsOption || undefined,
    cacert: flags.sourceCacert ?? flags.cacert,
    cert: flags.sourceCert,
    certKey: flags.sourceCertKey,
    sni: flags.sourceSni,
    tlsExpectedPeerName: flags.sourceTlsExpectedPeerName,
    insecure: flags.sourceInsecure,
    tlsOptionPrefix: '--source-',
  };
  return openSide(platform, given, sideFlags, record, onWarning);
}

async function openSide(
  plain: Platform,
  given: readonly AddressArgument[],
  givenFlags: SideFlags,
  record: MigrationRecord,
  onWarning: Warn,
): Promise<MigrationSide> {
  if (given.length === 0) refuse('An address is empty.');
  if (given.some(({ database }) => database))
    refuse('A migration copies all databases, so a URL must not name one.');
  const addresses = given.map(
    ({ address }) => parseAddress(address, SERVER_PORT) ?? refuse(`"${address}" is not HOST or HOST:PORT.`),
  );
  const flags: SideFlags = given.some(({ hasTls }) => hasTls) ? { ...givenFlags, tls: true } : givenFlags;
  const log = changeLog(plain);
  const platform = platformFor(plain, flags, log);
  const { server, sentinel } = new LoginSource(plain, flags, { preferred: 'VEDETTE_PASSWORD' }).watch(log);
  const credentials = credentialsFromText(server.username, server.password);
  const login = {
    name: flags.name ?? null,
    serverCredentials: namedLogin(credentials, MIGRATOR_NAME),
    sentinelCredentials: credentialsFromText(sentinel.username, sentinel.password),
    timeoutMs: flags.timeout,
  };
  const name = formatAddress(addresses[0]) + (flags.name === undefined ? '' : `/${flags.name}`);
  let members: MemberList | undefined;
  const detection: Detection = {
    platform,
    // An observer detects the topology, because a proxy that forwards would make its group look like the source.
    login: { ...login, serverCredentials: namedLogin(credentials, OBSERVER_NAME) },
    queryMembers: async (address, info) => {
      const { list, topology } = await queryMembers(plain, flags, address, info);
      members = list;
      return topology;
    },
  };
  const recorded = record.source === name ? parseTopology(record.topology) : null;
  const detect = (): Promise<Topology> => detectAtAny(detection, addresses);
  const { gap, ...topology } = await (recorded === null ? detect() : redetect(detection, recorded, detect));
  if (gap !== undefined) onWarning(gap);
  const others = addresses.filter((each) => !topology.seeds.some((seed) => sameAddress(seed, each)));
  const sentinels =
    topology.mode === 'sentinel' && addresses.length > 1 ? await sentinelsAmong(detection, others) : [];
  // Any other address may lead to a replica that its master lists wrongly.
  const remembered = [
    ...addresses.slice(1).filter((each) => others.includes(each) && !sentinels.includes(each)),
    ...(topology.mode === 'server' ? [addresses[0], ...recordedAddresses(record)] : []),
  ];
  const seeds = [...topology.seeds, ...sentinels];
  const hints = { gap, remembered, allowsEviction: flags.allowEviction, members, hasTls: flags.tls };
  return await MigrationSide.open(platform, name, { ...login, ...topology, seeds }, hints);
}

/** Tries the next address if one is unavailable, or leads to unusable sentinels. */
async function detectAtAny(
  detection: Detection,
  [first, ...others]: readonly HostAndPort[],
): Promise<Topology> {
  const orIfUnavailable = (fallback: () => Promise<Topology> | Topology) => (error: unknown) => {
    if (others.length === 0 || asMigrationError(error).code !== 'UNAVAILABLE') throw error;
    return fallback();
  };
  const next = (): Promise<Topology> => detectAtAny(detection, others);
  const topology = await detectTopology(detection, first).catch(orIfUnavailable(next));
  if (topology.gap === undefined || others.length === 0) return topology;
  const alternative = await next().catch(orIfUnavailable(() => topology));
  return alternative.mode === 'sentinel' ? alternative : topology;
}

async function queryMembers(
  platform: Platform,
  flags: SideFlags,
  address: HostAndPort,
  info: InfoFields,
): Promise<{ list: MemberList; topology: Topology }> {
  const access = new MemberClient(platform, flags);
  const report = await access.fetchReport(
    nameAt(address, info.get('tcp_port') === String(address.port) ? 'server' : 'clients'),
  );
  const { mode, seeds } = targetOfMembers(report.list, access.credentials, () => [report]);
  const topology: Topology =
    mode === 'cluster' ? { mode, seeds, name: null } : { mode: 'sentinel', seeds, name: MASTER_NAME };
  return { list: report.list, topology };
}
