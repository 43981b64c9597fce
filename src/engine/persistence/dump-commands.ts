/** DUMP and RESTORE. */
import { commandsWith } from '../commands/declaration.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../commands/error-texts.js';
import { mayAllocate } from '../commands/memory-check.js';
import { DELETED, keyEvent } from '../../data/keyspace/key-events.js';
import { RdbInput } from '../../data/rdb/input.js';
import { quoteBytes } from '../../base/resp/ascii.js';
import { withinInt64 } from '../../base/resp/numbers.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { keyAt, type CommandHandler, type CommandSpec } from '../server/dispatch/command.js';
import { DOES_NOT_FIT } from '../server/memory/process-memory.js';
import { extensionOf, needsSteps } from '../../data/value-types/index.js';
import { markFor } from './lru-lfu-conversion.js';
import { expansionCheckOf, LargeRestorePayloads } from './large-restore-payloads.js';
import { decodePayloadIn, DumpEncoder } from './rdb/dump-payload.js';
import { propagateRestore } from './restore-propagation.js';
import {
  configuredBackLengths,
  configuredReader,
  UnwritableData,
  versionOfKey,
} from './snapshot/rdb-version-choice.js';
import type { Snapshots } from './snapshots.js';

export const RESTORED = keyEvent('Generic', 'restore');

const MAX_SHOWN_KEY_LENGTH = 128;
const RESTORE_SYNTAX =
  'key@0 ttl:integer serialized-value [REPLACE^3.0.0] [ABSTTL^5.0.0] [IDLETIME=seconds:integer^5.0.0] [FREQ=frequency:integer^5.0.0]';

const reads = commandsWith({
  group: 'generic',
  complexity: 'O(N) in the elements of the value',
  flags: ['readonly'],
  keys: [keyAt(1, 'RO', 'access')],
  tips: ['nondeterministic_output'],
});

export function dumpCommands(snapshots: Snapshots): CommandSpec[] {
  const largePayloads = new LargeRestorePayloads(snapshots);
  const encoders = new Map<number, DumpEncoder>();
  const handler: CommandHandler = (client, request) => restore(snapshots, largePayloads, client, request);
  const restores = commandsWith({
    group: 'generic',
    changes: [
      '3.0.0 the option `REPLACE`',
      '5.0.0 the option `ABSTTL`',
      '5.0.0 the options `IDLETIME` and `FREQ`',
    ],
    complexity: 'O(N*log(N)) in the elements of a sorted set, O(N) for others',
    flags: ['write', 'denyoom'],
    categories: ['dangerous'],
    keys: [keyAt(1, 'OW', 'update')],
    findLongArgument: (client, request) =>
      LargeRestorePayloads.isLarge(request) && typeof optionsFor(client, request) !== 'string'
        ? largePayloads.find(client, request)
        : null,
  });
  return [
    reads('dump key@0', 2, '2.6.0', 'Serializes a value.', (client, request) =>
      dump(snapshots, encoders, client, request),
    ),
    restores(`restore ${RESTORE_SYNTAX}`, -4, '2.6.0', 'Creates a key from a payload of DUMP.', handler),
    restores(
      `restore-asking ${RESTORE_SYNTAX}`,
      -4,
      '3.0.0',
      'RESTORE in a slot that is being imported.',
      (client, request) => {
        const { notifications } = client.server;
        const targetCopies = client.server.ports.cluster?.targetCopies;
        // A stale copy that comes back is acknowledged without being stored, so that the sender deletes it.
        if (targetCopies?.arePossible === true && targetCopies.isReturnedCopy(request.text(1), client.name))
          client.reply.ok();
        else notifications.asMove(() => handler(client, request));
      },
      {
        group: 'server',
        flags: ['write', 'denyoom', 'asking'],
        categories: ['keyspace', 'dangerous'],
      },
    ),
  ];
}

/** @param encoders by their options */
function dump(
  snapshots: Snapshots,
  encoders: Map<number, DumpEncoder>,
  client: Client,
  request: Request,
): void {
  const entry = client.database.at(request, 1).forRead();
  if (!entry.exists) return client.reply.nullBulk();
  const dialect = client.server.config.values['rdb-dialect'];
  const extension = extensionOf(entry);
  if (extension !== null) {
    const found = { databaseIndex: client.database.index, key: entry.key, extension };
    const version = versionOfKey(found, configuredReader(dialect));
    if (version instanceof UnwritableData) return client.reply.error(`ERR Can't DUMP: ${version.message}`);
  }
  const options = {
    version: snapshots.classicVersion,
    backLengths: configuredBackLengths(client.server.config),
    compression: client.server.config.values.rdbcompression,
  };
  if (needsSteps(entry)) {
    // The payload may be copied once. A shared encoder would keep its buffer.
    if (!mayAllocate(client, 2 * entry.sizeBytes)) return;
    const payload = DumpEncoder.encodeLarge(options, entry, dialect);
    return client.reply.bulkBuffer(payload, 0, payload.length, true);
  }
  const id = 4 * options.version + (options.backLengths === 'long' ? 2 : 0) + (options.compression ? 1 : 0);
  let encoder = encoders.get(id);
  if (encoder === undefined) encoders.set(id, (encoder = new DumpEncoder(options, true)));
  encoder.reply(entry, dialect, client.reply);
}

