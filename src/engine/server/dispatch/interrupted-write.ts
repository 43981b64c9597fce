/**
 * Brings the replicas and the AOF to the state that a write has left when it threw an exception. Nobody knows how far the write had come,
 * so its keys are propagated as they are. If that is not possible, the replicas are fully resynchronized and the AOF is rewritten.
 */
import type { Entry } from '../../../data/keyspace/entry.js';
import { BlockAllocationError } from '../../../data/keyspace/store/block-allocator.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import type { Request } from '../../../base/resp/request.js';
import { commandsOfKey } from '../../../data/value-types/index.js';
import type { Client } from '../clients/client.js';
import { CorruptValueError, describeException } from './command-failure.js';
import type { Command } from './command.js';

/** Propagating more would hold up other clients, and need much memory when it is short. */
const MAX_PROPAGATED_BYTES = 16 * 1024 * 1024;
/** These commands may write to a database other than the client's. */
const WITH_OTHER_DATABASE: ReadonlySet<string> = new Set(['move', 'copy']);

/** @throws CorruptValueError if a collection may be in the middle of a change. Strings change only after they have their memory. */
export function settleInterruptedWrite(
  client: Client,
  command: Command,
  request: Request,
  cause: unknown,
): void {
  const { keyspace, propagation, log, divergenceListeners } = client.server;
  propagation.dropIncomplete();
  // The commands inside a script have been settled one by one.
  if (!command.isWrite && (!command.mayReplicate || command.spec.group === 'scripting')) return;
  const keys = writtenKeys(command, request);
  if (keys.length === 0 && !command.isWrite) return;
  const isCollection = ({ exists, type }: Entry): boolean => exists && type !== TypeCode.String;
  if (cause instanceof BlockAllocationError && keys.some((key) => isCollection(client.database.named(key)))) {
    throw new CorruptValueError(`Out of memory in '${command.fullName}': ${cause.message}`, { cause });
  }
  keyspace.dirty++;
  const { length } = propagation;
  try {
    const bytes = keys.reduce((sum, key) => sum + tidy(client.database.named(key)), 0);
    if (!propagation.isActive) return;
    if (keys.length > 0 && !WITH_OTHER_DATABASE.has(command.name) && bytes <= MAX_PROPAGATED_BYTES) {
      for (const key of keys) {
        for (const args of commandsOfKey(client.database.named(key)))
          propagation.add(client.database.index, args);
      }
      return;
    }
  } catch (error) {
    propagation.truncate(length);
    log.warning(
      `The keys of '${command.fullName}' cannot be propagated: ${describeException(error).split('\n', 1)[0]}`,
    );
  }
  log.warning(
    `'${command.fullName}' may have been applied partially. Replicas will fully resynchronize, and the AOF will be rewritten.`,
  );
  for (const listener of divergenceListeners) listener();
}

function writtenKeys(command: Command, request: Request): string[] {
  // The flags of keys that a command finds by itself are not exact.
  const flags = command.spec.findKeys === undefined ? command.keys.flagsOf(request) : [];
  const { positions, count } = command.keys.find(request);
  return positions
    .slice(0, count)
    .filter((_, index) => flags[index]?.includes('RO') !== true)
    .map((position) => request.text(position));
}

/** Does what a write does at its end: removes an empty collection, and notifies the key's observers. Returns the key's memory. */
function tidy(entry: Entry): number {
  if (entry.exists && entry.isEmptied) entry.remove();
  entry.touch();
  return entry.exists ? entry.memoryBytes : 0;
}
