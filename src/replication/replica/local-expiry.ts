/**
 * Deletes expired keys and fields that clients of a writable replica have written. The master does not know these keys and sends no DEL
 * for them. All other keys of a replica are deleted by the master's DEL.
 */
import type { Database } from '../../keyspace/database.js';
import { BytesSet } from '../../resp/bytes-map.js';
import type { Server } from '../../server/server.js';
import { expireEarliest, hasExpiringFields } from '../../value-types/hash/expiry.js';

/** The most keys that are checked per database and tick, so that a tick is short. */
const CHECKS_PER_TICK = 1000;

export class LocalExpiry {
  private readonly keys = new Map<Database, BytesSet>();

  constructor(private readonly server: Server) {}

  /** Starts or stops to record the keys that clients write. After a stop the recorded keys are forgotten. */
  setActive(isActive: boolean): void {
    const { keyspace } = this.server;
    if (isActive) {
      keyspace.onLocalExpiry = this.note;
    } else {
      keyspace.onLocalExpiry = null;
      this.keys.clear();
    }
  }

  /** Deletes recorded keys that have expired. */
  tick(): void {
    for (const [database, keys] of this.keys) {
      let checks = Math.min(keys.size, CHECKS_PER_TICK);
      for (const key of keys) {
        if (checks-- <= 0) break;
        keys.delete(key);
        const entry = database.get(key);
        if (entry === undefined) continue;
        if (entry.isExpired) entry.expire();
        else if (hasExpiringFields(entry)) checks -= expireEarliest(entry, CHECKS_PER_TICK);
        // A Set keeps the order of insertion, so this key is checked again after all others.
        if (entry.expiresAtMs !== null || hasExpiringFields(entry)) keys.add(key);
      }
    }
  }

  private readonly note = (database: Database, key: string): void => {
    const keys = this.keys.get(database);
    if (keys === undefined) this.keys.set(database, new BytesSet([key]));
    else keys.add(key);
  };
}
