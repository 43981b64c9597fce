/**
 * The wait of a consumer in XREADGROUP. With CLAIM it also ends when a pending entry has been idle for long enough. No
 * command reports that, so a timer marks the key as ready.
 */
import type { Entry } from '../../../data/keyspace/entry.js';
import type { Timer } from '../../../base/platform/platform.js';
import type { Client } from '../../server/clients/client.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { handleOf } from '../../../data/value-types/value-type.js';
import { claimableAtMs } from './consumer-delivery.js';
import { NONE } from './read-options.js';

const PAUSE_RETRY_MS = 100;

export class BlockedGroupRead {
  private timer: Timer | null = null;
  private dueAtMs = Infinity;

  constructor(
    private readonly client: Client,
    private readonly groupName: string,
    private readonly consumerName: string,
    private readonly minIdleMs: number,
  ) {}

  /**
   * Whether the consumer keeps waiting, because other consumers have received all entries. It counts as seen, as if it had tried to read.
   */
  keepsWaiting(entry: Entry): boolean {
    const stream = handleOf(entry, STREAM);
    const group = stream.groups.get(this.groupName);
    const consumer = group?.consumers.get(this.consumerName);
    if (this.watchIdleEntries(entry) || group === undefined || consumer === undefined) return false;
    if (group.lastDeliveredId.compare(stream.lastId) < 0) return false;
    consumer.seenAtMs = entry.keyspace.nowMs;
    return true;
  }

  /** Returns true if CLAIM can take an entry now. Otherwise it sets the timer for the first entry that will become claimable. */
  watchIdleEntries(entry: Entry): boolean {
    if (this.minIdleMs === NONE) return false;
    const stream = handleOf(entry, STREAM);
    const group = stream.groups.get(this.groupName);
    const atMs = group === undefined ? Infinity : claimableAtMs(stream, group, this.minIdleMs);
    if (atMs <= entry.keyspace.nowMs) return true;
    if (atMs < this.dueAtMs) this.wakeAt(atMs);
    return false;
  }

  end(): void {
    this.timer?.cancel();
  }

  private wakeAt(atMs: number): void {
    const { platform, keyspace } = this.client.server;
    this.timer?.cancel();
    this.dueAtMs = atMs;
    this.timer = platform.timers.after(atMs - keyspace.nowMs, () => this.wake());
  }

  private wake(): void {
    const { server, database, blocked } = this.client;
    server.beginTurn();
    this.dueAtMs = Infinity;
    if (server.pause.pausesWrites) return this.wakeAt(server.keyspace.nowMs + PAUSE_RETRY_MS);
    for (const key of blocked?.keys ?? []) server.blocking.keyReady(database, key);
    server.blocking.serveReadyKeys();
  }
}
