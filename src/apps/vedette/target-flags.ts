/** The options with which `vedette status`, `load`, `history` and `watch` name a topology and log in to its members. */
import { Option, type Command } from 'commander';
import { MASTER_NAME } from '../../base/resp/well-known-names.js';
import { LoginSource, type LoginFlags } from '../vedette-cli/logins.js';
import type { HostAndPort } from '../../client/address.js';
import { credentialsFromText } from '../../client/credentials.js';
import type { LoginArgs } from '../../operations/monitoring/reading/instance-responses.js';
import { DEFAULT_TIMEOUT_MS, type Target } from '../../operations/monitoring/reading/topology-survey.js';
import type { Platform } from '../../base/platform/platform.js';
import { ServeError } from '../../member/model/errors.js';
import { addressOf, type MemberName } from '../../member/model/member-list.js';
import type { Report } from '../../member/model/status-report.js';
import { changeLog } from './credential-reload-log.js';
import { addAddressOptions, membersOf } from './address-flags.js';
import { addLoginOptions } from './login-flags.js';
import { addressesWithPort, millisecondsFrom, SENTINEL_PORT, SERVER_PORT } from './option-values.js';
import { hasSentinel, serverKind } from './instance-detection.js';
import { targetOfMembers } from '../../operations/monitoring/reading/member-probe-target.js';
import { addTlsOptions, platformFor, type TlsFlags } from './tls-flags.js';
import { invocationOf } from './command-invocation.js';
import type { AdminCommandArgs } from '../../operations/monitoring/model/managed/admin-command-advice.js';

export interface TargetFlags extends LoginFlags, TlsFlags {
  readonly sentinel?: readonly HostAndPort[];
  readonly cluster?: readonly HostAndPort[];
  readonly name?: string;
  readonly timeout: number;
}

/** The topology to inspect, and the means to connect to it. */
export interface Access {
  /** The platform for connections to the members. */
  readonly machine: Platform;
  readonly target: Target;
  /** The leading arguments of a vedette-cli command for these members. */
  readonly cli: readonly string[];
  /** The reports of the members of `vedette serve`, if the command names one. */
  readonly reports?: readonly Report[];
  /** Why the named member gives no report. */
  readonly absence?: string;
}

export function addTargetOptions(command: Command, platform: Platform): Command {
  addAddressOptions(command, platform, 'member', true)
    .option('--sentinel <host:port>', 'a sentinel; may be repeated', addressesWithPort(SENTINEL_PORT))
    .addOption(
      new Option('--cluster <host:port>', 'a node of a cluster; may be repeated')
        .argParser(addressesWithPort(SERVER_PORT))
        .conflicts(['sentinel', 'name']),
    )
    .option('--name <name>', 'only the master with this name')
    .option('--timeout <time>', 'reply timeout for each member', millisecondsFrom(1), DEFAULT_TIMEOUT_MS);
  return addTlsOptions(addLoginOptions(command));
}

/**
 * @param absentMember whether a member that does not respond is an error, or a state to be shown
 * @throws TlsFileError, PasswordFileError, ServeError
 */
export async function accessFrom(
  platform: Platform,
  flags: TargetFlags,
  command: Command,
  absentMember: 'fail' | 'show' = 'fail',
): Promise<Access> {
  const seeds = flags.cluster ?? flags.sentinel;
  const member = command.args.at(0);
  if (member !== undefined && seeds === undefined) {
    const access = await accessByAddress(platform, flags, membersOf(command), absentMember);
    const { name } = flags;
    const hasOneName = access.reports !== undefined || access.target.mode === 'cluster';
    if (name === undefined || name === MASTER_NAME || !hasOneName) return access;
    throw new ServeError(
      'BAD_SETTING',
      `${member} has no master named ${name}. Omit --name, which selects among the masters of sentinels.`,
    );
  }
  if (seeds === undefined || member !== undefined)
    command.error('error: one of a member, --sentinel or --cluster must be given');
  return accessToSeeds(platform, flags, seeds);
}

