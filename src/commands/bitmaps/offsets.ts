/** The bit offsets that bitmap commands take, and strings that are long enough for them. */
import { lengthOfString, writableBytes } from '../../keyspace/values/string-value.js';
import { isStringValue } from '../../keyspace/values/value.js';
import type { Client } from '../../server/clients/client.js';
import { parseInteger } from '../arguments.js';
import { WRONG_TYPE } from '../error-texts.js';
import { longestValueBytes } from '../value-length.js';

/**
 * The offset of a bit from the start of the string. Bit 0 is the highest bit of the first byte.
 * @param fieldBits width of a bit field, the unit of the form `#3`; null for commands without that form
 * @returns NaN after an error
 */
export function bitOffsetArgument(client: Client, text: string, fieldBits: number | null): number {
  const inFields = fieldBits !== null && text.startsWith('#');
  const given = parseInteger(inFields ? text.slice(1) : text);
  const offset = inFields ? given * fieldBits : given;
  if (offset >= 0 && Math.floor(offset / 8) < longestValueBytes(client)) return offset;
  client.reply.error('ERR bit offset is not an integer or out of range');
  return NaN;
}

/** A string whose bits can be changed in place. */
export interface WritableBits {
  readonly bytes: Buffer;
  /** The string is new or became longer, which counts as a change. */
  readonly grew: boolean;
}

/**
 * The string of a key, created or lengthened so that it has bit `lastBit`; null when the key holds another
 * type.
 */
export function bitsForWrite(client: Client, key: string, lastBit: number): WritableBits | null {
  const { database } = client;
  const sizeBytes = Math.floor(lastBit / 8) + 1;
  const entry = database.entryForWrite(key);
  if (entry === undefined) {
    const bytes = Buffer.alloc(sizeBytes);
    database.add(key, bytes);
    return { bytes, grew: true };
  }
  if (!isStringValue(entry.value)) {
    client.reply.error(WRONG_TYPE);
    return null;
  }
  const grew = lengthOfString(entry.value) < sizeBytes;
  const bytes = writableBytes(entry.value, sizeBytes);
  entry.value = bytes;
  return { bytes, grew };
}
