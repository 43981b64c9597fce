/** Parses the command line of vedette-cli: redis-cli's options, up to `--` or the first argument that is not an option. */
import type { Credentials } from '../../client/credentials.js';
import { decodeEscaping } from '../../base/platform/surrogate-escape.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import { ClusterCommandLine } from './cluster/command-line.js';
import { durationMs } from './durations.js';
import { CliError } from './errors.js';
import { leadingInteger } from './number-parsing.js';
import { LOGIN_FLAGS, type LoginFlags } from './logins.js';
import { ModeOptions } from './mode-options.js';
import type { OutputMode } from './reply-format.js';
import { TlsOptions } from './tls-options.js';
import { isRedisUri, parseRedisUri } from './uri.js';

export interface CliOptions {
  host: string;
  port: number;
  socketPath: string | null;
  readonly loginFlags: LoginFlags;
  /** The logins as bytes, once the flags are resolved. The second one is tried if the first is absent or refused. */
  credentials: Credentials;
  sentinelCredentials: Credentials;
  promptsForPassword: boolean;
  database: number;
  /** `auto` prefers RESP3 if the server supports it. Null means that no option was given, which selects RESP2. */
  protocol: 2 | 3 | 'auto' | null;
  /** Null selects the output format from the type of the standard output. */
  output: OutputMode | null;
  elementDelimiter: string;
  replyDelimiter: string;
  /** Negative for no limit. */
  repeat: number;
  intervalMs: number;
  /** How long connecting may take, and how long the server may stay silent while a reply is due. Null for no limit. */
  timeoutMs: number | null;
  /** Standard input becomes the last argument. */
  lastArgumentFromInput: boolean;
  /** Standard input replaces the argument with this text. */
  inputTag: string | null;
  quotedInput: boolean;
  failsOnError: boolean;
  warnsOfPassword: boolean;
  showsPushes: boolean | null;
  followsRedirections: boolean;
  readonly cluster: ClusterCommandLine;
  readonly modes: ModeOptions;
  readonly tls: TlsOptions;
  /** The remaining arguments: the command to send. */
  command: string[];
}

export type ParsedCommandLine =
  | { readonly kind: 'run'; readonly options: CliOptions }
  | { readonly kind: 'help' }
  | { readonly kind: 'version' };

type Flag = (options: CliOptions) => void;
type Setting = (options: CliOptions, value: string) => void;

/** The maximum delay of a Node timer. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** Options without a value. */
const FLAGS: Readonly<Record<string, Flag>> = {
  '-x': (options) => (options.lastArgumentFromInput = true),
  '-e': (options) => (options.failsOnError = true),
  '-c': (options) => (options.followsRedirections = true),
  '-2': (options) => useProtocol(options, 2),
  '-3': (options) => useProtocol(options, 3),
  '--raw': (options) => (options.output = 'raw'),
  '--no-raw': (options) => (options.output = 'terminal'),
  '--csv': (options) => (options.output = 'csv'),
  '--json': (options) => useJson(options, 'json'),
  '--quoted-json': (options) => useJson(options, 'quoted-json'),
  '--quoted-input': (options) => (options.quotedInput = true),
  '--no-auth-warning': (options) => (options.warnsOfPassword = false),
  '--askpass': (options) => (options.promptsForPassword = true),
};

/** Options with a value. */
const SETTINGS: Readonly<Record<string, Setting>> = {
  '-h': (options, value) => (isRedisUri(value) ? useUri(options, value) : (options.host = value)),
  '-p': (options, value) => (options.port = portNumber(value)),
  '-s': (options, value) => (options.socketPath = value),
  '-r': (options, value) => (options.repeat = leadingInteger(value)),
  '-i': (options, value) =>
    (options.intervalMs = durationMs(value) ?? (Number.parseFloat(value) || 0) * 1000),
  '-t': (options, value) => (options.timeoutMs = timeoutMsOf(value)),
  '-n': (options, value) => (options.database = leadingInteger(value)),
  '-a': (options, value) => (options.loginFlags.password = value),
  '--pass': (options, value) => (options.loginFlags.password = value),
  ...Object.fromEntries(
    LOGIN_FLAGS.map(([flag, field]): [string, Setting] => [
      flag,
      (options, value) => (options.loginFlags[field] = value),
    ]),
  ),
  '-u': useUri,
  '-X': (options, value) => (options.inputTag = value),
  '-d': (options, value) => (options.elementDelimiter = bytesFromText(value)),
  '-D': (options, value) => (options.replyDelimiter = bytesFromText(value)),
  '--show-pushes': (options, value) => (options.showsPushes = !/^n/i.test(value)),
};

/** The options of redis-cli that this program does not support, with the reasons. */
const UNSUPPORTED_OPTIONS: Readonly<Record<string, string>> = {
  '--ldb': 'the Lua debugger is not supported',
  '--ldb-sync-mode': 'the Lua debugger is not supported',
};