/** The addresses are those of members, or of any instances of a Sentinel group or a cluster. The port decides which kind is tried first. */
export async function accessByAddress(
  platform: Platform,
  flags: TargetFlags,
  names: readonly MemberName[],
  absentMember: 'fail' | 'show',
): Promise<Access> {
  const addresses = names.map((name) => addressOf(name, 'clients'));
  const areSentinels = (candidates: readonly HostAndPort[]): Promise<boolean> =>
    hasSentinel(platformFor(platform, flags, changeLog(platform)), candidates, flags.timeout);
  const hasSentinelPort = addresses.some(({ port }) => port === SENTINEL_PORT);
  if (hasSentinelPort && (await areSentinels(addresses))) return accessToSeeds(platform, flags, addresses);
  if (hasSentinelPort && absentMember === 'fail')
    return accessToMembers(platform, flags, names, absentMember);
  const access = await accessToMembers(platform, flags, names, 'show');
  if (access.absence === undefined) return access;
  if (hasSentinelPort) return accessToSeeds(platform, flags, addresses);
  const { machine, target } = access;
  const [isSentinel, ...modes] = await Promise.all([
    areSentinels(addresses),
    ...addresses.map((address) => serverKind(machine, address, target.serverCredentials, flags.timeout)),
  ]);
  const refusing = addresses.filter((_, index) => modes[index] === 'refusing');
  if (
    isSentinel ||
    modes.includes('sentinel') ||
    (await acceptsSentinelLogin(platform, flags, machine, refusing))
  )
    return accessToSeeds(platform, flags, addresses);
  if (modes.includes('cluster')) return accessToSeeds(platform, { ...flags, cluster: addresses }, addresses);
  if (modes.includes('managed')) {
    const text = `${names[modes.indexOf('managed')]} is the port of a member's server. Name the member as --members does.`;
    throw new ServeError('NO_ANSWER', text);
  }
  if (modes.every((mode) => mode === 'foreign')) {
    const text = `${names[0]} answers, but not in Redis's protocol. If that is a member's dashboard, name the member as --members does.`;
    throw new ServeError('NO_ANSWER', text);
  }
  const sentinels = addresses.map(({ host }) => ({ host, port: SENTINEL_PORT }));
  const isUsualServer = modes.some(
    (mode, index) => (mode === 'standalone' || mode === 'refusing') && addresses[index].port === SERVER_PORT,
  );
  if (isUsualServer && (await areSentinels(sentinels))) return accessToSeeds(platform, flags, sentinels);
  // A forwarded port of a dead member also closes connections, so only a one-shot command interprets a closed connection as a server at
  // maxclients.
  const mayBeFull = absentMember === 'show' && modes.includes('closing');
  if (modes.includes('standalone') || modes.includes('refusing') || mayBeFull) {
    const direct = accessToSeeds(platform, flags, addresses);
    return { ...direct, target: { ...direct.target, mode: 'standalone' } };
  }
  const sentinelPorts = names.map((name) => addressOf(name, 'sentinel'));
  const hasSentinels = await areSentinels(sentinelPorts);
  if (modes.includes('proxy') && !hasSentinels) {
    const text = `${names[modes.indexOf('proxy')]} is a proxy of a group, but ${access.absence}. Name a member, and open that port.`;
    throw new ServeError('NO_ANSWER', text);
  }
  // Only a proxy or a server shows a member, because its port for Sentinel clients looks like any sentinel.
  if (hasSentinels && !modes.includes('proxy')) {
    const kinds = await Promise.all(
      names.map((name) =>
        serverKind(machine, addressOf(name, 'server'), target.serverCredentials, flags.timeout),
      ),
    );
    if (!kinds.includes('managed')) return accessToSeeds(platform, flags, sentinelPorts);
  }
  if (absentMember === 'fail') throw new ServeError('NO_ANSWER', access.absence);
  return access;
}

/** Whether one of these instances, which refuse the servers' login, is a sentinel with a login of its own. */
async function acceptsSentinelLogin(
  platform: Platform,
  flags: TargetFlags,
  machine: Platform,
  addresses: readonly HostAndPort[],
): Promise<boolean> {
  if (addresses.length === 0) return false;
  const { server, sentinel } = new LoginSource(platform, flags).read(changeLog(platform));
  if (sentinel === server) return false;
  const credentials = credentialsFromText(sentinel.username, sentinel.password);
  const kinds = addresses.map((address) => serverKind(machine, address, credentials, flags.timeout));
  return (await Promise.all(kinds)).includes('sentinel');
}

