/** The memory of a client in bytes, for CLIENT LIST and `maxmemory-clients`. */
import type { Client } from './client.js';

/** The objects of a client and its connection. */
const CLIENT_BYTES = 2048;

export interface ClientMemory {
  /** Unexecuted input. */
  readonly queryBytes: number;
  readonly spareQueryBytes: number;
  /** Queued commands and watched keys. */
  readonly transactionBytes: number;
  readonly totalBytes: number;
}

export function memoryOfClient(client: Client): ClientMemory {
  const { transaction, subscriptions, tracking } = client;
  const queryBytes = client.decoder.heldBytes;
  const spareQueryBytes = client.decoder.spareBytes;
  // Complete arguments of an incomplete command.
  const partialBytes = Math.max(0, client.decoder.unreturnedBytes - queryBytes);
  const argumentBytes = ((client.blocked?.request ?? client.postponed)?.argumentBytes ?? 0) + partialBytes;
  const transactionBytes = (transaction?.queuedBytes ?? 0) + (client.watched?.memoryBytes ?? 0);
  const outputBytes = client.kind === 'replica' ? 0 : client.pendingOutputBytes;
  const overheadBytes =
    CLIENT_BYTES +
    client.name.length +
    client.libraryName.length +
    client.libraryVersion.length +
    (subscriptions?.memoryBytes ?? 0) +
    (tracking?.prefixes.memoryBytes ?? 0);
  return {
    queryBytes,
    spareQueryBytes,
    transactionBytes,
    totalBytes: overheadBytes + queryBytes + spareQueryBytes + argumentBytes + transactionBytes + outputBytes,
  };
}
