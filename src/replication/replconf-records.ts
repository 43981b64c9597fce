/** The records that travel in the stream as `REPLCONF CAPA text`, which stock servers ignore. */
import type { Request } from '../base/resp/request.js';

export const SLOT_RECORD_PREFIX = 'slot-move ';
/** The prefix of a record about the sessions of proxies. */
export const SESSION_RECORD_PREFIX = 'session ';
/** The prefix of a record about the pub/sub messages that are retained for proxies. */
export const MESSAGE_RECORD_PREFIX = 'message ';
/** The prefix of the record that gives the position of the retained messages. Without a position it makes a replica drop them. */
export const MESSAGE_BACKLOG_RECORD = `${MESSAGE_RECORD_PREFIX}backlog`;
export const MIGRATION_RECORD_PREFIX = 'migration ';

export function isRecord(request: Request, prefix: string): boolean {
  return request.count === 3 && request.isWord(1, 'capa') && request.startsWith(2, prefix);
}

export function recordCommand(record: string): string[] {
  return ['REPLCONF', 'CAPA', record];
}
