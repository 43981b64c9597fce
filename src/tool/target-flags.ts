/** The options by which `vedette status`, `history` and `watch` name a topology and get into its members. */
import { Option, type Command } from 'commander';
import { LoginSource, type LoginFlags } from '../cli/logins.js';
import type { HostAndPort } from '../client/address.js';
import { credentialsFromText } from '../client/credentials.js';
import { DEFAULT_TIMEOUT_MS, type Target } from '../monitoring/reading/survey.js';
import type { Platform } from '../platform/platform.js';
import { ServeError } from '../serve/errors.js';
import { parseMemberName } from '../serve/member-list.js';
import type { Report } from '../serve/report.js';
import { changeLog } from './change-log.js';
import { addLoginOptions } from './login-flags.js';
import { addressesWithPort, countFrom, SENTINEL_PORT, SERVER_PORT } from './option-values.js';
import { targetOfMembers } from './serve/member-target.js';
import { addTlsOptions, platformFor, type TlsFlags } from './tls-flags.js';
import { typedCommand } from './typed-command.js';

export interface TargetFlags extends LoginFlags, TlsFlags {
  readonly sentinel?: readonly HostAndPort[];
  readonly cluster?: readonly HostAndPort[];
  readonly name?: string;
  readonly timeout: number;
}

/** A topology to look at. */
export interface Access {
  /** The platform for connections to the members. */
  readonly machine: Platform;
  readonly target: Target;
  /** The words that begin a command of vedette-cli for these members. */
  readonly cli: readonly string[];
  /** The reports of the members of `vedette serve`, if the command names one. */
  readonly reports?: readonly Report[];
  /** Why the named member gives no report. */
  readonly absence?: string;
}

export function addTargetOptions(command: Command): Command {
  command
    .argument('[member]', 'a member of `vedette serve`, as HOST or HOST:PORT')
    .option('--sentinel <host:port>', 'a sentinel; may be repeated', addressesWithPort(SENTINEL_PORT))
    .addOption(
      new Option('--cluster <host:port>', 'a node of a cluster; may be repeated')
        .argParser(addressesWithPort(SERVER_PORT))
        .conflicts(['sentinel', 'name']),
    )
    .option('--name <name>', 'only this master of the sentinels')
    .option('--timeout <ms>', 'time for each member to reply', countFrom(1), DEFAULT_TIMEOUT_MS);
  return addTlsOptions(addLoginOptions(command));
}

/**
 * @param absentMember whether a member that does not answer is an error, or a state to be shown
 * @throws TlsFileError, PasswordFileError, ServeError
 */
export async function accessFrom(
  platform: Platform,
  flags: TargetFlags,
  command: Command,
  absentMember: 'fail' | 'show' = 'fail',
): Promise<Access> {
  const cli = [...typedCommand(platform, 'vedette-cli').split(/(?<=^npx) /), ...cliOptions(flags)];
  const seeds = flags.cluster ?? flags.sentinel;
  const member = command.args.at(0);
  if (member !== undefined && seeds === undefined) {
    const { MemberAccess } = await import('./serve/member-access.js');
    const access = new MemberAccess(platform, flags);
    const name = parseMemberName(member);
    let reports: Report[];
    try {
      reports = await access.askAll(name);
    } catch (error) {
      if (absentMember === 'fail' || !(error instanceof ServeError) || error.code !== 'NO_ANSWER')
        throw error;
      // The member's sentinel may still answer, and lead to the others.
      const list = { names: [name], witnesses: [], isCluster: false };
      const target = { ...targetOfMembers(list, access.credentials), timeoutMs: flags.timeout };
      return { machine: access.machine, target, cli, absence: error.message };
    }
    const target = {
      ...targetOfMembers(reports[0].list, access.credentials, access.keptCurrent(reports)),
      timeoutMs: flags.timeout,
    };
    return { machine: access.machine, target, cli, reports };
  }
  if (seeds === undefined || member !== undefined)
    command.error('error: one of a member, --sentinel or --cluster must be given');
  const log = changeLog(platform);
  const { server, sentinel } = new LoginSource(platform, flags).watch(log);
  const target: Target = {
    mode: flags.cluster === undefined ? 'sentinel' : 'cluster',
    seeds,
    name: flags.name ?? null,
    serverCredentials: credentialsFromText(server.username, server.password),
    sentinelCredentials: credentialsFromText(sentinel.username, sentinel.password),
    timeoutMs: flags.timeout,
  };
  return { machine: platformFor(platform, flags, log), target, cli };
}

function cliOptions({ tls, cacert, cacertdir, cert, certKey, sni, insecure }: TlsFlags): string[] {
  if (tls !== true) return [];
  const valued = Object.entries({ cacert, cacertdir, cert, key: certKey, sni });
  const words = valued.flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]));
  return ['--tls', ...words, ...(insecure ? ['--insecure'] : [])];
}
