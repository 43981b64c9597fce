/**
 * Deletes the fields of hashes that have expired: those that a command names, and all others in the order of their times. As
 * with keys, only a master decides this, and its replicas and its log receive an HDEL for each field.
 */
import { MOVE_WAIT_MS, type Database } from '../../keyspace/database.js';
import { Entry } from '../../keyspace/entry.js';
import { keyEvent } from '../../keyspace/key-events.js';
import { NEVER } from '../../keyspace/store/expiry-queue.js';
import { TypeCode } from '../../keyspace/value.js';
import type { Request } from '../../../base/resp/request.js';
import { handleOf } from '../value-type.js';
import type { Hash } from './hash.js';
import { HASH } from './type.js';

const HEXPIRED = keyEvent('Hash', 'hexpired');

export function hasExpiringFields(entry: Entry): boolean {
  return entry.type === TypeCode.Hash && handleOf(entry, HASH).hasTimes;
}

export function earliestFieldMs(entry: Entry): number {
  return hasExpiringFields(entry) ? handleOf(entry, HASH).earliestMs : NEVER;
}

/** Fields do not expire during a migration, because MIGRATE resends a changed key and might never finish. */
function isMoving(entry: Entry): boolean {
  return entry.keyspace.hooks.isMoving(entry);
}

/** Whether a read-only command may delete expired fields. They are hidden in any case. */
export function readerMayExpire(entry: Entry): boolean {
  const { expiryMode, expiryPaused } = entry.keyspace;
  return expiryMode === 'delete' && !expiryPaused && !isMoving(entry);
}

/** Deletes the expired ones among the fields in every `step`th argument of a range. The key may be gone afterwards. */
export function expireNamed(entry: Entry, request: Request, from: number, to: number, step: number): void {
  const hash = handleOf(entry, HASH);
  let deleted = 0;
  for (let i = from; i < to; i += step) {
    if (!hash.findStored(request.buffer, request.startOf(i), request.endOf(i)) || !hash.isExpired) continue;
    if (deleted++ === 0) entry.forExpiry();
    expireField(entry, hash, request.buffer, request.startOf(i), request.endOf(i));
  }
  if (deleted > 0) entry.changed(HEXPIRED, 0);
}

/** Deletes up to `maxFields` expired fields, and returns their number. The key may be gone afterwards. */
export function expireEarliest(entry: Entry, maxFields: number): number {
  const hash = handleOf(entry, HASH);
  let deleted = 0;
  for (; deleted < maxFields && hash.hasExpired; deleted++) {
    if (deleted === 0) entry.forExpiry();
    hash.seekEarliest();
    expireField(entry, hash, hash.bytes, hash.fieldStart, hash.fieldEnd);
  }
  if (deleted > 0) entry.changed(HEXPIRED, 0);
  return deleted;
}

/**
 * Runs a slice of active expiry, on a master whose writes are not paused. A step is one deleted field, or one hash without an expired
 * field.
 * @returns the number of steps; less than `maxSteps` if no expired field is left
 */
export function expireDueFields(database: Database, maxSteps: number): number {
  const { table, keyspace } = database;
  if (table.countExtended(TypeCode.Hash) === 0) return 0;
  const hashes = table.extendedKeys(TypeCode.Hash);
  const entry = new Entry(database);
  const hash = handleOf(entry, HASH);
  let steps = 0;
  for (
    let address = hashes.due(keyspace.nowMs);
    address !== 0 && steps < maxSteps;
    address = hashes.due(keyspace.nowMs)
  ) {
    entry.locateRecord(table, address);
    if (keyspace.hiddenSlots?.hasKey(entry.key) === true || isMoving(entry)) {
      entry.scheduleExpiry(keyspace.nowMs + MOVE_WAIT_MS);
      steps++;
      continue;
    }
    steps += Math.max(1, expireEarliest(entry.forPeek(), maxSteps - steps));
    if (hash.hasTimes) entry.scheduleExpiry(hash.earliestMs);
  }
  return steps;
}

function expireField(entry: Entry, hash: Hash, field: Buffer, start: number, end: number): void {
  entry.keyspace.expiredFields++;
  entry.keyspace.hooks.fieldExpired(entry, field, start, end);
  hash.remove(field, start, end);
}
