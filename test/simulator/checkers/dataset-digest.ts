/**
 * A hash of a dataset, comparable only within one run. It covers the same data as DEBUG DIGEST, and also expiry times
 * and consumer groups. A run computes thousands of them, so SHA-1 is replaced by a hash that takes a tenth of the time.
 */
import { digestOfEntry } from '../../../src/engine/commands/debug/digest.js';
import type { Database } from '../../../src/data/keyspace/database.js';
import type { Entry } from '../../../src/data/keyspace/entry.js';
import { NEVER } from '../../../src/data/keyspace/store/expiry-queue.js';
import { TypeCode } from '../../../src/data/keyspace/value.js';
import { Digest } from '../../../src/data/value-types/digest.js';
import { Hash } from '../../../src/data/value-types/hash/hash.js';
import { typeOf } from '../../../src/data/value-types/index.js';
import { MIN_ID } from '../../../src/data/value-types/stream/stream-id.js';
import { Stream } from '../../../src/data/value-types/stream/stream.js';
import { textOf as stringOf } from '../../../src/data/value-types/string/string.js';
import { NodeHashing } from '../../../src/base/platform/node/hashing.js';
import type { Hashing } from '../../../src/base/platform/platform.js';

export function digestOfDataset(databases: readonly Database[]): string {
  return digestOf(databases, false);
}

/** Covers only the keys and fields that do not expire. */
export function digestOfLasting(databases: readonly Database[]): string {
  return digestOf(databases, true);
}

/** Describes the first key in which two datasets differ. */
export function describeDifference(one: readonly Database[], other: readonly Database[]): string {
  const left = textsOf(one);
  const right = textsOf(other);
  for (const key of new Set([...left.keys(), ...right.keys()])) {
    const [mine, theirs] = [left.get(key) ?? 'nothing', right.get(key) ?? 'nothing'];
    if (mine !== theirs) return `${key}: ${mine} and ${theirs}`;
  }
  return 'no key';
}

function textsOf(databases: readonly Database[]): Map<string, string> {
  const hash = new FastHashing();
  const texts = new Map<string, string>();
  for (const database of databases) {
    database.forEach((entry) => texts.set(`${database.index} ${entry.key}`, textOf(entry, hash)));
  }
  return texts;
}

function digestOf(databases: readonly Database[], onlyLasting: boolean): string {
  const hash = new FastHashing();
  const digest = new Digest(hash);
  for (const database of databases) {
    database.forEach((entry) => {
      if (onlyLasting && !lasts(entry)) return;
      digest.fold(`${database.index} ${entry.key} ${textOf(entry, hash, onlyLasting)}`);
    });
  }
  return digest.toHex();
}

function lasts(entry: Entry): boolean {
  if (entry.expiresAtMs !== null) return false;
  if (entry.type !== TypeCode.Hash) return true;
  for (const fields = new Hash(entry); fields.next();) if (fields.expiresAtMs === NEVER) return true;
  return false;
}

function textOf(entry: Entry, hash: Hashing, onlyLasting = false): string {
  const content = contentOf(entry, hash, onlyLasting);
  return `${typeOf(entry).name} ${content} ${entry.expiresAtMs ?? 'lasting'} ${textOfGroups(entry)}`;
}

function contentOf(entry: Entry, hash: Hashing, onlyLasting: boolean): string {
  // Most values are short strings, and their bytes are cheaper than their digest.
  if (entry.type === TypeCode.String) return stringOf(entry);
  if (entry.type !== TypeCode.Hash) return digestOfEntry(entry, hash);
  const digest = new Digest(hash);
  for (const fields = new Hash(entry); fields.next();) {
    const { bytes, expiresAtMs } = fields;
    if (onlyLasting && expiresAtMs !== NEVER) continue;
    const field = bytes.latin1Slice(fields.fieldStart, fields.fieldEnd);
    digest.fold(`${field} ${expiresAtMs} ${bytes.latin1Slice(fields.valueStart, fields.valueEnd)}`);
  }
  return digest.toHex();
}

/**
 * The metadata of a stream; empty for any other value. Consumers without deliveries are left out, because the
 * replication stream does not contain them. Delivery times are left out, because a replica corrects times that are
 * ahead of its own clock, as in Redis.
 */
function textOfGroups(entry: Entry): string {
  if (entry.type !== TypeCode.Stream) return '';
  const { groups, lastId, maxDeletedId, entriesAdded } = new Stream(entry);
  const texts = [`${String(lastId)} ${String(maxDeletedId)} ${entriesAdded}`];
  for (const { name, lastDeliveredId, pending } of groups.inOrder()) {
    texts.push(`${name} ${String(lastDeliveredId)}`);
    for (let has = pending.seek(MIN_ID); has; has = pending.next())
      texts.push(
        `${String(pending.current.id)} ${pending.consumer?.name ?? ''} ${pending.current.deliveryCount}`,
      );
  }
  return texts.join();
}

const HASH_BYTES = 20;

class FastHashing extends NodeHashing {
  /** Two 32-bit hashes, extended to the length of a SHA-1. */
  override sha1(bytes: string | Buffer): Buffer {
    let first = 0x9e3779b9;
    let second = 0x85ebca6b ^ bytes.length;
    for (let index = 0; index < bytes.length; index++) {
      const code = typeof bytes === 'string' ? bytes.charCodeAt(index) : bytes[index];
      first = Math.imul(first ^ code, 0x01000193);
      second = Math.imul(second ^ code, 0xcc9e2d51) ^ (second >>> 15);
    }
    const hash = Buffer.allocUnsafe(HASH_BYTES);
    for (let at = 0; at < HASH_BYTES; at += 4) {
      first = mixBits(first ^ second);
      second = mixBits(second + at);
      hash.writeInt32LE(first ^ second, at);
    }
    return hash;
  }
}

/** The finalizer of MurmurHash3: each input bit changes half of the output bits on average. */
function mixBits(bits: number): number {
  let mixed = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
