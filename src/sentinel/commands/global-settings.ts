/** SENTINEL CONFIG GET and SET: the sentinel's global settings. */
import type { ServerConfig } from '../../base/config/server-config.js';
import { isWord } from '../../base/resp/ascii.js';
import { matchesGlob } from '../../base/resp/glob.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandHandler } from '../../engine/server/dispatch/command.js';
import { parseHostVerification, type SentinelOptions } from '../configuration/configuration.js';
import { okWhenSaved, subcommand, type SubcommandGroup } from './subcommand.js';

const USAGE =
  'ERR Only SENTINEL CONFIG GET <param> [<param> <param> ...]/ SET <param> <value> [<param> <value> ...] are supported.';

export const globalSettingsSubcommands: SubcommandGroup = (sentinel) => [
  subcommand(
    'config',
    configHandler(sentinel, (client, names) => {
      if (names.some((name) => name.startsWith('sentinel-'))) sentinel.links.reconnectPeers();
      sentinel.rulesChanged();
      okWhenSaved(client, sentinel);
    }),
  ),
];

interface Settings {
  readonly options: SentinelOptions;
  readonly config: ServerConfig;
}

/** Gets the names of the changed settings, and replies. */
type OnSet = (client: Client, names: readonly string[]) => void;

export function configHandler(sentinel: Settings, onSet: OnSet): CommandHandler {
  return (client, request) => {
    const args = request.texts();
    if (isWord(args[2], 'get') && args.length >= 4) getSettings(client, sentinel, args.slice(3));
    else if (isWord(args[2], 'set') && args.length >= 5) setSettings(client, sentinel, args.slice(3), onSet);
    else client.reply.error(USAGE);
  };
}

interface Setting {
  readonly name: string;
  readonly get: (sentinel: Settings) => string;
  readonly accepts: (value: string) => boolean;
  readonly set: (sentinel: Settings, value: string) => void;
}

type KeysOf<Type> = {
  [Key in keyof SentinelOptions]: Type extends SentinelOptions[Key] ? Key : never;
}[keyof SentinelOptions];

function flag(name: string, key: KeysOf<boolean>): Setting {
  return {
    name,
    get: ({ options }) => (options[key] ? 'yes' : 'no'),
    accepts: (value) => isWord(value, 'yes') || isWord(value, 'no'),
    set: ({ options }, value) => {
      options[key] = isWord(value, 'yes');
    },
  };
}

function text(name: string, key: KeysOf<string>): Setting {
  return {
    name,
    get: ({ options }) => options[key],
    accepts: () => true,
    set: (sentinel, value) => {
      sentinel.options[key] = value;
    },
  };
}

const LOG_LEVELS = ['debug', 'verbose', 'notice', 'warning', 'nothing'];

const SETTINGS: readonly Setting[] = [
  flag('resolve-hostnames', 'resolveHostnames'),
  flag('announce-hostnames', 'announceHostnames'),
  {
    name: 'tls-verify-hostnames',
    get: ({ options }) => options.tlsVerifyHostnames,
    accepts: (value) => parseHostVerification(value) !== undefined,
    set: ({ options }, value) => {
      options.tlsVerifyHostnames = parseHostVerification(value)!;
    },
  },
  text('announce-ip', 'announceIp'),
  {
    name: 'announce-port',
    get: ({ options }) => String(options.announcePort),
    accepts: (value) => {
      const port = parseSafeInteger(value);
      return port >= 0 && port <= 65535;
    },
    set: ({ options }, value) => {
      options.announcePort = parseSafeInteger(value);
    },
  },
  text('sentinel-user', 'sentinelUser'),
  text('sentinel-pass', 'sentinelPass'),
  {
    name: 'loglevel',
    get: ({ config }) => config.get(['loglevel'])[0]?.[1] ?? '',
    accepts: (value) => LOG_LEVELS.some((level) => isWord(value, level)),
    set: ({ config }, value) =>
      config.set([['loglevel', value]], { protectedAllowed: true, loading: false }, () => undefined),
  },
];

function getSettings({ reply }: Client, sentinel: Settings, patterns: readonly string[]): void {
  const found = new Set<Setting>();
  for (const pattern of patterns) {
    for (const setting of SETTINGS) if (matchesGlob(pattern, setting.name, true)) found.add(setting);
  }
  reply.mapHeader(found.size);
  for (const setting of found) {
    reply.bulk(setting.name);
    reply.bulk(setting.get(sentinel));
  }
}

/** Checks all pairs before it applies the first. */
function setSettings(client: Client, sentinel: Settings, args: readonly string[], onSet: OnSet): void {
  const changes = new Map<Setting, string>();
  for (let i = 0; i < args.length; i += 2) {
    const error = checkPair(args[i], args[i + 1], changes);
    if (error !== null) return client.reply.error(error);
  }
  for (const [setting, value] of changes) setting.set(sentinel, value);
  onSet(
    client,
    [...changes.keys()].map(({ name }) => name),
  );
}

function checkPair(name: string, value: string | undefined, changes: Map<Setting, string>): string | null {
  const setting = SETTINGS.find((each) => isWord(name, each.name));
  if (setting === undefined) return `ERR Invalid argument '${name}' to SENTINEL CONFIG SET`;
  if (changes.has(setting)) return `ERR Duplicate argument '${name}' to SENTINEL CONFIG SET`;
  if (value === undefined) return `ERR Missing argument '${name}' value`;
  if (!setting.accepts(value)) return `ERR Invalid value '${value}' to SENTINEL CONFIG SET '${name}'`;
  changes.set(setting, value);
  return null;
}

/** SENTINEL FLUSHCONFIG: writes the configuration file. */
export const flushSubcommands: SubcommandGroup = (sentinel) => [
  subcommand('flushconfig', (client) => okWhenSaved(client, sentinel)),
];
