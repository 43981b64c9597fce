/**
 * Hashes the part of a value that replication keeps equal, in steps. The result does not depend on the encoding or on the order in a
 * hash table, because these change when a server loads a snapshot.
 */
import { NEVER } from '../../../data/keyspace/store/expiry-queue.js';
import { TypeCode, type Value } from '../../../data/keyspace/value.js';
import { HASH } from '../../../data/value-types/hash/type.js';
import { LIST } from '../../../data/value-types/list/type.js';
import { integerAt, parseMember } from '../../../data/value-types/set/intset.js';
import { IS_INTSET } from '../../../data/value-types/set/member-set.js';
import { SET } from '../../../data/value-types/set/type.js';
import { SORTED_SET } from '../../../data/value-types/sorted-set/type.js';
import { MIN_ID, StreamId } from '../../../data/value-types/stream/stream-id.js';
import { Stream } from '../../../data/value-types/stream/stream.js';
import { handleOf, NO_STEPS, type Steps } from '../../../data/value-types/value-type.js';
import { CARDINALITY_AT, HEADER_BYTES, isHyperLogLog } from '../../commands/hyperloglog/header.js';
import { Hasher } from './hasher.js';

/** The work of a step. It also divides long strings, so it is part of the result. */
const STEP_BYTES = 16 * 1024;
/** The fixed cost of an element, expressed in bytes of work. */
const ELEMENT_COST_BYTES = 48;

const element = new Hasher();

export class ValueHasher {
  /** The caller resets this hasher, and may add the key first. */
  readonly hasher = new Hasher();
  workBytes = 0;
  /** The bytes or elements that are done. */
  private position = 0;
  private streamSteps = NO_STEPS;

  begin(value: Value): void {
    this.position = 0;
    if (value.type === TypeCode.Stream) this.streamSteps = this.hashStream(new Stream(value));
  }

  /** Returns true when the value is complete. No other code may change the value or use its handle between the steps. */
  step(value: Value): boolean {
    this.workBytes = 0;
    switch (value.type) {
      case TypeCode.String:
        return this.stepString(value);
      case TypeCode.List:
        return this.stepList(value);
      case TypeCode.Set:
        return this.stepSet(value);
      case TypeCode.SortedSet:
        return this.stepSortedSet(value);
      case TypeCode.Hash:
        return this.stepHash(value);
      case TypeCode.Stream:
        return this.streamSteps.next().done === true;
      case TypeCode.None:
        throw new Error('a missing key has no fingerprint');
    }
  }

  /** Counts an element. Returns true if the step ends with it. */
  private endsStep(sizeBytes: number): boolean {
    this.position++;
    return (this.workBytes += sizeBytes + ELEMENT_COST_BYTES) >= STEP_BYTES;
  }

  private stepString(value: Value): boolean {
    const { bytes, start, length } = value;
    // PFCOUNT on a replica updates the cached cardinality only on that replica.
    if (this.position === 0 && isHyperLogLog(value)) {
      this.hasher.range(bytes, start, start + CARDINALITY_AT);
      this.position = HEADER_BYTES;
    }
    const from = start + this.position;
    this.workBytes = Math.min(STEP_BYTES, length - this.position);
    this.hasher.range(bytes, from, from + this.workBytes);
    return (this.position += this.workBytes) === length;
  }

  private stepList(value: Value): boolean {
    const list = handleOf(value, LIST);
    if (this.position === 0) list.rewind();
    while (list.next()) {
      this.hasher.range(list.bytes, list.start, list.end);
      if (this.endsStep(list.end - list.start)) return false;
    }
    return true;
  }

  private stepSet(value: Value): boolean {
    if (value.variant === IS_INTSET) return this.stepIntset(value);
    const set = handleOf(value, SET);
    if (this.position === 0) set.rewind();
    while (set.next()) {
      const { bytes, start, end } = set;
      const integer = parseMember(bytes, start, end);
      this.hasher.addUnordered(
        integer === null ? element.reset().range(bytes, start, end) : hashInteger(integer),
      );
      if (this.endsStep(end - start)) return false;
    }
    return true;
  }

  private stepIntset(value: Value): boolean {
    while (this.position < value.count) {
      this.hasher.addUnordered(hashInteger(integerAt(value, this.position)));
      if (this.endsStep(0)) return false;
    }
    return true;
  }

  private stepSortedSet(value: Value): boolean {
    const set = handleOf(value, SORTED_SET);
    if (this.position === 0) set.rewind();
    for (const { size } = value; this.position < size;) {
      set.seek(this.position);
      this.hasher.range(set.bytes, set.start, set.end).number(set.score);
      if (this.endsStep(set.end - set.start)) return false;
    }
    return true;
  }

  private stepHash(value: Value): boolean {
    const hash = handleOf(value, HASH);
    const { hasTimes } = hash;
    if (this.position === 0) hash.rewind();
    while (hash.next()) {
      const { bytes, fieldStart, fieldEnd, valueStart, valueEnd } = hash;
      element.reset().range(bytes, fieldStart, fieldEnd).range(bytes, valueStart, valueEnd);
      if (hasTimes && hash.expiresAtMs !== NEVER) element.number(hash.expiresAtMs);
      this.hasher.addUnordered(element);
      if (this.endsStep(fieldEnd - fieldStart + valueEnd - valueStart)) return false;
    }
    return true;
  }

  /** Delivery times and counts, read counters and idle consumers are left out, because replicas do not get all their changes. */
  private *hashStream({ cursor, groups, lastId, maxDeletedId, entriesAdded }: Stream): Steps {
    const { hasher } = this;
    this.addId(lastId);
    this.addId(maxDeletedId);
    hasher.number(entriesAdded);
    for (let has = cursor.first(); has; has = cursor.next()) {
      this.addId(cursor.id);
      if (this.endsStep(this.addFields(cursor))) yield;
    }
    for (const { name, lastDeliveredId, pending } of groups.inOrder()) {
      hasher.text(name);
      this.addId(lastDeliveredId);
      for (let has = pending.seek(MIN_ID); has; has = pending.next()) {
        this.addId(pending.current.id);
        hasher.text(pending.consumer?.name ?? '');
        if (!this.endsStep(ELEMENT_COST_BYTES)) continue;
        // The id is copied, because commands may select other entries during the pause.
        const last = new StreamId().set(pending.current.id);
        yield;
        pending.find(last);
      }
      if (this.endsStep(name.length)) yield;
    }
  }

  /** Hashes the fields of the current stream entry, and returns the work in bytes. */
  private addFields(cursor: Stream['cursor']): number {
    let workBytes = 0;
    for (let i = 0; i < cursor.fieldCount; i++) {
      cursor.nextField();
      const { bytes, fieldStart, fieldEnd, valueStart, valueEnd } = cursor;
      this.hasher.range(bytes, fieldStart, fieldEnd).range(bytes, valueStart, valueEnd);
      workBytes += fieldEnd - fieldStart + valueEnd - valueStart + ELEMENT_COST_BYTES;
    }
    return workBytes;
  }

  private addId({ msHigh, msLow, sequenceHigh, sequenceLow }: StreamId): void {
    this.hasher.args(msHigh, msLow).args(sequenceHigh, sequenceLow);
  }
}

/** An intset has no text of its members, so the integers of all sets are hashed as numbers. */
function hashInteger(integer: number | bigint): Hasher {
  const number = typeof integer === 'number' ? integer : Number(integer);
  return Number.isSafeInteger(number)
    ? element.reset().number(number)
    : element.reset().text(String(integer));
}
