/**
 * The DEBUG command: helps to test the server. The directive `enable-debug-command` permits it.
 *
 * As in Redis, its subcommands are not in the command table. Other parts of the server (persistence, the
 * cluster) register subcommands of their own, such as RELOAD and LOADAOF.
 */
import { TypeCode } from '../../../data/keyspace/value.js';
import { typeOf } from '../../../data/value-types/index.js';
import { setText, textOf } from '../../../data/value-types/string/string.js';
import type { Request } from '../../../base/resp/request.js';
import { isWord, quoteBytes, toLowerAscii } from '../../../base/resp/ascii.js';
import { parseDouble } from '../../../base/resp/numbers.js';
import type { Client } from '../../server/clients/client.js';
import { isLocal } from '../../server/clients/clients.js';
import type { CommandHandler, CommandSpec } from '../../server/dispatch/command.js';
import { integerArgument } from '../arguments.js';
import { DATABASE_OUT_OF_RANGE, NO_SUCH_KEY } from '../error-texts.js';
import { writeHelp } from '../help.js';
import { subcommandError } from '../subcommand-error.js';
import { digestOfDatabases, digestOfEntry } from './digest.js';
import { EXAMPLE_TYPES, writeExample } from './protocol.js';
import type { Entry } from '../../../data/keyspace/entry.js';
import { hashKey } from '../../../data/keyspace/store/key-hash.js';

/** The base of the addresses, so that they look like pointers. */
const BASE = 0x7f0000000000;

const NOT_ALLOWED =
  'ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.';

interface Subcommand {
  /** The minimum and the maximum number of arguments after the subcommand's name. */
  readonly from: number;
  readonly to: number;
  readonly usage: string;
  readonly effect: string;
  readonly handler: CommandHandler;
}

function sleep(client: Client, request: Request): void {
  const seconds = parseDouble(request.text(2));
  client.server.platform.processes.blockingSleep(Number.isNaN(seconds) ? 0 : seconds * 1000);
  client.reply.ok();
}

function digest({ reply, server }: Client): void {
  reply.simple(digestOfDatabases(server.keyspace.databases, server.platform.hash));
}

function digestValues({ reply, server, database }: Client, request: Request): void {
  const keys = request.texts(2);
  reply.arrayHeader(keys.length);
  for (const key of keys) reply.simple(digestOfEntry(database.named(key).forPeek(), server.platform.hash));
}

function describeObject({ reply, server, database }: Client, request: Request): void {
  // An expired key is shown too, because a replica keeps it until its master deletes it.
  const entry = database.get(request.text(2));
  if (entry === undefined) return reply.error(NO_SUCH_KEY);
  const idleSeconds = Math.max(0, (Math.floor(server.keyspace.nowMs / 1000) & 0xffffff) - entry.access);
  reply.simple(
    `Value at:${addressOfValue(entry)} refcount:1 encoding:${typeOf(entry).encoding(entry)} ` +
      `serializedlength:${entry.sizeBytes} lru:${entry.access} lru_seconds_idle:${idleSeconds}`,
  );
}

/** Creates string keys without propagating them to replicas. Existing keys stay unchanged. */
function populate(client: Client, request: Request): void {
  const args = request.texts();
  const { database, reply } = client;
  const count = integerArgument(client, args[2]);
  const prefix = args[3] ?? 'key';
  const size = args[4] === undefined ? 0 : integerArgument(client, args[4]);
  if (Number.isNaN(count) || Number.isNaN(size)) return;
  if (count < 0 || size < 0) return reply.error('ERR value is out of range, must be positive');
  for (let i = 0; i < count; i++) {
    const entry = database.named(`${prefix}:${i}`).forWrite();
    if (entry.exists) continue;
    const value = `value:${i}`;
    entry.makeWritable(TypeCode.String);
    setText(entry, size === 0 ? value : value.slice(0, size).padEnd(size, '\0'));
    entry.touch();
  }
  reply.ok();
}

