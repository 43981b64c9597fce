/**
 * Deletes expired keys and fields that no client reads. Each slice checks a limited number of each.
 *
 * The limit is a number of checks instead of a duration, because in the simulator the time is constant within a
 * step. A slice takes a few milliseconds at most. If many keys have expired, the next slice follows soon.
 */
import type { Database } from '../../keyspace/database.js';
import type { Keyspace } from '../../keyspace/keyspace.js';
import { expireDueFields } from '../../value-types/hash/expiry.js';
import { expireDueProducers } from '../../value-types/stream/expiry.js';

/** Redis's values for `active-expire-effort` 1, and the change for each further point. */
const LOOKS_PER_STEP = 20;
const MORE_LOOKS_PER_STEP = 5;
/** A database is checked again at once while more than this share of the checked keys had expired. */
const REPEAT_SHARE = 0.1;
const LESS_REPEAT_SHARE = 0.01;
/** Redis uses up to 25 % of the time at effort 1, and 43 % at effort 10. */
const LOOKS_PER_SLICE = 1600;
const MORE_LOOKS_PER_SLICE = 128;

/** The parts of values that expire by themselves: fields of hashes, or message ids of streams. */
interface Parts {
  readonly expireDue: (database: Database, mostSteps: number) => number;
  nextDatabase: number;
}

export class ActiveExpiry {
  /** DEBUG SET-ACTIVE-EXPIRE. */
  enabled = true;
  private nextDatabase = 0;
  private readonly fields: Parts = { expireDue: expireDueFields, nextDatabase: 0 };
  private readonly producers: Parts = { expireDue: expireDueProducers, nextDatabase: 0 };

  /** @param effort `active-expire-effort`: 1 to 10 */
  constructor(
    private readonly keyspace: Keyspace,
    private readonly effort: () => number,
  ) {}

  /** Runs a slice. Returns true if many expired keys are left. Only a master expires keys by itself. */
  slice(): boolean {
    if (!this.enabled) return false;
    const hasProducers = this.expireParts(this.producers, LOOKS_PER_SLICE);
    if (this.keyspace.expiryMode !== 'delete') return hasProducers;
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
    return this.expireParts(this.fields, maxLooks) || hasProducers || looks >= maxLooks;
  }

  /** Returns true if expired parts may be left. */
  private expireParts(parts: Parts, mostSteps: number): boolean {
    const { databases } = this.keyspace;
    let steps = 0;
    for (let i = 0; i < databases.length && steps < mostSteps; i++) {
      steps += parts.expireDue(databases[parts.nextDatabase], mostSteps - steps);
      parts.nextDatabase = (parts.nextDatabase + 1) % databases.length;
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
