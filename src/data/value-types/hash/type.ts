/** The type descriptor of hashes. */
import { NEVER } from '../../keyspace/store/expiry-queue.js';
import { HAS_EXTENSION, TypeCode, type Value } from '../../keyspace/value.js';
import { inGroups, type ValueType } from '../value-type.js';
import { HAD_TIMES, Hash, IS_TABLE } from './hash.js';
import { encode, hasBorderElement, loaders, rdbType, fastLoaders } from './rdb.js';

export const HASH: ValueType<Hash> = {
  code: TypeCode.Hash,
  name: 'hash',
  open: (value) => new Hash(value),
  encoding({ variant }) {
    if ((variant & IS_TABLE) !== 0) return 'hashtable';
    return (variant & HAD_TIMES) === 0 ? 'listpack' : 'listpackex';
  },
  freeEffort: ({ variant, size }) => ((variant & IS_TABLE) === 0 ? 1 : size),
  digest(value, digest) {
    for (const hash = new Hash(value); hash.next();)
      digest.foldGroup(textsOf(hash), hash.expiresAtMs === NEVER ? null : '!!hexpire!!');
  },
  extension: ({ variant }) => ((variant & HAS_EXTENSION) === 0 ? null : 'field-expiry'),
  hasBorderElement,
  rdbType,
  encode,
  loaders,
  fastLoaders,
  commands,
};

function textsOf({ bytes, fieldStart, fieldEnd, valueStart, valueEnd }: Hash): string[] {
  return [bytes.latin1Slice(fieldStart, fieldEnd), bytes.latin1Slice(valueStart, valueEnd)];
}

function* commands(key: string, value: Value): Iterable<readonly string[]> {
  const hash = new Hash(value);
  yield* inGroups(['HMSET', key], hash.size, () => (hash.next() ? textsOf(hash) : []));
  for (hash.rewind(); hash.hasTimes && hash.next();) {
    const { bytes, fieldStart, fieldEnd, expiresAtMs } = hash;
    if (expiresAtMs !== NEVER)
      yield ['HPEXPIREAT', key, String(expiresAtMs), 'FIELDS', '1', bytes.latin1Slice(fieldStart, fieldEnd)];
  }
}