/** @throws CliError when an option is unknown, has no value, or excludes another option */
export function parseCommandLine(args: readonly string[]): ParsedCommandLine {
  const options = defaultOptions();
  let i = 0;
  for (; i < args.length; i++) {
    const name = args[i]!;
    const consumed =
      options.cluster.parseOption(args, i) ||
      options.modes.parseOption(args, i) ||
      options.tls.parseOption(args, i);
    if (consumed > 0) {
      i += consumed - 1;
      continue;
    }
    if (name === '--') {
      i++;
      break;
    }
    if (!name.startsWith('-')) break;
    const isLast = i === args.length - 1;
    if (name === '--help' || (name === '-h' && isLast)) return { kind: 'help' };
    if (name === '-v' || name === '--version') return { kind: 'version' };
    if (Object.hasOwn(FLAGS, name)) FLAGS[name]!(options);
    else if (Object.hasOwn(SETTINGS, name) && !isLast) SETTINGS[name]!(options, args[++i]!);
    else if (Object.hasOwn(UNSUPPORTED_OPTIONS, name))
      throw new CliError(`${name}: ${UNSUPPORTED_OPTIONS[name]}, use redis-cli`);
    else if (!parseJoinedOption(options, name))
      throw new CliError(`Unrecognized option or bad number of args for: '${name}'`);
  }
  if (options.lastArgumentFromInput && options.inputTag !== null) {
    throw new CliError('Options -x and -X are mutually exclusive.');
  }
  if (options.socketPath !== null && options.followsRedirections) {
    throw new CliError('Options -c and -s are mutually exclusive.');
  }
  options.modes.check();
  options.cluster.replaceUris((uri) => useUri(options, uri));
  if (options.cluster.replaceSourceUri()) options.tls.isOn = true;
  // The warning concerns passwords on the command line, which other users of the machine can see.
  options.warnsOfPassword &&=
    (options.loginFlags.password ?? options.loginFlags.sentinelPassword) !== undefined;
  options.command = args.slice(i).map(bytesFromText);
  return { kind: 'run', options };
}

/** Parses `--name=value`, which the commands of `vedette` accept too. Returns false for any other argument. */
function parseJoinedOption(options: CliOptions, word: string): boolean {
  const [, name, value] = /^(--[^=]+)=(.*)$/s.exec(word) ?? [];
  if (name === undefined || value === undefined) return false;
  if (!Object.hasOwn(SETTINGS, name)) return options.tls.parseOption([name, value], 0) === 2;
  SETTINGS[name]!(options, value);
  return true;
}

function defaultOptions(): CliOptions {
  return {
    host: '127.0.0.1',
    port: 6379,
    socketPath: null,
    loginFlags: {},
    credentials: {},
    sentinelCredentials: {},
    promptsForPassword: false,
    database: 0,
    protocol: null,
    output: null,
    elementDelimiter: '\n',
    replyDelimiter: '\n',
    repeat: 1,
    intervalMs: 0,
    timeoutMs: null,
    lastArgumentFromInput: false,
    inputTag: null,
    quotedInput: false,
    failsOnError: false,
    warnsOfPassword: true,
    showsPushes: null,
    followsRedirections: false,
    cluster: new ClusterCommandLine(),
    modes: new ModeOptions(),
    tls: new TlsOptions(),
    command: [],
  };
}

function useJson(options: CliOptions, mode: OutputMode): void {
  options.output = mode;
  // JSON can represent maps, so RESP3 is preferred unless the user chose a protocol.
  options.protocol ??= 'auto';
}

function useProtocol(options: CliOptions, protocol: 2 | 3): void {
  const { protocol: earlier } = options;
  if (typeof earlier === 'number' && earlier !== protocol) {
    throw new CliError('Options -2 and -3 are mutually exclusive.');
  }
  options.protocol = protocol;
}

function useUri(options: CliOptions, uri: string): void {
  const parts = parseRedisUri(uri);
  if (parts.hasTls === true) options.tls.isOn = true;
  options.host = parts.host ?? options.host;
  options.port = parts.port === undefined ? options.port : portNumber(String(parts.port));
  if (parts.username !== undefined) options.loginFlags.user = decodeEscaping(parts.username);
  if (parts.password !== undefined) options.loginFlags.password = decodeEscaping(parts.password);
  options.database = parts.database ?? options.database;
}

function portNumber(text: string): number {
  const port = /^[0-9]{1,5}$/.test(text) ? Number(text) : NaN;
  if (!(port <= 65535)) throw new CliError('Invalid server port.');
  return port;
}

function timeoutMsOf(text: string): number | null {
  const withUnitMs = durationMs(text);
  if (withUnitMs === null && !/^([0-9]+(?:\.[0-9]*)?|\.[0-9]+)$/.test(text))
    throw new CliError('Invalid connection timeout for -t.');
  const ms = withUnitMs ?? Number(text) * 1000;
  return ms === 0 ? null : Math.min(Math.max(1, Math.round(ms)), MAX_TIMEOUT_MS);
}
