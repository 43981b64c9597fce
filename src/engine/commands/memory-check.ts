/**
 * The memory check for commands that can need much more memory than the size of their request. They call it before they change anything.
 */
import type { Entry } from '../../data/keyspace/entry.js';
import { TypeCode } from '../../data/keyspace/value.js';
import type { Client } from '../server/clients/client.js';
import { DOES_NOT_FIT } from '../server/memory/process-memory.js';

/** The memory of an element of a large collection, or of an item that is being sorted, without its bytes. */
export const ELEMENT_OVERHEAD_BYTES = 64;

/** Returns false after an error reply if the process has no room for this many more bytes. */
export function mayAllocate(client: Client, bytes: number): boolean {
  if (client.server.memory.process.tryAllocate(bytes) || client.isTrusted) return true;
  client.reply.error(DOES_NOT_FIT);
  return false;
}

/** As {@link mayAllocate}, for an in-place change of a string to at least `length` bytes. It also makes the string writable. */
export function mayGrow(client: Client, entry: Entry, length: number): boolean {
  if (!mayAllocate(client, entry.bytesToResize(Math.max(length, entry.length)))) return false;
  entry.makeWritable(TypeCode.String);
  return true;
}
