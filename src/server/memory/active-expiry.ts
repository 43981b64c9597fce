/**
 * Deletes expired keys and fields that no client reads. Each slice checks a limited number of each.
 *
 * The limit is a number of checks instead of a duration, because in the simulator the time is constant within a
 * step. A slice takes about a millisecond. If many keys have expired, the next slice follows soon.
 */
import type { Database } from '../../keyspace/database.js';
import type { Keyspace } from '../../keyspace/keyspace.js';
import { expireDueFields } from '../../value-types/hash/expiry.js';

/** Redis's values for `active-expire-effort` 1, and the change for each further point. */
const LOOKS_PER_STEP = 20;
const MORE_LOOKS_PER_STEP = 5;
/** A database is checked again at once while more than this share of the checked keys had expired. */
const REPEAT_SHARE = 0.1;
const LESS_REPEAT_SHARE = 0.01;
/** Redis uses up to 25 % of the time at effort 1, and 43 % at effort 10. */
const LOOKS_PER_SLICE = 1600;
const MORE_LOOKS_PER_SLICE = 128;

export class ActiveExpiry {
  /** DEBUG SET-ACTIVE-EXPIRE. */
  enabled = true;
  private nextDatabase = 0;
  private nextDatabaseForFields = 0;

  /** @param effort `active-expire-effort`: 1 to 10 */
  constructor(
    private readonly keyspace: Keyspace,
    private readonly effort: () => number,
  ) {}

  /** Runs a slice. Returns true if many expired keys are left. Only a master expires keys by itself. */
  slice(): boolean {
    if (!this.enabled || this.keyspace.expiryMode !== 'delete') return false;
    const { databases } = this.keyspace;
    const beyondLeast = this.effort() - 1;
    const looksPerStep = LOOKS_PER_STEP + beyondLeast * MORE_LOOKS_PER_STEP;
    const fewEnough = looksPerStep * (REPEAT_SHARE - beyondLeast * LESS_REPEAT_SHARE);
    const maxLooks = LOOKS_PER_SLICE + beyondLeast * MORE_LOOKS_PER_SLICE;
    let looks = 0;
    for (let i = 0; i < databases.length && looks < maxLooks; i++) {
      const database = databases[this.nextDatabase];
      this.nextDatabase = (this.nextDatabase + 1) % databases.length;
      while (database.expiringSize > 0 && looks < maxLooks) {
        looks += looksPerStep;
        if (this.step(database, looksPerStep) <= fewEnough) break;
      }
    }
    return this.expireFields(maxLooks) || looks >= maxLooks;
  }

  /** Returns true if expired fields may be left. */
  private expireFields(mostSteps: number): boolean {
    const { databases } = this.keyspace;
    let steps = 0;
    for (let i = 0; i < databases.length && steps < mostSteps; i++) {
      steps += expireDueFields(databases[this.nextDatabaseForFields], mostSteps - steps);
      this.nextDatabaseForFields = (this.nextDatabaseForFields + 1) % databases.length;
    }
    return steps >= mostSteps;
  }

  /** Checks the next keys that have an expiry time. Returns the number of expired ones. */
  private step(database: Database, looks: number): number {
    const { hiddenSlots } = this.keyspace;
    const expired = database.findExpired(looks);
    const due = hiddenSlots === null ? expired : expired.filter(({ key }) => !hiddenSlots.hasKey(key));
    for (const entry of due) entry.expire();
    return due.length;
  }
}
