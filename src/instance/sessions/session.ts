/** What a server knows of one session: its user, how many of its commands have run, and their replies. */
import type { Client } from '../../engine/server/clients/client.js';
import { ReplyLog, type MemoryAccount } from './reply-log.js';
import { handleOf } from './session-token.js';

export class Session {
  /** `replies.last` is the number of the last command that has run in this dataset. */
  readonly replies: ReplyLog;
  /** How many of the commands have changed the dataset. */
  writes = 0;
  /** The connection whose commands the session numbers. Only the master that opened the session has one. */
  client: Client | null = null;
  /** Since when the session has had no connection, by the steady clock. */
  detachedAtMs = 0;
  cacheIndex = 0;

  /** The short id that identifies the session in a shared mark. */
  readonly handle: number;

  constructor(
    readonly id: string,
    readonly userName: string,
    account: MemoryAccount,
  ) {
    this.handle = handleOf(id);
    this.replies = new ReplyLog(account);
  }
}
