/** The command line of `vedette serve`. Its code is loaded when it runs. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { parseMemorySize } from '../../../base/config/memory-units.js';
import type { Platform } from '../../../base/platform/platform.js';
import { DEFAULTS } from '../../../proxy/settings.js';
import { CLIENT_PORT, MAX_SHARDS } from '../../../member/model/member-list.js';
import { addUrlHook } from '../address-flags.js';
import { isNo, millisecondsFrom, parseDuration, portNumber } from '../option-values.js';
import { addProxyOptions, checkProxyFlags, clusterOption, DEFAULT_DIRECTORY } from '../proxy-flags.js';
import { publicKeysOption } from '../backup/encryption-key-flags.js';
import { withoutUrls, type ServeFlags } from './serve-flags.js';

export const MIN_DOWN_AFTER_MS = 200;
/** A smaller limit is probably a number whose unit was forgotten. */
const MIN_MEMORY_LIMIT_BYTES = 1024 * 1024;
const PROXY_ONLY_OPTIONS = ['socket', 'replica-port', 'max-replica-lag', 'user'];
const ACCESS_GROUP = 'Passwords and TLS:';

const EXAMPLE = `
Example, on each of three machines:
  export VEDETTE_PASSWORD=...
  vedette serve --members a.example,b.example,c.example \\
    --dir /var/lib/vedette --maxmemory 2gb

Clients connect to port 6379 of any member, with that password.`;

export function addServeCommand(
  program: Command,
  platform: Platform,
  onStatus: (status: number) => void,
): void {
  const command = program
    .command('serve')
    .description('run a member of a self-managing group; use the same command on each machine')
    .addHelpText('after', EXAMPLE);
  const { environment } = platform.processes;
  const add = (option: Option): void => {
    const variable = `VEDETTE_${option.name().toUpperCase().replaceAll('-', '_')}`;
    const value = environment[variable];
    // Commander would treat any value of a boolean flag's environment variable as true.
    const isOff = value !== undefined && (option.required ? value === '' : isNo(value));
    command.addOption(isOff ? option : option.env(variable));
  };
  const proxyOptions = addProxyOptions(new Command()).options;
  for (const [heading, options] of Object.entries(optionGroups(proxyOptions)))
    for (const option of options) add(option.helpGroup(heading));
  command.addOption(
    new Option('-a, --password <password>', 'the client password; prefer VEDETTE_PASSWORD').helpGroup(
      ACCESS_GROUP,
    ),
  );
  // These options get no environment variable, because a member's environment may have one with that name for another command.
  const others = proxyOptions.filter(({ long }) => !command.options.some((option) => option.long === long));
  for (const option of others) command.addOption(option.hideHelp());
  addUrlHook(command, platform).action(async (flags: ServeFlags) => {
    // Refused explicitly, because an unknown variable would be ignored, and the empty group would be mistaken for a replica of the source.
    if ((environment.VEDETTE_REPLICATE_FROM ?? '') !== '')
      command.error('error: VEDETTE_REPLICATE_FROM is not supported. Unset it, and use `vedette migrate`.');
    // As in all commands, the command line takes precedence over the environment.
    if (flags.password !== undefined && command.getOptionValueSource('passwordFile') === 'env')
      command.setOptionValue('passwordFile', undefined);
    if (
      command.getOptionValueSource('members') === 'cli' &&
      command.getOptionValueSource('membersFile') === 'env'
    )
      command.setOptionValue('membersFile', undefined);
    if (command.getOptionValueSource('cluster') === 'env') command.setOptionValue('cluster', true);
    if (flags.proxyOnly === true) {
      checkProxyFlags(command);
      const { runProxy } = await import('./run-proxy.js');
      return runProxy(platform, flags);
    }
    // A member may share its environment with a sidecar.
    if (command.getOptionValueSource('user') === 'env') command.setOptionValue('user', undefined);
    for (const option of command.options) {
      const isGiven = (command.getOptionValueSource(option.attributeName()) ?? 'default') !== 'default';
      const isForProxy = others.includes(option) || PROXY_ONLY_OPTIONS.includes(option.name());
      if (isForProxy && isGiven && command.getOptionValue(option.attributeName()) !== undefined)
        command.error(`error: ${option.long} needs --proxy-only`);
    }
    if (typeof flags.cluster === 'object')
      command.error('error: --cluster takes an address only with --proxy-only');
    const { serve } = await import('./serve.js');
    onStatus(await serve(platform, withoutUrls(flags), command.getOptionValueSource('dir') !== 'default'));
  });
}

