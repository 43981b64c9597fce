/**
 * Builds the settings of a topology from the user's `redis.conf` and `sentinel.conf`. Members never get these files, only new lines built
 * from the arguments that passed the allow-list.
 */
import { DIRECTIVES } from '../../../base/config/directives/index.js';
import type { Platform } from '../../../base/platform/platform.js';
import { quoteArg, bytesFromText, toLowerAscii } from '../../../base/resp/ascii.js';
import { LabError } from '../errors.js';
import {
  CONTROL_USER,
  controlUserLine,
  defaultPassword,
  lastValue,
  needsLogin,
  type Access,
  type LineArgs,
} from './imported-logins.js';
import type { Sources } from './config-line-diagnosis.js';
import { filterLines, type FilteredFile } from './config-line-filter.js';
import { badLine, readSourceFile, type SourceFile, type SourceLine } from './config-file-reader.js';

export interface ConfigurationFiles {
  readonly config?: string;
  readonly sentinelConfig?: string;
  /** The master to take from the sentinel's file. Default: the first one. */
  readonly masterName?: string;
}

export interface MonitoredMaster {
  readonly masterName: string;
  readonly quorum: number;
  readonly downAfterMs: number;
  readonly failoverTimeoutMs: number;
  readonly parallelSyncs: number;
}

export interface ImportedConfiguration {
  /** The lines for servers and for sentinels omit the timeouts below, because a flag may override those. */
  readonly serverLines: readonly LineArgs[];
  readonly sentinelLines: readonly LineArgs[];
  /** Null without a sentinel's file. */
  readonly master: MonitoredMaster | null;
  /** Null unless the server's file is that of a cluster node. */
  readonly nodeTimeoutMs: number | null;
  readonly access: Access;
  readonly sources: Sources;
  /** All files that were read, also included ones. */
  readonly paths: readonly string[];
  /** Equal for files that have the same settings. */
  readonly digest: string;
  /** Sentences that describe every difference from the user's files. They quote no values, which may be secret. */
  readonly notes: readonly string[];
}

/** A file without these lines has the defaults of Redis, not the short times of `vedette up`. */
const MASTER_DEFAULTS = {
  'down-after-milliseconds': 30_000,
  'failover-timeout': 180_000,
  'parallel-syncs': 1,
};
const NODE_TIMEOUT = 'cluster-node-timeout';
const CONTROL_PASSWORD_LENGTH = 32;
const NO_FILE: SourceFile = { lines: [], paths: [], missing: [] };

/** Null if no file is given. @throws LabError BAD_CONFIGURATION */
export function importConfiguration(
  { disk, random, hash }: Pick<Platform, 'disk' | 'random' | 'hash'>,
  { config, sentinelConfig, masterName }: ConfigurationFiles,
): ImportedConfiguration | null {
  if (config === undefined && sentinelConfig === undefined) return null;
  const serverFile = config === undefined ? NO_FILE : readSourceFile(disk, config);
  const sentinelFile = sentinelConfig === undefined ? NO_FILE : readSourceFile(disk, sentinelConfig);
  const monitor = sentinelConfig === undefined ? null : monitorIn(sentinelFile, sentinelConfig, masterName);
  const server = filterLines(serverFile.lines, null);
  const sentinel = filterLines(sentinelFile.lines, monitor?.name ?? '');
  const setting = (name: keyof typeof MASTER_DEFAULTS): number =>
    Number(lastValue(sentinel.kept, 'sentinel', name) ?? MASTER_DEFAULTS[name]);
  const master = monitor && {
    masterName: monitor.name,
    quorum: monitor.quorum,
    downAfterMs: setting('down-after-milliseconds'),
    failoverTimeoutMs: setting('failover-timeout'),
    parallelSyncs: setting('parallel-syncs'),
  };
  const password = random.hex(CONTROL_PASSWORD_LENGTH);
  const serverLines = config === undefined ? loginOfSentinels(sentinel.kept) : server.kept;
  const logins = missingLogins(
    serverLines,
    sentinel.kept,
    master?.masterName ?? masterName ?? 'mymaster',
    password,
  );
  return {
    serverLines: [...serverLines.filter(([name]) => name !== NODE_TIMEOUT), ...logins.server],
    sentinelLines: [
      ...sentinel.kept.filter(
        ([name, setting]) => name !== 'sentinel' || !Object.hasOwn(MASTER_DEFAULTS, setting),
      ),
      ...logins.sentinel,
    ],
    master,
    nodeTimeoutMs: nodeTimeoutIn(serverFile, server),
    access: {
      control: { username: CONTROL_USER, password },
      passwords: { server: defaultPassword(serverLines), sentinel: defaultPassword(sentinel.kept) },
    },
    sources: {
      server: serverFile.lines,
      sentinel: sentinelFile.lines.filter((line) => !isMonitor(line) || line.args[2] === monitor?.name),
    },
    paths: [...serverFile.paths, ...sentinelFile.paths],
    digest: hash.sha256Hex(JSON.stringify([server.kept, sentinel.kept, master])),
    notes: [
      ...notesOn(config, serverFile, server),
      ...notesOn(sentinelConfig, sentinelFile, sentinel),
      ...(monitor?.notes ?? []),
      ...serverFile.lines.flatMap(overruledBlocker),
      ...(sentinelConfig !== undefined && renamesConfig(server.kept) && !renamesConfig(sentinel.kept)
        ? [
            `${config} renames CONFIG, and ${sentinelConfig} does not. Redis's sentinels cannot fail over then, although Vedette's can.`,
          ]
        : []),
      ...(config !== undefined && logins.lacksMasterauth
        ? [`${config} has no masterauth, so a replica with this file could not log in. Here it does.`]
        : []),
      ...(sentinelConfig !== undefined && logins.lacksAuthPass
        ? [`${sentinelConfig} has no auth-pass, so a sentinel with this file could not log in. Here it does.`]
        : []),
    ],
  };
}