function accessToSeeds(platform: Platform, flags: TargetFlags, seeds: readonly HostAndPort[]): Access {
  const log = changeLog(platform);
  const { server, sentinel } = new LoginSource(platform, flags).watch(log);
  const target: Target = {
    mode: flags.cluster === undefined ? 'sentinel' : 'cluster',
    seeds,
    name: flags.name ?? null,
    serverCredentials: credentialsFromText(server.username, server.password),
    sentinelCredentials: credentialsFromText(sentinel.username, sentinel.password),
    timeoutMs: flags.timeout,
    logins: loginArgs(flags),
  };
  return { machine: platformFor(platform, flags, log), target, cli: cliArgs(platform, flags) };
}

export async function accessToMembers(
  platform: Platform,
  flags: TargetFlags,
  names: readonly MemberName[],
  absentMember: 'fail' | 'show',
): Promise<Access> {
  const cli = cliArgs(platform, flags);
  const { MemberClient } = await import('./serve/member-client.js');
  const access = new MemberClient(platform, flags);
  const { firstReports } = await import('./serve/member-discovery.js');
  const args = adminCommandArgs(platform, flags);
  const common = { timeoutMs: flags.timeout, logins: loginArgs(flags) };
  let reports: Report[];
  try {
    reports = await firstReports(access, names, flags.timeout);
  } catch (error) {
    if (absentMember === 'fail' || !(error instanceof ServeError) || error.code !== 'NO_ANSWER') throw error;
    // The servers may respond although no member does.
    const list = { names, witnesses: [], isCluster: false };
    const target = { ...targetOfMembers(list, access.credentials), ...common };
    return { machine: access.machine, target, cli, absence: error.message };
  }
  const current = access.autoRefreshing(reports);
  const target: Access['target'] = {
    ...targetOfMembers(reports[0].list, access.credentials, current, args),
    ...common,
    queryMembersLoad: () => access.fetchLoad(current()),
  };
  return { machine: access.machine, target, cli, reports };
}

function cliArgs(platform: Platform, flags: TlsFlags): string[] {
  return [invocationOf(platform, 'vedette-cli'), ...tlsOptions(flags, 'key')];
}

/**
 * A password from the command line is not printed, so vedette-cli prompts for it. vedette-cli reads the environment variable for servers by
 * itself.
 */
function loginArgs(flags: LoginFlags): LoginArgs {
  const argsOf = (user?: string, password?: string, file?: string): string[] => [
    ...(user === undefined ? [] : ['--user', user]),
    ...(file !== undefined ? ['--password-file', file] : password ? ['--askpass'] : []),
  ];
  const { user, password, passwordFile, sentinelUser, sentinelPassword, sentinelPasswordFile } = flags;
  const server = argsOf(user, password, passwordFile);
  const sentinel = argsOf(sentinelUser, sentinelPassword, sentinelPasswordFile);
  return { server, sentinel: sentinel.length === 0 ? server : sentinel };
}

/** The arguments before and after an admin command of `vedette`, so that the operator can paste it. */
export function adminCommandArgs(platform: Platform, flags: LoginFlags & TlsFlags): AdminCommandArgs {
  return { program: [invocationOf(platform, 'vedette')], options: adminCommandOptions(flags) };
}

function adminCommandOptions(flags: LoginFlags & TlsFlags): string[] {
  const { passwordFile } = flags;
  return [
    ...tlsOptions(flags, 'cert-key'),
    ...(passwordFile === undefined ? [] : ['--password-file', passwordFile]),
  ];
}

/** @param keyOption the name of the private key's option, which differs between the executables */
function tlsOptions(
  { tls, cacert, cacertdir, cert, certKey, sni, tlsExpectedPeerName, verifyHostname, insecure }: TlsFlags,
  keyOption: string,
): string[] {
  if (tls !== true) return [];
  const valued = Object.entries({
    cacert,
    cacertdir,
    cert,
    [keyOption]: certKey,
    sni,
    'tls-expected-peer-name': tlsExpectedPeerName,
  });
  const args = valued.flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]));
  return [
    '--tls',
    ...args,
    ...(verifyHostname === false ? ['--no-verify-hostname'] : []),
    ...(insecure ? ['--insecure'] : []),
  ];
}
