/**
 * Deletes expired keys and fields that no client reads, the earliest first. Each slice makes a limited number of steps for each.
 *
 * The limit is a number instead of a duration, because in the simulator the time is constant within a step. A slice takes a few
 * milliseconds at most. If expired keys are left, the next slice follows soon.
 */
import type { Database } from '../../../data/keyspace/database.js';
import type { Keyspace } from '../../../data/keyspace/keyspace.js';
import { expireDueFields } from '../../../data/value-types/hash/expiry.js';
import { expireDueProducers } from '../../../data/value-types/stream/producer-id-expiry.js';

/** The steps at `active-expire-effort` 1, and those for each further point. */
const STEPS_PER_SLICE = 1600;
const MORE_STEPS_PER_SLICE = 128;
/** A write can cause two steps: one finds the key, and one deletes it. */
const STEPS_PER_WRITE = 2;
const MAX_STEPS_FOR_WRITES = 64 * 1024;

/** One kind of things that expire: keys, fields of hashes, or message ids of streams. */
interface Kind {
  /** Returns the number of steps; less than `maxSteps` if nothing is due any more. */
  readonly expireDue: (database: Database, maxSteps: number) => number;
  nextDatabase: number;
}

export class ActiveExpiry {
  /** DEBUG SET-ACTIVE-EXPIRE. */
  enabled = true;
  private readonly keys: Kind = {
    expireDue: (database, steps) => database.expireDue(steps),
    nextDatabase: 0,
  };
  private readonly fields: Kind = { expireDue: expireDueFields, nextDatabase: 0 };
  private readonly producers: Kind = { expireDue: expireDueProducers, nextDatabase: 0 };
  /** The keyspace's count of changes after the last slice; null if that slice has left no work. */
  private dirtyAfterSlice: number | null = null;

  /** @param effort `active-expire-effort`: 1 to 10 */
  constructor(
    private readonly keyspace: Keyspace,
    private readonly effort: () => number,
  ) {}

  /** Runs a slice. Returns true if expired keys may be left. Only a master expires keys by itself. */
  slice(): boolean {
    if (!this.enabled) return false;
    const { keyspace } = this;
    // Long pipelines make few turns, so with slices of a fixed size their keys would expire faster than they are deleted.
    const writes = keyspace.dirty - (this.dirtyAfterSlice ?? keyspace.dirty);
    const steps =
      STEPS_PER_SLICE +
      (this.effort() - 1) * MORE_STEPS_PER_SLICE +
      Math.min(writes * STEPS_PER_WRITE, MAX_STEPS_FOR_WRITES);
    let hasWork = this.expire(this.producers, steps);
    if (keyspace.expiryMode === 'delete') {
      hasWork = this.expire(this.keys, steps) || hasWork;
      hasWork = this.expire(this.fields, steps) || hasWork;
    }
    this.dirtyAfterSlice = hasWork ? keyspace.dirty : null;
    return hasWork;
  }

  /** Returns true if work may be left. The next slice then begins with the next database. */
  private expire(kind: Kind, maxSteps: number): boolean {
    const { databases } = this.keyspace;
    let steps = 0;
    for (let i = 0; i < databases.length && steps < maxSteps; i++) {
      steps += kind.expireDue(databases[kind.nextDatabase], maxSteps - steps);
      kind.nextDatabase = (kind.nextDatabase + 1) % databases.length;
    }
    return steps >= maxSteps;
  }
}
