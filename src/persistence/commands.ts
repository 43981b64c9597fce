/** SAVE, BGSAVE, LASTSAVE, DUMP, RESTORE, and DEBUG RELOAD. */

import { parseInteger } from '../commands/arguments.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../commands/error-texts.js';
import { notify } from '../commands/lookups.js';
import { isError } from '../platform/is-error.js';
import { isWord, toLowerAscii } from '../resp/ascii.js';
import type { Client } from '../server/clients/client.js';
import {
  keyAt,
  type CommandHandler,
  type CommandSpec,
  type LongArgumentFinder,
} from '../server/dispatch/command.js';
import { EventClass } from '../server/keys/notifications.js';
import { markFor } from './access-marks.js';
import { DATASET_LOST } from './dataset-loss.js';
import { LargePayloads } from './large-payloads.js';
import { loadFileSync } from './loading/file-load.js';
import type { Persistence } from './persistence.js';
import { DumpDecoder, encodeDumpPayload } from './rdb/dump-payload.js';

const IN_PROGRESS = 'ERR Background save already in progress';
const AOF_IN_PROGRESS =
  "ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a " +
  'BGSAVE whenever possible.';

export function persistenceCommands(persistence: Persistence): CommandSpec[] {
  const decoder = new DumpDecoder();
  const largePayloads = new LargePayloads(persistence);
  const findLongArgument: LongArgumentFinder = (client, request) =>
    LargePayloads.isLarge(request) && typeof optionsFor(client, request.texts()) !== 'string'
      ? largePayloads.find(client, request)
      : null;
  return [
    {
      name: 'save',
      summary: 'Saves the dataset to the snapshot file and blocks all clients meanwhile.',
      since: '1.0.0',
      group: 'server',
      complexity: 'O(N) in the number of keys',
      arity: 1,
      flags: ['admin', 'noscript', 'no_async_loading', 'no_multi'],
      handler: (client) => save(persistence, client),
    },
    {
      name: 'bgsave',
      syntax: '[operation<SCHEDULE^3.2.2|CANCEL^8.1.0>]',
      summary: 'Saves the dataset to the snapshot file in the background.',
      since: '1.0.0',
      changes: ['3.2.2 the option `SCHEDULE`', '8.1.0 the option `CANCEL`'],
      group: 'server',
      complexity: 'O(1)',
      arity: -1,
      flags: ['admin', 'noscript', 'no_async_loading'],
      handler: (client, request) => backgroundSave(persistence, client, request.texts()),
    },
    {
      name: 'lastsave',
      summary: 'Returns the time of the last successful save.',
      since: '1.0.0',
      group: 'server',
      complexity: 'O(1)',
      arity: 1,
      flags: ['loading', 'stale', 'fast'],
      categories: ['admin', 'dangerous'],
      tips: ['nondeterministic_output'],
      handler: (client) => {
        client.reply.integer(Math.floor(client.server.persistenceStatus.lastSaveAtMs / 1000));
      },
    },
    {
      name: 'dump',
      syntax: 'key@0',
      summary: 'Serialises a value.',
      since: '2.6.0',
      group: 'generic',
      complexity: 'O(N) in the elements of the value',
      arity: 2,
      flags: ['readonly'],
      keys: [keyAt(1, 'RO', 'access')],
      tips: ['nondeterministic_output'],
      handler: (client, request) => dump(persistence, client, request.texts()),
    },
    {
      name: 'restore',
      summary: 'Creates a key from a payload of DUMP.',
      syntax:
        'key@0 ttl:integer serialized-value [REPLACE^3.0.0] [ABSTTL^5.0.0] [IDLETIME=seconds:integer^5.0.0] [FREQ=frequency:integer^5.0.0]',
      since: '2.6.0',
      changes: [
        '3.0.0 the option `REPLACE`',
        '5.0.0 the option `ABSTTL`',
        '5.0.0 the options `IDLETIME` and `FREQ`',
      ],
      group: 'generic',
      complexity: 'O(N*log(N)) in the elements of a sorted set, O(N) for others',
      arity: -4,
      flags: ['write', 'denyoom'],
      categories: ['dangerous'],
      keys: [keyAt(1, 'OW', 'update')],
      findLongArgument,
      handler: (client, request) => restore(persistence, decoder, largePayloads, client, request.texts()),
    },
    {
      name: 'restore-asking',
      summary: 'The RESTORE that MIGRATE sends to a node that is importing a slot.',
      syntax:
        'key@0 ttl:integer serialized-value [REPLACE^3.0.0] [ABSTTL^5.0.0] [IDLETIME=seconds:integer^5.0.0] [FREQ=frequency:integer^5.0.0]',
      since: '3.0.0',
      changes: [
        '3.0.0 the option `REPLACE`',
        '5.0.0 the option `ABSTTL`',
        '5.0.0 the options `IDLETIME` and `FREQ`',
      ],
      group: 'server',
      complexity: 'O(N*log(N)) in the elements of a sorted set, O(N) for others',
      arity: -4,
      flags: ['write', 'denyoom', 'asking'],
      categories: ['keyspace', 'dangerous'],
      keys: [keyAt(1, 'OW', 'update')],
      findLongArgument,
      handler: (client, request) => restore(persistence, decoder, largePayloads, client, request.texts()),
    },
  ];
}