function protocol({ reply }: Client, request: Request): void {
  if (writeExample(reply, toLowerAscii(request.text(2)))) return;
  reply.error(`ERR Wrong protocol type name. Please use one of the following: ${EXAMPLE_TYPES.join('|')}`);
}

function hashTableStatistics(client: Client, request: Request): void {
  const { server, reply } = client;
  const index = integerArgument(client, request.text(2));
  if (Number.isNaN(index)) return;
  const database = server.keyspace.databases[index];
  if (database === undefined) return reply.error(DATABASE_OUT_OF_RANGE);
  const describe = (name: string, size: number): string =>
    `[${name}]\nHash table 0 stats (main hash table):\n table size: ${size}\n number of elements: ${size}\n`;
  reply.verbatim(
    'txt',
    describe('Dictionary HT', database.size) + describe('Expires HT', database.expiringSize),
  );
}

function hashTableStatisticsOfKey({ reply, database }: Client, request: Request): void {
  const entry = database.at(request, 2).forPeek();
  if (!entry.exists) return reply.error(NO_SUCH_KEY);
  const encoding = typeOf(entry).encoding(entry);
  if (encoding !== 'hashtable' && encoding !== 'skiplist')
    return reply.error('ERR The value stored at the specified key is not represented using an hash table');
  reply.verbatim(
    'txt',
    `Hash table 0 stats (main hash table):\n table size: ${entry.size}\n number of elements: ${entry.size}\n`,
  );
}

/** Redis prints the bytes of its listpack. Vedette's packed form is different, so the server log gets the content instead. */
function logListpack({ reply, server, database }: Client, request: Request): void {
  const entry = database.at(request, 2).forPeek();
  if (!entry.exists) return reply.error(NO_SUCH_KEY);
  const type = typeOf(entry);
  if (!type.encoding(entry).startsWith('listpack')) return reply.error('ERR Not a listpack encoded object.');
  for (const args of type.commands(entry.key, entry))
    server.log.notice(args.map((word) => quoteBytes(word)).join(' '));
  reply.simple('Listpack content written to the log');
}

function writeToLog({ reply, server }: Client, request: Request): void {
  server.log.warning(`DEBUG LOG: ${request.text(2)}`);
  reply.ok();
}

/** A switch that is 0 or 1. */
function switching(set: (client: Client, enabled: boolean) => void): CommandHandler {
  return (client, request) => {
    set(client, request.text(2) !== '0');
    client.reply.ok();
  };
}

/** For subcommands that Redis's tests send, but that have nothing to change in this server. */
function ignored({ reply }: Client): void {
  reply.ok();
}

