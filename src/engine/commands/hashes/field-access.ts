/** Opens a hash for a command, first deleting the named fields that have expired, and accesses the fields that arguments name. */
import type { Entry } from '../../../data/keyspace/entry.js';
import { keyEvent } from '../../../data/keyspace/key-events.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { expireNamed, readerMayExpire } from '../../../data/value-types/hash/expiry.js';
import type { Hash } from '../../../data/value-types/hash/hash.js';
import { HASH } from '../../../data/value-types/hash/type.js';
import { asType } from '../typed-key-lookup.js';

export const HSET = keyEvent('Hash', 'hset');
export const HDEL = keyEvent('Hash', 'hdel');

/** The hash for a command that reads the fields in all arguments after the key; null after an error reply. */
export function readFields(client: Client, request: Request): Hash | null {
  const entry = client.database.at(request, 1).forRead();
  const hash = asType(client, entry, HASH);
  if (hash?.hasExpired === true && readerMayExpire(entry)) expireNamed(entry, request, 2, request.count, 1);
  return hash;
}

/**
 * Must precede a write whose effect depends on some fields. Replicas still see expired fields, so these must be deleted there first.
 * @param from the fields are in every `step`th argument from this one up to but not including `to`
 */
export function prepareFields(
  entry: Entry,
  hash: Hash,
  request: Request,
  from: number,
  to = from + 1,
  step = 1,
): void {
  if (!hash.hasExpired) return;
  expireNamed(entry, request, from, to, step);
  entry.makeWritable(TypeCode.Hash);
}

export function findField(hash: Hash, request: Request, index: number): boolean {
  return hash.find(request.buffer, request.startOf(index), request.endOf(index));
}

/** Sets the field in an argument to the next argument; see {@link Hash.set}. */
export function setField(hash: Hash, request: Request, index: number): boolean {
  const { buffer } = request;
  const valueStart = request.startOf(index + 1);
  return hash.set(
    buffer,
    request.startOf(index),
    request.endOf(index),
    buffer,
    valueStart,
    request.endOf(index + 1),
  );
}

export function removeField(hash: Hash, request: Request, index: number): boolean {
  return hash.remove(request.buffer, request.startOf(index), request.endOf(index));
}

/** Replies with the value of the field in an argument. Returns false if there is no such field. */
export function writeValue({ reply }: Client, hash: Hash, request: Request, index: number): boolean {
  const exists = findField(hash, request, index);
  if (exists) reply.bulkBuffer(hash.bytes, hash.valueStart, hash.valueEnd);
  else reply.nullBulk();
  return exists;
}