/** DEBUG subcommands, by name. */
export function persistenceDebugSubcommands(persistence: Persistence): [string, CommandHandler][] {
  return [
    ['reload', (client, request) => reload(persistence, client, request.texts())],
    [
      'set-skip-checksum-validation',
      (client, request) => skipChecksums(persistence, client, request.texts()),
    ],
  ];
}

function save({ saving, aof }: Persistence, { reply, server }: Client): void {
  if (server.persistenceStatus.isDatasetLost) return reply.error(`ERR ${DATASET_LOST}`);
  if (!saving.isRunning && aof.rewrites.isRunning) aof.postponeRewrite();
  if (saving.isBusy) reply.error(IN_PROGRESS);
  else if (saving.save() === null) reply.ok();
  else reply.error(obstacleText(saving) ?? 'ERR');
}

function obstacleText({ obstacle }: Persistence['saving']): string | null {
  return obstacle === null ? null : `ERR Can't save: ${obstacle.message}`;
}

function backgroundSave({ saving, aof }: Persistence, client: Client, args: readonly string[]): void {
  const { reply, server } = client;
  const obstacle = obstacleText(saving);
  if (args.length === 2 && isWord(args[1], 'cancel')) {
    cancelSave(saving, client);
  } else if (args.length > 2 || (args.length === 2 && !isWord(args[1], 'schedule'))) {
    reply.error(SYNTAX_ERROR);
  } else if (server.persistenceStatus.isDatasetLost) {
    reply.error(`ERR ${DATASET_LOST}`);
  } else if (obstacle !== null) {
    reply.error(obstacle);
  } else if (saving.isRunning) {
    reply.error(IN_PROGRESS);
  } else if (aof.rewrites.isRunning) {
    if (args.length === 2) {
      saving.schedule();
      reply.simple('Background saving scheduled');
    } else {
      reply.error(AOF_IN_PROGRESS);
    }
  } else if (saving.isBusy) {
    reply.error(IN_PROGRESS);
  } else if (server.dispatcher.deniesBlocking) {
    // A snapshot is taken between execution units, never within one.
    saving.schedule();
    reply.simple('Background saving scheduled');
  } else {
    saving.begin();
    reply.simple('Background saving started');
  }
}

function cancelSave(saving: Persistence['saving'], { reply }: Client): void {
  const wasScheduled = saving.unschedule();
  if (saving.isRunning) {
    saving.abort('cancelled by BGSAVE CANCEL');
    reply.simple('Background saving cancelled');
  } else if (wasScheduled) reply.simple('Scheduled background saving cancelled');
  else reply.error('ERR Background saving is currently not in progress or scheduled');
}

function dump({ snapshots }: Persistence, client: Client, args: readonly string[]): void {
  const value = client.database.readStored(args[1]);
  if (value === undefined) {
    client.reply.nullBulk();
    return;
  }
  const { values } = client.server.config;
  client.reply.bulkBuffer(
    encodeDumpPayload(value, {
      version: snapshots.classicVersion,
      listMaxListpackSize: values['list-max-listpack-size'],
      compression: values.rdbcompression,
    }),
  );
}

interface RestoreOptions {
  replace: boolean;
  isAbsolute: boolean;
  idleSeconds: number;
  frequency: number;
}

/** The options of most keys that MIGRATE sends. */
const NO_OPTIONS: Readonly<RestoreOptions> = {
  replace: false,
  isAbsolute: false,
  idleSeconds: -1,
  frequency: -1,
};

function restore(
  persistence: Persistence,
  decoder: DumpDecoder,
  largePayloads: LargePayloads,
  client: Client,
  args: readonly string[],
): void {
  const { database, reply, server } = client;
  const options = optionsFor(client, args);
  if (typeof options === 'string') {
    reply.error(options);
    return;
  }
  const key = args[1];
  const timeToLive = parseInteger(args[2]);
  if (!(timeToLive >= 0)) {
    reply.error(Number.isNaN(timeToLive) ? NOT_AN_INTEGER : 'ERR Invalid TTL value, must be >= 0');
    return;
  }
  const decoded =
    largePayloads.take(client.request) ??
    decoder.decodeText(args[3], server.keyspace.limits, persistence.verifiesChecksums);
  if (!decoded.ok) {
    if (decoded.problem === 'format') server.log.warning(`RESTORE: ${decoded.reason}`);
    reply.error(
      decoded.problem === 'footer' ? 'ERR DUMP payload version or checksum are wrong' : 'ERR Bad data format',
    );
    return;
  }
  if (server.config.values['sanitize-dump-payload'] !== 'no') server.statistics.dumpPayloadSanitizations++;
  const wasDeleted = options.replace && database.delete(key);
  const expireAtMs = timeToLive === 0 || options.isAbsolute ? timeToLive : timeToLive + server.keyspace.nowMs;
  // A replica keeps expired keys until its master deletes them.
  if (expireAtMs !== 0 && expireAtMs <= server.keyspace.nowMs && server.keyspace.expiryMode === 'delete') {
    if (wasDeleted) {
      const word = server.config.values['lazyfree-lazy-server-del'] ? 'UNLINK' : 'DEL';
      server.dispatcher.propagateTexts(client, [word, key]);
      database.modified(key);
      notify(client, EventClass.Generic, 'del', key);
    }
    reply.ok();
    return;
  }
  const entry = database.add(key, decoded.content, expireAtMs === 0 ? null : expireAtMs);
  if (expireAtMs !== 0 && !options.isAbsolute) {
    const absolute = [...args.slice(0, 2), String(expireAtMs), ...args.slice(3), 'ABSTTL'];
    server.dispatcher.propagateTexts(client, absolute);
  }
  const { accessMark, nowMs } = server.keyspace;
  entry.access = markFor(options, server.config.values['maxmemory-policy'], accessMark, nowMs);
  database.modified(key);
  notify(client, EventClass.Generic, 'restore', key);
  reply.ok();
}

