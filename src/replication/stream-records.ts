/** The records that travel in the stream as `REPLCONF CAPA text`, which stock servers ignore. */
import type { Request } from '../base/resp/request.js';

/** Begins a capability that is a record about a slot move. */
export const SLOT_RECORD_PREFIX = 'slot-move ';
/** Begins a capability that is a record about the sessions of proxies. */
export const SESSION_RECORD_PREFIX = 'session ';
/** Begins a capability that is a record about the messages which are kept for proxies. */
export const MESSAGE_RECORD_PREFIX = 'message ';
/** Begins the record that tells the place of those messages. Without a place it makes a replica drop them. */
export const MESSAGE_BACKLOG_RECORD = `${MESSAGE_RECORD_PREFIX}backlog`;
/** Begins a capability that changes the record of `vedette migrate`. */
export const MIGRATION_RECORD_PREFIX = 'migration ';

export function isRecord(request: Request, prefix: string): boolean {
  return request.count === 3 && request.isWord(1, 'capa') && request.startsWith(2, prefix);
}

export function recordCommand(record: string): string[] {
  return ['REPLCONF', 'CAPA', record];
}
