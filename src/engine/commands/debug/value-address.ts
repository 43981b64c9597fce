/**
 * The "address" that DEBUG OBJECT shows. Tests need a text that stays the same while a value is changed in place and
 * differs after another value has replaced it.
 */
import type { Entry } from '../../../data/keyspace/entry.js';
import { hashKey } from '../../../data/keyspace/store/key-hash.js';
import { typeOf } from '../../../data/value-types/index.js';
import { textOf } from '../../../data/value-types/string/string.js';

/** The base of the addresses, so that they look like pointers. */
const BASE = 0x7f0000000000;

export function addressOfValue(entry: Entry): string {
  const encoding = typeOf(entry).encoding(entry);
  // Redis changes all values in place except embedded strings.
  const content = encoding === 'embstr' ? textOf(entry) : encoding;
  const { hashSeed } = entry.limits;
  return (BASE + ((hashKey(entry.key, hashSeed) + hashKey(content, hashSeed)) >>> 0) * 16).toString(16);
}
