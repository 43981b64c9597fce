/**
 * Forgets the expired message ids of producers that send nothing. Every server does this by its own clock, because a replica
 * never decides whether a message is a repetition.
 */
import type { Database } from '../../keyspace/database.js';
import { Entry } from '../../keyspace/entry.js';
import { TypeCode } from '../../keyspace/value.js';
import { Stream } from './stream.js';

/** The time from the end of one round over the producers of a stream to the next. */
const ROUND_INTERVAL_MS = 1000;

/**
 * Runs a slice of active expiry. A step is one stream, producer or message id.
 * @returns the number of steps; less than `maxSteps` if no stream is due
 */
export function expireDueProducers(database: Database, maxSteps: number): number {
  const { table, keyspace } = database;
  if (table.countExtended(TypeCode.Stream) === 0) return 0;
  const streams = table.extendedKeys(TypeCode.Stream);
  const entry = new Entry(database);
  const stream = new Stream(entry);
  let left = maxSteps;
  for (
    let address = streams.due(keyspace.nowMs);
    address !== 0 && left > 0;
    address = streams.due(keyspace.nowMs)
  ) {
    entry.locateRecord(table, address);
    const { producers } = stream;
    if (producers !== null && producers.idCount > 0) {
      entry.forExpiry();
      left = producers.expire(keyspace.nowMs, left);
    }
    if (left-- > 0) entry.scheduleExpiry(keyspace.nowMs + ROUND_INTERVAL_MS);
    stream.updateVariant();
  }
  return maxSteps - left;
}
