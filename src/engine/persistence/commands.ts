/** SAVE, BGSAVE, LASTSAVE and DEBUG RELOAD. */

import { SYNTAX_ERROR } from '../commands/error-texts.js';
import { isError } from '../../base/platform/is-error.js';
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import type { Client } from '../server/clients/client.js';
import type { CommandHandler, CommandSpec } from '../server/dispatch/command.js';
import { DATASET_LOST } from './discarded-dataset-state.js';
import { loadFileSync } from './loading/snapshot-file-load.js';
import { dumpCommands } from './dump-commands.js';
import type { Snapshots } from './snapshots.js';
import type { Saving } from './saving.js';
import type { Loading } from './loading.js';
import type { Aof } from './aof/aof.js';

const IN_PROGRESS = 'ERR Background save already in progress';
const AOF_IN_PROGRESS =
  "ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a " +
  'BGSAVE whenever possible.';

export interface PersistenceParts {
  readonly snapshots: Snapshots;
  readonly saving: Saving;
  readonly loading: Loading;
  readonly aof: Aof;
}

export function persistenceCommands(persistence: PersistenceParts): CommandSpec[] {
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
    ...dumpCommands(persistence.snapshots),
  ];
}

export function persistenceDebugSubcommands(persistence: PersistenceParts): [string, CommandHandler][] {
  return [
    ['reload', (client, request) => reload(persistence, client, request.texts())],
    [
      'set-skip-checksum-validation',
      (client, request) => skipChecksums(persistence, client, request.texts()),
    ],
  ];
}

function save({ saving, aof }: PersistenceParts, { reply, server }: Client): void {
  if (server.persistenceStatus.isDatasetLost) return reply.error(`ERR ${DATASET_LOST}`);
  if (!saving.isRunning && aof.rewrites.isRunning) aof.postponeRewrite();
  if (saving.isBusy) reply.error(IN_PROGRESS);
  else if (saving.save() === null) reply.ok();
  else reply.error(blockerText(saving) ?? 'ERR');
}

function blockerText({ blocker }: Saving): string | null {
  return blocker === null ? null : `ERR Can't save: ${blocker.message}`;
}

function backgroundSave({ saving, aof }: PersistenceParts, client: Client, args: readonly string[]): void {
  const { reply, server } = client;
  const blocker = blockerText(saving);
  if (args.length === 2 && isWord(args[1], 'cancel')) {
    cancelSave(saving, client);
  } else if (args.length > 2 || (args.length === 2 && !isWord(args[1], 'schedule'))) {
    reply.error(SYNTAX_ERROR);
  } else if (server.persistenceStatus.isDatasetLost) {
    reply.error(`ERR ${DATASET_LOST}`);
  } else if (blocker !== null) {
    reply.error(blocker);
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

function cancelSave(saving: Saving, { reply }: Client): void {
  const wasScheduled = saving.unschedule();
  if (saving.isRunning) {
    saving.abort('cancelled by BGSAVE CANCEL');
    reply.simple('Background saving cancelled');
  } else if (wasScheduled) reply.simple('Scheduled background saving cancelled');
  else reply.error('ERR Background saving is currently not in progress or scheduled');
}

/** DEBUG RELOAD [NOSAVE] [NOFLUSH] [MERGE]: saves, empties and reloads the dataset. The server is blocked meanwhile. */
function reload(persistence: PersistenceParts, client: Client, args: readonly string[]): void {
  const { server, reply } = client;
  const { saving, loading, snapshots } = persistence;
  const words = args.slice(2).map(toLowerAscii);
  const unknown = words.find((word) => !['nosave', 'noflush', 'merge'].includes(word));
  if (unknown !== undefined)
    return reply.error('ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.');
  if (!words.includes('nosave')) {
    saving.abort('DEBUG RELOAD');
    persistence.aof.postponeRewrite();
    snapshots.abort('DEBUG RELOAD');
    if (saving.save() !== null) return reply.error('ERR');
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
  if (snapshots.installFunctions(loader.facts.functions, policy) !== null)
    return reply.error('ERR Error trying to load the RDB dump, check server logs');
  // Replicas keep an expired key until their master deletes it.
  for (const { databaseIndex, key } of loader.facts.expiredKeys) {
    if (!server.keyspace.databases[databaseIndex].exists(key))
      server.propagation.add(databaseIndex, ['DEL', key]);
  }
  loading.recordResult(loader);
  server.log.warning('DB reloaded by DEBUG RELOAD');
  reply.ok();
}

function skipChecksums(persistence: PersistenceParts, { reply }: Client, args: readonly string[]): void {
  if (args.length !== 3) return reply.error(SYNTAX_ERROR);
  persistence.snapshots.verifiesChecksums = args[2] === '0';
  reply.ok();
}
