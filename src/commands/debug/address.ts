/**
 * The "address" that DEBUG OBJECT shows. JavaScript values have no address. Tests need a text that stays the
 * same while a value is changed in place and differs after another value has replaced it.
 */
import type { Entry } from '../../keyspace/store/entry.js';
import { hashKey } from '../../keyspace/store/key-hash.js';

/** The base of the addresses, so that they look like pointers. */
const BASE = 0x7f0000000000;

/** The invented address of an entry's value. */
export function addressOfValue(entry: Entry): string {
  const { key, value } = entry;
  // An integer is replaced on every change, so its content is left out; other strings are distinguished by
  // their content.
  const content = typeof value === 'string' ? value : typeof value === 'number' ? '' : value.constructor.name;
  const offset = (hashKey(key, 1) ^ hashKey(content, 2)) >>> 0;
  return (BASE + offset * 16).toString(16);
}
