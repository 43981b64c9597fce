/** The entry of the set type. */
import { TypeCode, type Value } from '../../keyspace/value.js';
import { readIntset, readListpack } from '../../rdb/compact-encodings.js';
import type { CompactElements } from '../../rdb/compact-elements.js';
import { corrupt } from '../../rdb/errors.js';
import { ValueTypeCode } from '../../rdb/format.js';
import type { RdbInput } from '../../rdb/input.js';
import { isBorderLength, SHORTEST_BORDER_BYTES } from '../../rdb/listpack-size.js';
import type { RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../resp/byte-range.js';
import { allocateBytes, copyBytes, viewOf } from '../../resp/byte-ranges.js';
import { announcing, compact, counted, type CompactReader } from '../loading.js';
import { builder, mostBytesOf } from '../packed-builder.js';
import { packedElementBytes } from '../packed-elements.js';
import { inGroups, NO_STEPS, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import { parseMember, widthOf, widthFor, writeMember, type Integer } from './intset.js';
import { IS_INTSET, IS_LISTPACK, IS_TABLE, MemberSet } from './member-set.js';

const ENCODINGS = ['intset', 'listpack', 'hashtable'];
const FIRST_VERSION_WITH_LISTPACKS = 11;
const INTSET_HEADER_BYTES = 8;

const loaded = new ByteRange();
const sharedIntset = allocateBytes(8 * 1024);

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
    [ValueTypeCode.SetIntset]: (value) => loadCompact(value, readIntset, 'Intset', packIntegers),
    [ValueTypeCode.SetListpack]: (value) => {
      value.setVariant(IS_LISTPACK);
      return loadCompact(value, readListpack, 'Set listpack', packMembers);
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

function encode(value: Value, output: RdbOutput): Steps {
  const form = rdbType(value, output);
  if (form === ValueTypeCode.Set) return encodeMembers(new MemberSet(value), output);
  if (form === ValueTypeCode.SetIntset) {
    const sizeBytes = INTSET_HEADER_BYTES + value.length;
    const intset = sizeBytes <= sharedIntset.length ? sharedIntset : allocateBytes(sizeBytes);
    viewOf(intset).setUint32(0, widthOf(value), true);
    viewOf(intset).setUint32(4, value.count, true);
    copyBytes(value.bytes, value.start, intset, INTSET_HEADER_BYTES, value.length);
    output.range(intset, 0, sizeBytes);
  } else {
    for (const set = new MemberSet(value); set.next();)
      output.listpack.appendRange(set.bytes, set.start, set.end);
    output.endListpack();
  }
  return NO_STEPS;
}

function* encodeMembers(set: MemberSet, output: RdbOutput): Steps {
  output.lengthOf(set.size);
  while (set.next()) {
    output.range(set.bytes, set.start, set.end);
    if (output.endsStep()) yield;
  }
}

function loadMembers(value: Value): LoadStep {
  let step: LoadStep | null = null;
  return (input) => {
    if (step !== null) return step(input);
    const { mark } = input;
    if (readPacked(value, input)) return true;
    input.rewind(mark);
    const set = new MemberSet(value);
    step = counted(
      (input) => {
        if (!add(set, input.range(loaded))) corrupt('Duplicate set members detected');
      },
      announcing((count) => set.expect(count, true)),
    );
    return false;
  };
}

/** Before version 11 a snapshot has a small set member by member. Returns false if they have to be added one by one. */
function readPacked(value: Value, input: RdbInput): boolean {
  const { setMaxListpackEntries, setMaxListpackValue } = value.limits;
  const count = input.lengthOf();
  const mostBytes = (count + 1) * packedElementBytes(setMaxListpackValue + 4);
  if (count === 0 || count > setMaxListpackEntries || !builder.begin(mostBytes, count)) return false;
  for (let i = 0; i < count; i++) {
    const { bytes, start, end } = input.range(loaded);
    // A set that begins with an integer may be an intset.
    if (i === 0 && parseMember(bytes, start, end) !== null) return false;
    if (end - start > setMaxListpackValue || !builder.addPlainName(loaded)) return false;
  }
  loaded.clear();
  value.setVariant(IS_LISTPACK);
  value.fill(builder.bytes, 0, builder.length, count, input.lendsBytes);
  return true;
}

function loadCompact(value: Value, read: CompactReader, name: string, pack: typeof packMembers): LoadStep {
  const set = new MemberSet(value);
  return compact(value, read, name, 1, pack, (elements, i) => add(set, elements.range(i, loaded)));
}

function packMembers({ limits }: Value, elements: CompactElements): boolean {
  const { length } = elements;
  if (length > limits.setMaxListpackEntries || !builder.begin(mostBytesOf(elements), length)) return false;
  for (let i = 0; i < length; i++) if (!builder.addName(elements, i)) return false;
  return builder.longestBytes <= limits.setMaxListpackValue;
}

/** The members of an intset ascend, so the first and the last one decide the width. */
function packIntegers({ limits }: Value, elements: CompactElements): boolean {
  const { length } = elements;
  if (length === 0 || length > limits.setMaxIntsetEntries || !builder.begin(mostBytesOf(elements), 0))
    return false;
  const width = Math.max(widthFor(elements.at(0) as Integer), widthFor(elements.at(length - 1) as Integer));
  const view = viewOf(builder.bytes);
  for (let i = 0; i < length; i++) writeMember(view, i * width, width, elements.at(i) as Integer);
  builder.length = length * width;
  return true;
}

function add(set: MemberSet, member: ByteRange): boolean {
  const isNew = set.add(member.bytes, member.start, member.end);
  member.clear();
  return isNew;
}
