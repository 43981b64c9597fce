/** The command line of `vedette serve`. Its code is loaded when it runs. */
import { Option, type Command } from 'commander';
import type { LogFormat, LogLevel } from '../../log/logger.js';
import type { Platform } from '../../platform/platform.js';
import { CLIENT_PORT } from '../../serve/model/member-list.js';
import { DEFAULT_DOWN_AFTER_MS } from '../../serve/times.js';
import { parseDuration } from '../backup/durations.js';
import { countFrom, portNumber } from '../option-values.js';

export interface ServeFlags {
  readonly members?: string;
  readonly witness?: string;
  readonly self?: string;
  readonly dir: string;
  readonly port: number;
  readonly bind?: string;
  readonly config?: string;
  readonly cluster?: true;
  readonly zone?: string;
  readonly machine?: string;
  readonly shard?: string;
  readonly proxyOnly?: true;
  readonly downAfter: number;
  readonly stopWait?: number;
  readonly password?: string;
  readonly passwordFile?: string;
  readonly cert?: string;
  readonly certKey?: string;
  readonly cacert?: string;
  readonly backup?: string;
  readonly backupKeep?: number;
  readonly replicateFrom?: string;
  readonly sourceUser?: string;
  readonly sourcePasswordFile?: string;
  readonly sourceTls?: true;
  readonly loglevel: LogLevel;
  readonly logFormat: LogFormat;
}

/** Commander would take any value of such a variable for yes. */
const NO = /^(|0|no|false|off)$/i;
const LEAST_DOWN_AFTER_MS = 200;

export function addServeCommand(
  program: Command,
  platform: Platform,
  onStatus: (status: number) => void,
): void {
  const command = program
    .command('serve')
    .description('run one member of a group that forms and keeps itself; the same line on each machine')
    .addHelpText(
      'after',
      '\nThe password of clients is in VEDETTE_PASSWORD, or in the file of --password-file.',
    );
  const { environment } = platform.processes;
  const add = (option: Option): void => {
    const variable = `VEDETTE_${option.name().toUpperCase().replaceAll('-', '_')}`;
    const value = environment[variable];
    const isOff = value !== undefined && (option.isBoolean() ? NO.test(value) : value === '');
    command.addOption(isOff ? option : option.env(variable));
  };
  [
    new Option(
      '--members <names>',
      'all members, as HOST or HOST:PORT with commas (default: one on loopback)',
    ),
    new Option('--dir <folder>', "this member's data and state").default('vedette-data'),
    new Option('--self <name>', 'this member in the list (default: by host name or address)'),
    new Option('--bind <address>', 'the addresses to listen on, with commas (default: those of its name)'),
    new Option('--port <port>', 'the port for clients of members without one')
      .argParser(portNumber)
      .default(CLIENT_PORT),
    new Option('--witness <names>', 'members that vote, and have no data'),
    new Option('--cluster', 'make shards of three, for clients of Redis Cluster'),
    new Option('--zone <name>', "this member's zone; the copies of a shard lie in different ones"),
    new Option(
      '--machine <name>',
      "the machine of this member's container, for status and as a missing zone",
    ),
    new Option('--shard <label>', 'make a shard only with members that have the same label'),
    new Option('--proxy-only', 'be no member, but a further address for clients of the group'),
    new Option('--config <file>', 'further directives of redis.conf'),
    new Option('--down-after <ms>', 'the time after which a silent master is replaced')
      .argParser(countFrom(LEAST_DOWN_AFTER_MS))
      .default(DEFAULT_DOWN_AFTER_MS),
    new Option(
      '--stop-wait <duration>',
      'at SIGTERM, go on for at most this time while the group needs this member',
    ).argParser(parseDuration),
    new Option('--password-file <file>', 'the password of clients; further lines are further passwords'),
    new Option('--cert <file>', "use TLS for all connections, with this member's certificate"),
    new Option('--cert-key <file>', 'its private key'),
    new Option('--cacert <file>', "the authority of the members' certificates"),
    new Option('--backup <place>', 'archive every write in a shared folder or in s3://bucket/prefix'),
    new Option('--backup-keep <duration>', 'how long moments stay restorable (default: 7d)').argParser(
      parseDuration,
    ),
    new Option('--replicate-from <host:port>', 'follow this server until `vedette group take-over`'),
    new Option('--source-user <name>', 'the user at that server'),
    new Option('--source-password-file <file>', 'its password, or VEDETTE_SOURCE_PASSWORD'),
    new Option('--source-tls', 'that server uses TLS'),
    new Option('--loglevel <level>', 'verbose adds all lines of the server and the proxy')
      .choices(['verbose', 'notice', 'warning', 'nothing'])
      .default('notice'),
    new Option('--log-format <format>').choices(['redis', 'json']).default('redis'),
  ].forEach(add);
  command.option('--password <password>', 'the password of clients; better in VEDETTE_PASSWORD');
  command.action(async (flags: ServeFlags) => {
    // As in all commands, the command line comes before the environment.
    if (flags.password !== undefined && command.getOptionValueSource('passwordFile') === 'env')
      command.setOptionValue('passwordFile', undefined);
    const { serve } = await import('./serve.js');
    onStatus(await serve(platform, flags));
  });
}