/** Parses the options of RESTORE. Returns the text of the error if they are invalid or the key exists. */
function optionsFor({ database }: Client, args: readonly string[]): Readonly<RestoreOptions> | string {
  const options = args.length === 4 ? NO_OPTIONS : restoreOptions(args);
  if (typeof options === 'string' || options.replace || !database.exists(args[1])) return options;
  return 'BUSYKEY Target key name already exists.';
}

function restoreOptions(args: readonly string[]): RestoreOptions | string {
  const options: RestoreOptions = { replace: false, isAbsolute: false, idleSeconds: -1, frequency: -1 };
  for (let i = 4; i < args.length; i++) {
    const hasMore = i + 1 < args.length;
    if (isWord(args[i], 'replace')) {
      options.replace = true;
    } else if (isWord(args[i], 'absttl')) {
      options.isAbsolute = true;
    } else if (isWord(args[i], 'idletime') && hasMore && options.frequency === -1) {
      const seconds = parseInteger(args[++i]);
      if (Number.isNaN(seconds)) return NOT_AN_INTEGER;
      if (seconds < 0) return 'ERR Invalid IDLETIME value, must be >= 0';
      options.idleSeconds = seconds;
    } else if (isWord(args[i], 'freq') && hasMore && options.idleSeconds === -1) {
      const frequency = parseInteger(args[++i]);
      if (Number.isNaN(frequency)) return NOT_AN_INTEGER;
      if (frequency < 0 || frequency > 255) return 'ERR Invalid FREQ value, must be >= 0 and <= 255';
      options.frequency = frequency;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return options;
}

/**
 * DEBUG RELOAD [NOSAVE] [NOFLUSH] [MERGE]: saves the dataset, empties the keyspace and loads it again. The server is
 * blocked meanwhile.
 */
function reload(persistence: Persistence, client: Client, args: readonly string[]): void {
  const { server, reply } = client;
  const { saving, loading, snapshots } = persistence;
  const words = args.slice(2).map(toLowerAscii);
  const unknown = words.find((word) => !['nosave', 'noflush', 'merge'].includes(word));
  if (unknown !== undefined) {
    reply.error('ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.');
    return;
  }
  if (!words.includes('nosave')) {
    saving.abort('DEBUG RELOAD');
    persistence.aof.postponeRewrite();
    snapshots.abort('DEBUG RELOAD');
    if (saving.save() !== null) {
      reply.error('ERR');
      return;
    }
  }
  if (!words.includes('noflush')) for (const database of server.keyspace.databases) database.flush();
  const loader = loading.newLoader(server.keyspace, server.role === 'master', {
    replacesExisting: words.includes('merge'),
  });
  try {
    loadFileSync(server.platform, loader, saving.path);
  } catch (error) {
    reply.error('ERR Error trying to load the RDB dump, check server logs');
    server.log.warning(`Error trying to load the RDB dump: ${isError(error) ? error.message : error}`);
    return;
  }
  const merges = words.includes('merge');
  const policy = merges ? 'replace' : words.includes('noflush') ? 'append' : 'flush';
  if (snapshots.takeFunctions(loader.facts.functions, policy) !== null) {
    reply.error('ERR Error trying to load the RDB dump, check server logs');
    return;
  }
  // Replicas keep an expired key until their master deletes it.
  for (const { databaseIndex, key } of loader.facts.expiredKeys) {
    if (!server.keyspace.databases[databaseIndex].exists(key))
      server.propagation.add(databaseIndex, ['DEL', key]);
  }
  loading.recordResult(loader);
  server.log.warning('DB reloaded by DEBUG RELOAD');
  reply.ok();
}

function skipChecksums(persistence: Persistence, { reply }: Client, args: readonly string[]): void {
  if (args.length !== 3) {
    reply.error(SYNTAX_ERROR);
    return;
  }
  persistence.verifiesChecksums = args[2] === '0';
  reply.ok();
}
