/**
 * Executes a batch of the migration source's writes inside the running command, so that they share one execution unit with their stream
 * position.
 */
import { quoteBytes, toUpperAscii } from '../../base/resp/ascii.js';
import { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';

const MAX_SHOWN_BYTES = 128;

/**
 * Describes a write for an error message, as in `SET of the key "a"`.
 * @param command undefined for an unknown command, whose first argument is usually its key
 */
export function describeWrite(command: Command | undefined, request: Request): string {
  const quoted = (index: number): string => quoteBytes(request.text(index).slice(0, MAX_SHOWN_BYTES));
  const name = toUpperAscii(quoted(0).slice(1, -1));
  const keys = command?.keys.find(request) ?? { count: request.count - 1, positions: [1] };
  return keys.count === 0 ? name : `${name} of the key ${quoted(keys.positions[0])}`;
}

/** Returns why a write has failed, or null. The writes before it stay applied. */
export function applyBatch(caller: Client, applier: Client, bytes: Buffer): string | null {
  const { keyspace, commands, memory } = caller.server;
  const { expiryMode } = keyspace;
  const request = new Request();
  let hasCheckedMemory = false;
  applier.database = keyspace.databases[0];
  // As for a replica, only the source decides when a key expires.
  keyspace.expiryMode = 'see';
  try {
    for (let at = 0; at < bytes.length; at = request.end) {
      if (!request.locate(bytes, at, bytes.length)) return 'the batch is malformed';
      const command = commands.findCalled(request);
      if (command === undefined || !isDataWrite(command) || !command.acceptsArgumentCount(request.count))
        return `${describeWrite(undefined, request)}: the target does not support this command`;
      const isOutOfMemory = !hasCheckedMemory && command.deniedWhenOutOfMemory && !memory.isWithinLimit();
      hasCheckedMemory ||= command.deniedWhenOutOfMemory;
      const error = isOutOfMemory
        ? 'OOM the data exceed maxmemory'
        : execute(caller, applier, command, request);
      if (error !== null) return `${describeWrite(command, request)}: ${error}`;
    }
    return null;
  } finally {
    keyspace.expiryMode = expiryMode;
    applier.reply.clear();
  }
}

/** Masters propagate PFCOUNT, because it caches its result in the value. */
function isDataWrite({ isWrite, isAdmin, name }: Command): boolean {
  return (isWrite && !isAdmin && name !== 'migrate') || name === 'select' || name === 'pfcount';
}

function execute(caller: Client, applier: Client, command: Command, request: Request): string | null {
  const { acl, dispatcher, memory } = caller.server;
  const { reply, database } = applier;
  const denial = caller.user.allowsEverything
    ? null
    : acl.denialFor(caller, command, request, 'multi', database.index);
  const refusal = denial ?? memory.refusalInUnit(caller, command, request);
  if (refusal !== null) return refusal;
  const { errorCount } = reply;
  dispatcher.execute(applier, command, request);
  // An error of FUNCTION DELETE is ignored, because each shard of a source cluster deletes the same library.
  return reply.errorCount === errorCount || command.fullName === 'function|delete' ? null : reply.lastError;
}
