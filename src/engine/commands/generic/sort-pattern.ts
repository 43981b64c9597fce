/**
 * The patterns of SORT's options BY and GET. `#` is the element itself. Otherwise the element replaces the first asterisk
 * to give a key, and `->` precedes the name of a field in a hash.
 */
import type { Database } from '../../../data/keyspace/database.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import { keySlot, slotOfRange } from '../../../base/resp/key-slot.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { HASH } from '../../../data/value-types/hash/type.js';
import { handleOf } from '../../../data/value-types/value-type.js';

/** A hash tag before the first special character of a glob. */
const FIXED_TAG = /^[^*?[\\{]*\{([^*?[\\}]+)\}/;
const SPECIAL = /[*?[\\]/;

const key = new ByteRange();

export class SortPattern {
  /** Set when a lookup has found an expired field, which a replica would still see. */
  hasHiddenField = false;
  private readonly isElement: boolean;
  /** Positions in the buffer: of the pattern, of its asterisk (or -1), and of the end of its key. */
  private readonly start: number;
  private readonly end: number;
  private readonly asterisk: number;
  private readonly keyEnd: number;

  constructor(
    private readonly buffer: Buffer,
    start: number,
    text: string,
  ) {
    const asterisk = text.indexOf('*');
    const arrow = text.indexOf('->', asterisk + 1);
    this.isElement = text === '#';
    this.start = start;
    this.end = start + text.length;
    this.asterisk = asterisk === -1 ? -1 : start + asterisk;
    this.keyEnd = arrow !== -1 && arrow + 2 < text.length ? start + arrow : this.end;
  }

  get hasAsterisk(): boolean {
    return this.asterisk !== -1;
  }

  /** Replaces an element by the value that the pattern finds for it. Returns false when there is none. */
  lookUp(database: Database, element: ByteRange): boolean {
    const { buffer, start, asterisk, keyEnd, end } = this;
    if (asterisk === -1) return this.isElement;
    const headBytes = asterisk - start;
    const { bytes, length } = key.reserve(keyEnd - start - 1 + element.length);
    copyBytes(buffer, start, bytes, 0, headBytes);
    copyBytes(element.bytes, element.start, bytes, headBytes, element.length);
    copyBytes(buffer, asterisk + 1, bytes, headBytes + element.length, keyEnd - asterisk - 1);
    key.clear();
    const { keyspace, table } = database;
    keyspace.reuseEntries();
    const entry = keyspace
      .nextEntry()
      .locate(database, table.hashOfBytes(bytes, 0, length), bytes, 0, length)
      .forRead();
    if (keyEnd === end) {
      element.set(entry.bytes, entry.start, entry.end);
      return entry.type === TypeCode.String;
    }
    const hash = entry.type === TypeCode.Hash ? handleOf(entry, HASH) : null;
    if (hash === null || !hash.findStored(buffer, keyEnd + 2, end)) return false;
    if (hash.isExpired) {
      this.hasHiddenField = true;
      return false;
    }
    element.set(hash.bytes, hash.valueStart, hash.valueEnd);
    return true;
  }
}

/**
 * The pattern in an argument; null after an error reply. Its keys are not among the command's declared keys, so neither the cluster's gate
 * nor the ACL rules have checked them.
 */
export function patternAt(
  client: Client,
  request: Request,
  index: number,
  option: 'BY' | 'GET',
): SortPattern | null {
  const { command, server, reply } = client;
  const text = request.text(index);
  const pattern = new SortPattern(request.buffer, request.startOf(index), text);
  if (option === 'BY' && !pattern.hasAsterisk) return pattern;
  if (
    server.mode === 'cluster' &&
    text !== '#' &&
    slotOfPattern(text) !== slotOfRange(request.buffer, request.startOf(1), request.endOf(1))
  )
    reply.error(
      `ERR ${option} option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.`,
    );
  else if (client.isTrusted || (command !== null && server.acl.mayReadEveryKey(client, command, request)))
    return pattern;
  else reply.error(`ERR ${option} option of SORT denied due to insufficient ACL permissions.`);
  return null;
}

/** The slot of all keys that a pattern gives; -1 if they may be in several. */
function slotOfPattern(text: string): number {
  const tagged = FIXED_TAG.exec(text);
  return tagged !== null ? keySlot(tagged[0]) : SPECIAL.test(text) ? -1 : keySlot(text);
}