/** Formats lines for a member's configuration. Each argument is quoted again, so that none can inject a line. */
export function textOfLines(lines: readonly LineArgs[]): string[] {
  return lines.map((args) => args.map(quoteArg).join(' '));
}

/** A note on a line that the members do not get, and that would keep them from replicating or failing over. */
function overruledBlocker({ args: [name, value = ''], location }: SourceLine): string[] {
  if (name === 'rename-command' && /^(psync|replconf)$/i.test(value))
    return [
      `${location} renames ${value.toUpperCase()}, so a server with this file could have no replicas. Here it does.`,
    ];
  if (/^(replica|slave)-priority$/.test(name) && value === '0')
    return [
      `${location} has ${name} 0, so sentinels would never promote a server with this file. Here they do.`,
    ];
  return [];
}

function isMonitor({ args }: SourceLine): boolean {
  return args[0] === 'sentinel' && toLowerAscii(args[1] ?? '') === 'monitor';
}

function monitorIn({ lines }: SourceFile, path: string, wanted: string | undefined) {
  const monitors = lines.filter(isMonitor);
  const line = monitors.find(({ args }) => wanted === undefined || args[2] === bytesFromText(wanted));
  if (line === undefined) {
    const missing = `sentinel monitor${wanted === undefined ? '' : ` ${wanted}`}`;
    throw new LabError('BAD_CONFIGURATION', `${path} has no line '${missing}'`);
  }
  const [, , name, , , quorum] = line.args;
  if (line.args.length !== 6 || !/^[1-9][0-9]{0,2}$/.test(quorum))
    throw badLine(line, 'sentinel monitor takes a name, a host, a port and a quorum');
  if (quoteArg(name) !== name)
    throw badLine(line, "the master's name must be ASCII without blanks and quotes");
  const others = [...new Set(monitors.map(({ args }) => quoteArg(args[2] ?? '')))].filter(
    (each) => each !== name,
  );
  const notes =
    others.length === 0
      ? []
      : [`${path}: the master is ${name}. --master-name chooses another one: ${others.join(', ')}.`];
  return { name, quorum: Number(quorum), notes };
}

function renamesConfig(lines: readonly LineArgs[]): boolean {
  return lines.some(
    (args) => args.includes('rename-command') && toLowerAscii(args.at(-2) ?? '') === 'config',
  );
}

function nodeTimeoutIn({ lines }: SourceFile, { kept }: FilteredFile): number | null {
  const given = lastValue(kept, NODE_TIMEOUT);
  if (given !== undefined) return Number(given);
  const all = lines.map(({ args }) => args);
  const isNode = toLowerAscii(lastValue(all, 'cluster-enabled') ?? '') === 'yes';
  return isNode ? DIRECTIVES[NODE_TIMEOUT].defaultValue : null;
}

/** Without a server's file, the servers accept the login that the sentinels use. */
function loginOfSentinels(lines: readonly LineArgs[]): LineArgs[] {
  const [user, password] = [
    lastValue(lines, 'sentinel', 'auth-user'),
    lastValue(lines, 'sentinel', 'auth-pass'),
  ];
  if (password === undefined) return [];
  if (user === undefined || user === 'default') return [['requirepass', password]];
  return [['user', user, 'on', `>${password}`, '~*', '&*', '+@all']];
}

/** Adds the ACL user that controls the topology. Members also use it for their links if the files have no login for those. */
function missingLogins(
  server: readonly LineArgs[],
  sentinel: readonly LineArgs[],
  masterName: string,
  password: string,
) {
  const lacks = (value: string | undefined): boolean => (value ?? '') === '';
  const lacksMasterauth = needsLogin(server) && lacks(lastValue(server, 'masterauth'));
  const lacksAuthPass = needsLogin(server) && lacks(lastValue(sentinel, 'sentinel', 'auth-pass'));
  const lacksSentinelPass = needsLogin(sentinel) && lacks(lastValue(sentinel, 'sentinel', 'sentinel-pass'));
  const login = (isMissing: boolean, userArgs: LineArgs, passwordArgs: LineArgs): LineArgs[] =>
    isMissing
      ? [
          [...userArgs, CONTROL_USER],
          [...passwordArgs, password],
        ]
      : [];
  return {
    lacksMasterauth,
    lacksAuthPass,
    server: [controlUserLine(password), ...login(lacksMasterauth, ['masteruser'], ['masterauth'])],
    sentinel: [
      controlUserLine(password),
      ...login(lacksAuthPass, ['sentinel', 'auth-user', masterName], ['sentinel', 'auth-pass', masterName]),
      ...login(lacksSentinelPass, ['sentinel', 'sentinel-user'], ['sentinel', 'sentinel-pass']),
    ],
  };
}

function notesOn(
  path: string | undefined,
  { missing }: SourceFile,
  { replaced, leftOut }: FilteredFile,
): string[] {
  return [
    ...(replaced.length === 0
      ? []
      : [`${path}: replaced by the topology's own settings: ${replaced.join(', ')}.`]),
    ...(leftOut.length === 0 ? [] : [`${path}: left out: ${leftOut.join(', ')}.`]),
    ...missing.map(
      (file) => `${path}: ${file} was not found, so its lines are missing. Put a copy beside ${path}.`,
    ),
  ];
}
