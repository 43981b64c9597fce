/** The memory of a client in bytes, for CLIENT LIST and `maxmemory-clients`. */
import { stringMemory } from '../../keyspace/memory-estimate.js';
import type { Client } from './client.js';

/** The objects of a client and its connection. */
const CLIENT_BYTES = 2048;
const SUBSCRIPTION_BYTES = 64;
const WATCHED_KEY_BYTES = 64;

export interface ClientMemory {
  /** Unexecuted input. */
  readonly queryBytes: number;
  /** Free space of the input buffer. */
  readonly spareQueryBytes: number;
  /** The arguments of the waiting or running command. */
  readonly argumentBytes: number;
  /** Queued commands and watched keys. */
  readonly transactionBytes: number;
  readonly outputBytes: number;
  readonly totalBytes: number;
}

export function memoryOfClient(client: Client): ClientMemory {
  const { transaction, subscriptions, tracking } = client;
  const queryBytes = client.decoder.heldBytes;
  const spareQueryBytes = client.decoder.spareBytes;
  // Complete arguments of an incomplete command.
  const partialBytes = Math.max(0, client.decoder.unreturnedBytes - queryBytes);
  const argumentBytes = ((client.blocked?.request ?? client.postponed)?.argumentBytes ?? 0) + partialBytes;
  const transactionBytes =
    (transaction?.queuedBytes ?? 0) + client.server.watching.watchedKeyCount(client) * WATCHED_KEY_BYTES;
  const outputBytes = client.kind === 'replica' ? 0 : client.pendingOutputBytes;
  let ownBytes = CLIENT_BYTES + client.name.length;
  if (subscriptions !== null) {
    for (const set of [subscriptions.channels, subscriptions.patterns, subscriptions.shardChannels]) {
      for (const name of set) ownBytes += SUBSCRIPTION_BYTES + stringMemory(name);
    }
  }
  for (const prefix of tracking?.prefixes ?? []) ownBytes += SUBSCRIPTION_BYTES + stringMemory(prefix);
  return {
    queryBytes,
    spareQueryBytes,
    argumentBytes,
    transactionBytes,
    outputBytes,
    totalBytes: ownBytes + queryBytes + spareQueryBytes + argumentBytes + transactionBytes + outputBytes,
  };
}
