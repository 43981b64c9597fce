/** The entry of the hash type. */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { readListpack, readZiplist, readZipmap, type PackedElement } from '../../rdb/compact-encodings.js';
import { corrupt } from '../../rdb/errors.js';
import { ValueTypeCode } from '../../rdb/format.js';
import type { RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../resp/byte-range.js';
import { compact, counted } from '../loading.js';
import { inGroups, STEP_BYTES, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import { Hash, IS_TABLE } from './hash.js';

const loadedField = new ByteRange();
const loadedValue = new ByteRange();

export const HASH: ValueType<Hash> = {
  code: TypeCode.Hash,
  name: 'hash',
  open: (value) => new Hash(value),
  encoding: ({ variant }) => (variant === IS_TABLE ? 'hashtable' : 'listpack'),
  freeEffort: ({ variant, size }) => (variant === IS_TABLE ? size : 1),
  digest(value, digest) {
    for (const hash = new Hash(value); hash.next();) digest.foldGroup(textsOf(hash));
  },
  extension: () => null,
  rdbType: ({ variant }) => (variant === IS_TABLE ? ValueTypeCode.Hash : ValueTypeCode.HashListpack),
  encode,
  loaders: {
    [ValueTypeCode.Hash]: loadPairs,
    [ValueTypeCode.HashListpack]: (value) => loadCompact(value, readListpack, 'Hash listpack'),
    [ValueTypeCode.HashZiplist]: (value) => loadCompact(value, readZiplist, 'Hash ziplist'),
    [ValueTypeCode.HashZipmap]: (value) => loadCompact(value, readZipmap, 'Zipmap'),
  },
  commands(key, value) {
    const hash = new Hash(value);
    return inGroups(['HMSET', key], hash.size, () => (hash.next() ? textsOf(hash) : []));
  },
};

function textsOf({ bytes, fieldStart, fieldEnd, valueStart, valueEnd }: Hash): string[] {
  return [bytes.latin1Slice(fieldStart, fieldEnd), bytes.latin1Slice(valueStart, valueEnd)];
}

function* encode(value: Value, output: RdbOutput): Steps {
  const hash = new Hash(value);
  if (value.variant !== IS_TABLE) {
    const { listpack } = output;
    while (hash.next()) {
      listpack.appendRange(hash.bytes, hash.fieldStart, hash.fieldEnd);
      listpack.appendRange(hash.bytes, hash.valueStart, hash.valueEnd);
    }
    return output.blob(listpack.finish());
  }
  output.lengthOf(hash.size);
  while (hash.next()) {
    output.range(hash.bytes, hash.fieldStart, hash.fieldEnd);
    output.range(hash.bytes, hash.valueStart, hash.valueEnd);
    if (output.length >= STEP_BYTES) yield;
  }
}

function loadPairs(value: Value): LoadStep {
  const hash = new Hash(value);
  return counted((input) => {
    if (!add(hash, input.range(loadedField), input.range(loadedValue)))
      corrupt('Duplicate hash fields detected');
  });
}

function loadCompact(
  value: Value,
  read: (blob: Buffer, name: string) => PackedElement[],
  name: string,
): LoadStep {
  const hash = new Hash(value);
  return compact(read, name, 2, (elements, i) =>
    add(hash, loadedField.setElement(elements[i]), loadedValue.setElement(elements[i + 1])),
  );
}

function add(hash: Hash, field: ByteRange, value: ByteRange): boolean {
  const isNew = hash.set(field.bytes, field.start, field.end, value.bytes, value.start, value.end);
  field.clear();
  value.clear();
  return isNew;
}