interface RestoreOptions {
  replace: boolean;
  isAbsolute: boolean;
  idleSeconds: number;
  frequency: number;
}

function restore(
  snapshots: Snapshots,
  largePayloads: LargeRestorePayloads,
  client: Client,
  request: Request,
): void {
  const { database, reply, server } = client;
  const { keyspace, config, dispatcher } = server;
  const options = optionsFor(client, request);
  if (typeof options === 'string') return reply.error(options);
  const timeToLive = request.integer(2);
  if (Number.isNaN(timeToLive)) return reply.error(NOT_AN_INTEGER);
  if (timeToLive < 0) return reply.error('ERR Invalid TTL value, must be >= 0');
  const input = new RdbInput();
  input.mayExpand = expansionCheckOf(client);
  // The value may borrow the input's bytes: before it is stored, a running snapshot may write the old value, but that reads no input.
  input.lendsBytes = true;
  const decoded =
    (LargeRestorePayloads.isLarge(request) ? largePayloads.take(request) : null) ??
    decodePayloadIn(
      input,
      request.buffer,
      request.startOf(3),
      request.endOf(3),
      keyspace.limits,
      snapshots.verifiesChecksums,
    );
  if (!decoded.ok) {
    if (decoded.problem === 'memory') return reply.error(DOES_NOT_FIT);
    if (decoded.problem === 'footer') return reply.error('ERR DUMP payload version or checksum are wrong');
    const reason = `${decoded.reason} (key ${quoteBytes(request.text(1).slice(0, MAX_SHOWN_KEY_LENGTH))})`;
    server.log.warning(`RESTORE: ${reason}`);
    return reply.error(`ERR Bad data format${decoded.problem === 'format' ? '' : `: ${reason}`}`);
  }
  if (config.values['sanitize-dump-payload'] !== 'no') server.statistics.dumpPayloadSanitizations++;
  const entry = database.at(request, 1).forWrite();
  const { exists } = entry;
  const atMs = timeToLive === 0 ? null : withinInt64(timeToLive + (options.isAbsolute ? 0 : keyspace.nowMs));
  // A replica keeps expired keys until its master deletes them.
  if (atMs !== null && atMs <= keyspace.nowMs && keyspace.expiryMode === 'delete') {
    reply.ok();
    decoded.content.free();
    if (!exists) return;
    entry.remove();
    const word = config.values['lazyfree-lazy-server-del'] ? 'UNLINK' : 'DEL';
    dispatcher.propagateAs(client, 2)?.text(word).copy(request, 1);
    return entry.changed(DELETED);
  }
  const refusal = refusalOfMove(client, request, decoded.content.sizeBytes);
  if (refusal !== null) {
    decoded.content.free();
    return reply.error(refusal);
  }
  reply.ok();
  entry.recreate(decoded.content, atMs);
  entry.access = markFor(options, config.values['maxmemory-policy'], keyspace.accessMark, keyspace.nowMs);
  entry.changed(RESTORED);
  propagateRestore(client, request, entry, atMs !== null && !options.isAbsolute, snapshots.classicVersion);
}

function refusalOfMove({ server, isTrusted }: Client, request: Request, sizeBytes: number): string | null {
  const { refusesEvictingImports } = server.ports.administration.policy;
  const isChecked = refusesEvictingImports && !isTrusted && request.isWord(0, 'restore-asking');
  return isChecked ? server.memory.refusalOfMovedKey(sizeBytes) : null;
}

/** Returns the error text if the options are invalid or the key exists. */
function optionsFor({ database }: Client, request: Request): RestoreOptions | string {
  const options = restoreOptions(request);
  if (typeof options === 'string' || options.replace || !database.at(request, 1).forPeek().exists)
    return options;
  return 'BUSYKEY Target key name already exists.';
}

function restoreOptions(request: Request): RestoreOptions | string {
  const options: RestoreOptions = { replace: false, isAbsolute: false, idleSeconds: -1, frequency: -1 };
  for (let i = 4; i < request.count; i++) {
    const hasMore = i + 1 < request.count;
    if (request.isWord(i, 'replace')) {
      options.replace = true;
    } else if (request.isWord(i, 'absttl')) {
      options.isAbsolute = true;
    } else if (request.isWord(i, 'idletime') && hasMore && options.frequency === -1) {
      const seconds = request.integer(++i);
      if (Number.isNaN(seconds)) return NOT_AN_INTEGER;
      if (seconds < 0) return 'ERR Invalid IDLETIME value, must be >= 0';
      options.idleSeconds = seconds;
    } else if (request.isWord(i, 'freq') && hasMore && options.idleSeconds === -1) {
      const frequency = request.integer(++i);
      if (Number.isNaN(frequency)) return NOT_AN_INTEGER;
      if (frequency < 0 || frequency > 255) return 'ERR Invalid FREQ value, must be >= 0 and <= 255';
      options.frequency = frequency;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return options;
}