const SUBCOMMANDS: ReadonlyMap<string, Subcommand> = new Map<string, Subcommand>([
  [
    'digest',
    { from: 0, to: 0, usage: 'DIGEST', effect: 'Show a digest of the whole dataset.', handler: digest },
  ],
  [
    'digest-value',
    {
      from: 1,
      to: Infinity,
      usage: 'DIGEST-VALUE <key> [<key> ...]',
      effect: 'Show digests of values.',
      handler: digestValues,
    },
  ],
  [
    'error',
    {
      from: 1,
      to: 1,
      usage: 'ERROR <text>',
      effect: 'Answer with an error.',
      handler: (client, request) => client.reply.error(request.text(2)),
    },
  ],
  [
    'htstats',
    {
      from: 1,
      to: 2,
      usage: 'HTSTATS <db>',
      effect: 'Show the sizes of a database.',
      handler: hashTableStatistics,
    },
  ],
  [
    'htstats-key',
    {
      from: 1,
      to: 2,
      usage: 'HTSTATS-KEY <key> [full]',
      effect: 'Show the size of a value that is kept as a hash table.',
      handler: hashTableStatisticsOfKey,
    },
  ],
  [
    'listpack',
    {
      from: 1,
      to: 1,
      usage: 'LISTPACK <key>',
      effect: 'Write the content of a small value to the log.',
      handler: logListpack,
    },
  ],
  ['log', { from: 1, to: 1, usage: 'LOG <text>', effect: 'Write a line to the log.', handler: writeToLog }],
  [
    'object',
    { from: 1, to: 2, usage: 'OBJECT <key>', effect: 'Show how a value is kept.', handler: describeObject },
  ],
  [
    'pause-cron',
    {
      from: 1,
      to: 1,
      usage: 'PAUSE-CRON <0|1>',
      effect: 'Stop periodic work.',
      handler: switching(({ server }, enabled) => {
        server.cronPaused = enabled;
      }),
    },
  ],
  [
    'populate',
    {
      from: 1,
      to: 3,
      usage: 'POPULATE <count> [<prefix>] [<size>]',
      effect: 'Make string keys, without telling replicas.',
      handler: populate,
    },
  ],
  [
    'protocol',
    {
      from: 1,
      to: 1,
      usage: 'PROTOCOL <type>',
      effect: `Answer with a reply of a type: ${EXAMPLE_TYPES.join(', ')}.`,
      handler: protocol,
    },
  ],
  [
    'quicklist-packed-threshold',
    {
      from: 1,
      to: 1,
      usage: 'QUICKLIST-PACKED-THRESHOLD <size>',
      effect: 'Do nothing: lists have no such nodes.',
      handler: ignored,
    },
  ],
  [
    'replybuffer',
    {
      from: 2,
      to: 2,
      usage: 'REPLYBUFFER <option> <value>',
      effect: 'Do nothing: clients have no reply buffer of their own.',
      handler: ignored,
    },
  ],
  [
    'set-active-expire',
    {
      from: 1,
      to: 1,
      usage: 'SET-ACTIVE-EXPIRE <0|1>',
      effect: 'Leave expired keys in place until they are accessed, or not.',
      handler: switching(({ server }, enabled) => {
        server.activeExpiry.enabled = enabled;
      }),
    },
  ],
  [
    'sleep',
    { from: 1, to: 1, usage: 'SLEEP <seconds>', effect: 'Stand still, with everything.', handler: sleep },
  ],
  [
    'stringmatch-test',
    { from: 0, to: Infinity, usage: 'STRINGMATCH-TEST', effect: 'Do nothing.', handler: ignored },
  ],
]);

function help(client: Client): void {
  writeHelp(
    client,
    'debug',
    [...SUBCOMMANDS.values()].map(({ usage, effect }) => [usage, effect]),
  );
}

function isAllowed({ server, connection }: Client): boolean {
  const permission = server.config.values['enable-debug-command'];
  return permission === 'yes' || (permission === 'local' && connection !== null && isLocal(connection));
}

function debug(client: Client, request: Request): void {
  const args = request.texts();
  const { reply, server } = client;
  if (!isAllowed(client)) return reply.error(NOT_ALLOWED);
  if (isWord(args[1], 'help')) {
    help(client);
    return;
  }
  const name = toLowerAscii(args[1]);
  const registered = server.debugSubcommands.get(name);
  if (registered !== undefined) {
    registered(client, request);
    return;
  }
  const subcommand = SUBCOMMANDS.get(name);
  const given = args.length - 2;
  if (subcommand === undefined || given < subcommand.from || given > subcommand.to) {
    reply.error(subcommandError('debug', args[1]));
  } else {
    subcommand.handler(client, request);
  }
}

export const debugCommand: CommandSpec = {
  name: 'debug',
  summary: 'Helps to test the server; not for use otherwise.',
  since: '1.0.0',
  group: 'server',
  complexity: 'Depends on the subcommand',
  arity: -2,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  handler: debug,
};

/**
 * The "address" that DEBUG OBJECT shows. Tests need a text that stays the same while a value is changed in place and
 * differs after another value has replaced it.
 */
function addressOfValue(entry: Entry): string {
  const encoding = typeOf(entry).encoding(entry);
  // Redis changes all values in place except embedded strings.
  const content = encoding === 'embstr' ? textOf(entry) : encoding;
  const { hashSeed } = entry.limits;
  return (BASE + ((hashKey(entry.key, hashSeed) + hashKey(content, hashSeed)) >>> 0) * 16).toString(16);
}
