/** The entry of the set type. */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { readIntset, readListpack } from '../../rdb/compact-encodings.js';
import { corrupt } from '../../rdb/errors.js';
import { ValueTypeCode } from '../../rdb/format.js';
import { isBorderLength, SHORTEST_BORDER_BYTES } from '../../rdb/listpack-size.js';
import type { RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../resp/byte-range.js';
import { announcing, compact, counted, type CompactReader } from '../loading.js';
import { inGroups, STEP_BYTES, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import { widthOf } from './intset.js';
import { IS_INTSET, IS_LISTPACK, IS_TABLE, MemberSet } from './member-set.js';

const ENCODINGS = ['intset', 'listpack', 'hashtable'];
const FIRST_VERSION_WITH_LISTPACKS = 11;
const INTSET_HEADER_BYTES = 8;

const loaded = new ByteRange();

export const SET: ValueType<MemberSet> = {
  code: TypeCode.Set,
  name: 'set',
  open: (value) => new MemberSet(value),
  encoding: ({ variant }) => ENCODINGS[variant],
  freeEffort: ({ variant, size }) => (variant === IS_TABLE ? size : 1),
  digest(value, digest) {
    for (const set = new MemberSet(value); set.next();) digest.fold(textOf(set));
  },
  extension: () => null,
  hasBorderElement,
  rdbType,
  encode,
  loaders: {
    [ValueTypeCode.Set]: loadMembers,
    [ValueTypeCode.SetIntset]: (value) => loadCompact(value, readIntset, 'Intset'),
    [ValueTypeCode.SetListpack]: (value) => {
      value.setVariant(IS_LISTPACK);
      return loadCompact(value, readListpack, 'Set listpack');
    },
  },
  commands(key, value) {
    const set = new MemberSet(value);
    return inGroups(['SADD', key], set.size, () => (set.next() ? [textOf(set)] : []));
  },
};

function textOf({ bytes, start, end }: MemberSet): string {
  return bytes.latin1Slice(start, end);
}

function hasBorderElement(value: Value): boolean {
  if (value.sizeBytes < SHORTEST_BORDER_BYTES) return false;
  for (const set = new MemberSet(value); set.next();) if (isBorderLength(set.end - set.start)) return true;
  return false;
}

function rdbType(value: Value, { version }: RdbOutput): ValueTypeCode {
  const { variant } = value;
  if (variant === IS_INTSET) return ValueTypeCode.SetIntset;
  const isListpack = variant === IS_LISTPACK && version >= FIRST_VERSION_WITH_LISTPACKS;
  return isListpack && !hasBorderElement(value) ? ValueTypeCode.SetListpack : ValueTypeCode.Set;
}

function* encode(value: Value, output: RdbOutput): Steps {
  const form = rdbType(value, output);
  if (form === ValueTypeCode.SetIntset) {
    const intset = Buffer.allocUnsafe(INTSET_HEADER_BYTES + value.length);
    intset.writeUInt32LE(value.count, intset.writeUInt32LE(widthOf(value)));
    value.bytes.copy(intset, INTSET_HEADER_BYTES, value.start, value.end);
    return output.blob(intset);
  }
  const set = new MemberSet(value);
  if (form === ValueTypeCode.SetListpack) {
    while (set.next()) output.listpack.appendRange(set.bytes, set.start, set.end);
    return output.blob(output.listpack.finish());
  }
  output.lengthOf(set.size);
  while (set.next()) {
    output.range(set.bytes, set.start, set.end);
    if (output.length >= STEP_BYTES) yield;
  }
}

function loadMembers(value: Value): LoadStep {
  const set = new MemberSet(value);
  return counted(
    (input) => {
      if (!add(set, input.range(loaded))) corrupt('Duplicate set members detected');
    },
    announcing((count) => set.expect(count, true)),
  );
}

function loadCompact(value: Value, read: CompactReader, name: string): LoadStep {
  const set = new MemberSet(value);
  return compact(value, read, name, 1, (elements, i) => add(set, elements.range(i, loaded)));
}

function add(set: MemberSet, member: ByteRange): boolean {
  const isNew = set.add(member.bytes, member.start, member.end);
  member.clear();
  return isNew;
}
