/**
 * Deletes expired keys and fields that clients of a writable replica have written. The master does not know these keys and sends no DEL
 * for them. All other keys of a replica are deleted by the master's DEL.
 */
import type { Database } from '../../data/keyspace/database.js';
import { NEVER, ExpiryQueue } from '../../data/keyspace/store/expiry-queue.js';
import { BytesMap } from '../../base/resp/bytes-map.js';
import type { Server } from '../../engine/server/server.js';
import { earliestFieldMs, expireEarliest, hasExpiringFields } from '../../data/value-types/hash/expiry.js';

/** The maximum number of keys and fields that are checked per database and tick, so that a tick is short. */
const CHECKS_PER_TICK = 5000;
/** Each recorded key is checked at least this often, so a deleted one is forgotten after this time at the latest. */
const MAX_CHECK_INTERVAL_MS = 60_000;

/** The recorded keys of a database, each with the time of its next check. */
class LocalKeys {
  private readonly keys: string[] = [];
  private readonly positions = new BytesMap<number>();
  private readonly times = new ExpiryQueue();

  due(nowMs: number): string | undefined {
    return this.times.earliestMs <= nowMs ? this.keys[this.times.earliestPosition] : undefined;
  }

  timeOf(key: string): number {
    const position = this.positions.get(key);
    return position === undefined ? NEVER : this.times.timeOf(position);
  }

  schedule(key: string, atMs: number): void {
    const position = this.positions.get(key) ?? this.keys.push(key) - 1;
    this.positions.set(key, position);
    this.times.set(position, atMs);
  }

  forget(key: string): void {
    const position = this.positions.get(key) as number;
    const last = this.keys.pop() as string;
    this.times.remove(position, this.keys.length);
    this.positions.delete(key);
    if (last === key) return;
    this.keys[position] = last;
    this.positions.set(last, position);
  }
}

export class WritableReplicaExpiry {
  private readonly keys = new Map<Database, LocalKeys>();

  constructor(private readonly server: Pick<Server, 'keyspace'>) {}

  /** Starts or stops to record the keys that clients write. After a stop the recorded keys are forgotten. */
  setActive(isActive: boolean): void {
    const { keyspace } = this.server;
    if (isActive) {
      keyspace.onLocalExpiry = this.recordKey;
    } else {
      keyspace.onLocalExpiry = null;
      this.keys.clear();
    }
  }

  /** Deletes recorded keys that have expired. */
  tick(): void {
    const { nowMs } = this.server.keyspace;
    for (const [database, keys] of this.keys) {
      for (let checks = CHECKS_PER_TICK; checks > 0; checks--) {
        const key = keys.due(nowMs);
        if (key === undefined) break;
        const entry = database.named(key);
        if (entry.isExpired) entry.expire();
        else if (hasExpiringFields(entry)) checks -= expireEarliest(entry, checks);
        const nextMs = Math.min(entry.expiresAtMs ?? NEVER, earliestFieldMs(entry));
        if (nextMs === NEVER) keys.forget(key);
        else keys.schedule(key, Math.min(nextMs, nowMs + MAX_CHECK_INTERVAL_MS));
      }
    }
  }

  private readonly recordKey = (database: Database, key: string, atMs: number): void => {
    const keys = this.keys.get(database) ?? new LocalKeys();
    this.keys.set(database, keys);
    keys.schedule(
      key,
      Math.max(0, Math.min(atMs, keys.timeOf(key), database.keyspace.nowMs + MAX_CHECK_INTERVAL_MS)),
    );
  };
}
