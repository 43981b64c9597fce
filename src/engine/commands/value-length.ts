/**
 * The limit on the length of string values: `proto-max-bulk-len`, but at most the longest value that the
 * process can hold.
 */
import { MAX_VALUE_BYTES, STRING_TOO_LONG } from '../../base/resp/string-limits.js';
import type { Client } from '../server/clients/client.js';

/** Commands from a master, the AOF or a slot migration were already checked, so only the process's limit applies to them. */
export function maxValueBytes(client: Client): number {
  if (client.isTrusted || client.isImportingSlots) return MAX_VALUE_BYTES;
  return Math.min(client.server.config.values['proto-max-bulk-len'], MAX_VALUE_BYTES);
}

/** Returns false after an error reply. */
export function mayHaveLength(client: Client, lengthBytes: number): boolean {
  if (lengthBytes <= maxValueBytes(client)) return true;
  client.reply.error(STRING_TOO_LONG);
  return false;
}
