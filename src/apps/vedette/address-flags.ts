/**
 * The ways to name servers that all commands share: URLs, redis-cli's `-h`, `-p` and `-u`, and VEDETTE_MEMBERS. Before a command runs, they
 * are translated into its member argument or `--sentinel`, and into its login and TLS flags.
 */
import { Option, type Command } from 'commander';
import { LoginSource, type LoginFlags } from '../vedette-cli/logins.js';
import { parseAddress } from '../../client/address.js';
import { pushAll } from '../../base/platform/arrays.js';
import type { Platform } from '../../base/platform/platform.js';
import { readMembersFile } from '../../member/addresses/members-file.js';
import {
  addressOf,
  HIGHEST_MEMBER_PORT,
  parseMemberName,
  type MemberName,
} from '../../member/model/member-list.js';
import { changeLog } from './credential-reload-log.js';
import {
  bracketed,
  commonLogin,
  parseAddressArguments,
  LOCAL_HOST,
  type AddressArgument,
} from './address-argument.js';
import { isNo, portNumber, SENTINEL_PORT } from './option-values.js';
import { useDefaultCa } from './tls-flags.js';

interface AddressFlags extends LoginFlags {
  readonly h?: string;
  readonly p?: number;
  readonly u?: string;
}

const ADDRESS_OPTIONS = ['sentinel', 'cluster', 'server'];
const TARGET_OPTIONS = [...ADDRESS_OPTIONS, 'toFile'];

/**
 * @param named the kind of instance that `-h` names. A member becomes the command's argument.
 * @param acceptsSentinels an address whose port is too high for a member is treated as a sentinel's
 */
export function addAddressOptions(
  command: Command,
  platform: Platform,
  named: 'member' | 'sentinel',
  acceptsSentinels = false,
): Command {
  if (named === 'member')
    command.argument(
      '[member]',
      'a member of `vedette serve` as HOST, HOST:PORT or URL, or a comma-separated list (default: VEDETTE_MEMBERS)',
    );
  command
    .helpOption('--help', 'display help for command, as does -h alone')
    .addOption(new Option('-h [host]', `the host of a ${named}`).conflicts(TARGET_OPTIONS))
    .addOption(new Option('-p <port>', 'its port').argParser(portNumber).conflicts(TARGET_OPTIONS))
    .addOption(
      new Option('-u <url>', 'its redis:// or rediss:// URL; any address can be a URL').conflicts([
        ...TARGET_OPTIONS,
        'h',
      ]),
    )
    .on('option:h', (host: string | null) => host ?? command.help());
  const targets = named === 'member' ? TARGET_OPTIONS : [...TARGET_OPTIONS, 'members', 'membersFile'];
  return addUrlHook(command, platform, () =>
    targets.some((name) => command.getOptionValue(name) !== undefined)
      ? []
      : (useCommandLineAddresses(command, named, acceptsSentinels) ??
        useEnvironmentMembers(command, platform, named)),
  );
}

/**
 * Applies the login and the TLS of the URLs in `--sentinel`, `--cluster` and `--server` before the command runs.
 * @param otherAddresses the addresses to use if those options name none
 */
export function addUrlHook(
  command: Command,
  platform: Platform,
  otherAddresses?: () => AddressArgument[],
): Command {
  const given: AddressArgument[] = [];
  for (const name of ADDRESS_OPTIONS)
    command.on(`option:${name}`, (text: string | null) => pushAll(given, parseAddressArguments(text ?? '')));
  return command.hook('preAction', () => {
    const addresses = given.length > 0 ? given : otherAddresses?.();
    if (addresses === undefined) return;
    if (addresses.some(({ hasTls }) => hasTls)) command.setOptionValue('tls', true);
    useDefaultCa(command, platform);
    if (command.name() === 'restore' && addresses.some(({ database }) => database))
      command.error('error: a restore changes all databases, so its URL must not name one');
    const login = commonLogin(addresses);
    if (login !== undefined) useLogin(command, platform, login);
  });
}

/** Empty if the command line names other kinds of instances than members. */
export function membersOf(command: Command): MemberName[] {
  return command.args.map((name) => parseMemberName(name));
}

/** Null if the command line names nothing. */
function useCommandLineAddresses(
  command: Command,
  named: 'member' | 'sentinel',
  acceptsSentinels: boolean,
): AddressArgument[] | null {
  const { h: host, p: port, u: url } = command.opts<AddressFlags>();
  const texts = [command.args.at(0), url, host && bracketed(host)].filter((text) => text !== undefined);
  if (texts.length === 0 && port === undefined) return null;
  if (texts.length > 1) command.error('error: a member is named twice; leave out -h or -u');
  const addresses = parseAddressArguments(texts.at(0) ?? LOCAL_HOST);
  if (addresses.length === 0) command.error('error: the address is empty');
  const areSentinels =
    acceptsSentinels &&
    addresses.some(({ address }) => (parseAddress(address, port)?.port ?? 0) > HIGHEST_MEMBER_PORT);
  command.args = [];
  if (named === 'member' && !areSentinels)
    command.args = addresses.map(({ address }) => parseMemberName(address, port));
  else
    command.setOptionValue(
      'sentinel',
      addresses.map(
        ({ address }) =>
          parseAddress(address, port ?? SENTINEL_PORT) ??
          command.error(`error: "${address}" is not HOST or HOST:PORT`),
      ),
    );
  return addresses;
}

/** Reads the member list from the environment variables, as `vedette serve` does. */
function useEnvironmentMembers(
  command: Command,
  { disk, processes }: Platform,
  named: 'member' | 'sentinel',
): AddressArgument[] {
  const {
    VEDETTE_MEMBERS: list = '',
    VEDETTE_MEMBERS_FILE: file = '',
    VEDETTE_PORT: port,
    VEDETTE_CLUSTER: cluster = '',
    VEDETTE_SHARDS: shards = '',
  } = processes.environment;
  const defaultPort = Number(port) || undefined;
  const addresses = parseAddressArguments(
    file === '' ? list : readMembersFile(disk, file, defaultPort).names.join(),
  );
  const names = addresses.map(({ address }) => parseMemberName(address, defaultPort));
  if (named === 'member' || names.length === 0) command.args = names;
  else if (file === '' && shards === '' && isNo(cluster))
    command.setOptionValue(
      'sentinel',
      names.map((name) => addressOf(name, 'sentinel')),
    );
  else
    command.setOptionValue(
      'cluster',
      names.map((name) => addressOf(name, shards === '' ? 'clients' : 'server')),
    );
  return addresses;
}

/** A password flag takes precedence over a URL. Servers get the login from a sentinel's URL only if they have none. */
function useLogin(command: Command, platform: Platform, { user, password }: AddressArgument): void {
  const flags = command.opts<AddressFlags>();
  const isOnlyForSentinels =
    command.getOptionValue('sentinel') !== undefined &&
    new LoginSource(platform, flags).read(changeLog(platform)).server.password !== undefined;
  const [userFlag, passwordFlag, fileFlag] = isOnlyForSentinels
    ? (['sentinelUser', 'sentinelPassword', 'sentinelPasswordFile'] as const)
    : (['user', 'password', 'passwordFile'] as const);
  if (password !== undefined && (flags[passwordFlag] ?? flags[fileFlag]) !== undefined) return;
  command.setOptionValue(userFlag, flags[userFlag] ?? user);
  command.setOptionValue(passwordFlag, flags[passwordFlag] ?? password);
}
