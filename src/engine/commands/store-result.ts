/** Puts the result of a STORE command at its key. */
import { DELETED, type KeyEvent } from '../../data/keyspace/key-events.js';
import type { Value } from '../../data/keyspace/value.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { typeOf } from '../../data/value-types/index.js';

/** Reading this many members takes some milliseconds. */
const EXPENSIVE_MEMBERS = 200_000;
/** Encoding one member of the result and adding it on a replica takes about as long as reading this many members. */
const READS_PER_PROPAGATED_MEMBER = 32;
const READ_COST_BYTES = 4;

/**
 * Whether to propagate the result instead of the command. In a durable group all replies wait while a replica repeats a slow write, so a
 * small result of much work is quicker to send.
 */
export function isCheaperAsEffect(
  { server, isTrusted }: Client,
  readMembers: number,
  result: Value,
): boolean {
  if (readMembers < EXPENSIVE_MEMBERS || isTrusted || !server.heldReplies.sparesPlainReplies) return false;
  const resultBytes = result.large?.sizeBytes ?? 0;
  return readMembers > Math.max(result.size * READS_PER_PROPAGATED_MEMBER, resultBytes / READ_COST_BYTES);
}

/**
 * Replaces the key in an argument by a collection, or deletes it if that is empty, and replies with the size.
 * @param propagatesEffect DEL and the additions are propagated instead of the command
 */
export function storeResult(
  client: Client,
  request: Request,
  index: number,
  result: Value,
  event: KeyEvent,
  changes = 1,
  propagatesEffect = false,
): void {
  const { size } = result;
  const { dispatcher } = client.server;
  const entry = client.database.at(request, index).forWrite();
  const existed = entry.exists;
  if (propagatesEffect) {
    if (existed) dispatcher.propagateAs(client, 2)?.text('DEL').copy(request, index);
    for (const args of typeOf(result).commands(entry.key, result)) {
      const writer = dispatcher.propagateAs(client, args.length);
      if (writer === null) break;
      for (const word of args) writer.text(word);
    }
  }
  if (size > 0) {
    entry.replace(result);
    if (existed) entry.ready();
    entry.changed(event, changes);
  } else if (existed) {
    entry.remove();
    entry.changed(DELETED);
  }
  client.reply.integer(size);
}