/** The keys are the headings in the help. */
function optionGroups(proxyOptions: readonly Option[]): Record<string, Option[]> {
  const shared = (...flags: string[]): Option[] =>
    proxyOptions.filter(({ long = '' }) => flags.includes(long));
  return {
    'Group:': [
      new Option(
        '--members <names>',
        'comma-separated list of all members, as HOST or HOST:PORT (default: a single member on localhost)',
      ),
      ...shared('--witness'),
      new Option(
        '--self <name>',
        "this member's entry in the list (default: detected by host name or address)",
      ),
      new Option(
        '--down-after <time>',
        'the timeout after which an unresponsive master is replaced (default: 3s for a frozen server, 400ms or more for an unreachable machine)',
      ).argParser(millisecondsFrom(MIN_DOWN_AFTER_MS)),
      new Option(
        '--busy-timeout <time>',
        'how long one command may block the master (default: 30s, or --down-after if that is given)',
      ).argParser(millisecondsFrom(MIN_DOWN_AFTER_MS)),
      new Option(
        '--stop-wait <duration>',
        'after SIGTERM, keep serving for up to this time while the group needs this member; 0 stops immediately (default: wait up to 25s for a member that is starting)',
      ).argParser((text) => (/^0s?$/.test(text) ? 0 : parseDuration(text))),
    ],
    'Addresses:': [
      new Option(
        '--bind <address>',
        "comma-separated addresses to listen on (default: those of the member's name)",
      ),
      new Option(
        '-p, --port <port>',
        "the client port of members that are listed without a port; with --proxy-only, also the proxy's own port",
      )
        .argParser(portNumber)
        .default(CLIENT_PORT),
    ],
    'Clients:': [
      new Option(
        '--proxy-only',
        "run only a proxy for the group, as an application's sidecar; accepts the options of `vedette proxy`",
      ),
      ...shared('--socket', '--replica-port', '--max-replica-lag'),
      new Option(
        '--max-wait <time>',
        `how long commands wait for a master (default: ${DEFAULTS.maxWaitMs / 1000}s, or twice --busy-timeout if that is longer)`,
      ).argParser(millisecondsFrom(1)),
      ...shared('--max-client-bytes', '--split-commands'),
      new Option(
        '--refuse-when-cut-off',
        'close and refuse client connections while this member is cut off from the others',
      ),
    ],
    'Data:': [
      new Option('--dir <directory>', "this member's data directory; required with several members").default(
        DEFAULT_DIRECTORY,
      ),
      new Option(
        '--marker-file <file>',
        'a file outside the data volume in which the member remembers its group, so that an empty one cannot replace it unnoticed',
      ),
      new Option(
        '--maxmemory <size>',
        'the memory limit for all data of this member, such as 2gb, or 0 for none (default: about half of the memory)',
      ).argParser(memoryLimit),
      new Option('--config <file>', 'a file of additional directives, in redis.conf format'),
      new Option(
        '--ephemeral',
        'for a cache without volumes: a new, empty group may replace the former one without asking, also at sidecars',
      ),
      new Option('--backup <location>', 'archive every write to a shared directory or s3://bucket/prefix'),
      publicKeysOption('--backup-encrypt-to'),
      new Option('--backup-keep <duration>', 'the retention period for backups (default: 7d)').argParser(
        parseDuration,
      ),
    ],
    [ACCESS_GROUP]: [
      new Option('--password-file <file>', 'a file of client passwords, one per line'),
      new Option(
        '--user <name>',
        "with --proxy-only, log in as this ACL user, with its password instead of the group's",
      ),
      ...shared('--metrics-token-file'),
      new Option(
        '--clients-without-password',
        'accept unauthenticated clients; members, admin commands and the dashboard still need the password',
      ),
      new Option(
        '--discovery-without-password',
        'let Sentinel clients find the master without authenticating',
      ),
      new Option(
        '--external-replica-password <text>',
        'the password for repointing replicas outside the group',
      ),
      new Option('--external-replica-user <name>', 'its user (default: default)'),
      new Option('--cert <file>', "use TLS for all connections, with this member's certificate"),
      new Option('--cert-key <file>', 'its private key'),
      new Option('--cacert <file>', "the CA that signs the members' certificates"),
      new Option(
        '--tls-expected-peer-name <names>',
        "the members' certificates need one of these names instead of their hosts'",
      ),
    ],
    'Shards and placement:': [
      new Option(
        '--shards <count>',
        'divide the keys among this many shards; each member runs a server for each of its shards',
      ).argParser(shardCount),
      clusterOption(
        'run as a Redis Cluster, with three members per shard; only --proxy-only takes an address',
      ),
      new Option(
        '--members-file <file>',
        'replaces --members with --shards or --cluster; a change needs no restart',
      ),
      new Option('--shard <label>', 'form a shard only with members that have the same label'),
      new Option('--zone <name>', "this member's zone; the members of a shard are placed in different zones"),
      new Option(
        '--machine <name>',
        "the host of this member's container, for status and as the default zone",
      ),
    ],
    'Log:': [
      new Option('--loglevel <level>', 'verbose adds all lines of the server and the proxy')
        .choices(['verbose', 'notice', 'warning', 'nothing'])
        .default('notice'),
      new Option('--log-format <format>').choices(['redis', 'json']).default('redis'),
    ],
  };
}

function shardCount(text: string): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= MAX_SHARDS) return Number(text);
  throw new InvalidArgumentError(`It must be a number from 1 to ${MAX_SHARDS}.`);
}

function memoryLimit(text: string): number {
  const bytes = parseMemorySize(text);
  if (text === '0' || (bytes >= MIN_MEMORY_LIMIT_BYTES && Number.isSafeInteger(bytes))) return bytes;
  throw new InvalidArgumentError('It must be 0, or a size of at least 1mb, such as 512mb or 2gb.');
}
