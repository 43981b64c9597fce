/** The type descriptor of sets. */
import { DECLINED, MAX_STRING, PACKED } from '../../kernels/code/areas.js';
import { kernels, staged, workspace } from '../../kernels/workspace.js';
import { TypeCode, type Value } from '../../keyspace/value.js';
import { readIntset, readListpack } from '../../rdb/compact-encodings.js';
import { ValueTypeCode } from '../../rdb/format.js';
import type { RdbInput } from '../../rdb/input.js';
import { isBorderLength, MIN_BORDER_BYTES } from '../../rdb/listpack-size.js';
import type { RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { allocateBytes, copyBytes, viewOf } from '../../../base/resp/buffer-operations.js';
import { NO_ENTRY, type ByteDictionary } from '../dictionary/byte-dictionary.js';
import {
  compact,
  distinct,
  fillPacked,
  limitForKernel,
  listElements,
  type CompactReader,
} from '../rdb-collection-loading.js';
import { writeElement } from '../packed-elements.js';
import { inGroups, NO_STEPS, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import { parseMember, widthOf } from './intset.js';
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
    [ValueTypeCode.SetIntset]: (value) => loadCompact(value, readIntset, 'Intset'),
    [ValueTypeCode.SetListpack]: (value) => {
      value.setVariant(IS_LISTPACK);
      return loadCompact(value, readListpack, 'Set listpack');
    },
  },
  fastLoaders: {
    [ValueTypeCode.Set]: loadFewMembers,
    [ValueTypeCode.SetIntset]: loadIntset,
    [ValueTypeCode.SetListpack]: loadListpack,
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
  if (value.sizeBytes < MIN_BORDER_BYTES) return false;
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
  } else if (value.large === null && value.length < MIN_BORDER_BYTES) {
    const at = staged(value.bytes, value.start, value.length);
    output.encodedListpack(kernels.encodeNamed(at, at + value.length));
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
  const set = new MemberSet(value);
  return distinct(
    value,
    (count) => set.expect(count, true),
    (input) => loadMember(set, input.range(loaded)),
    'Duplicate set members detected',
  );
}

function loadMember(set: MemberSet, member: ByteRange): boolean {
  const dictionary = set.value.large as ByteDictionary | null;
  if (dictionary === null) return add(set, member);
  const address = dictionary.load(member.bytes, member.start, member.length, 0);
  member.clear();
  return address !== NO_ENTRY;
}

/** Before RDB version 11 a snapshot stores a small set member by member. */
function loadFewMembers(value: Value, input: RdbInput): boolean {
  const { setMaxListpackEntries, setMaxListpackValue } = value.limits;
  const count = input.lengthOf();
  if (count === 0 || count > setMaxListpackEntries) return false;
  let to = PACKED;
  for (let i = 0; i < count; i++) {
    const { bytes, start, end } = input.range(loaded);
    loaded.clear();
    // A set that begins with an integer may be an intset.
    if (i === 0 && parseMember(bytes, start, end) !== null) return false;
    if (end - start > setMaxListpackValue || to + end - start > PACKED + MAX_STRING) return false;
    to = writeElement(workspace, to, bytes, start, end);
  }
  if (kernels.findRepeated(count) === DECLINED) return false;
  value.setVariant(IS_LISTPACK);
  return fillPacked(value, to - PACKED, count, input);
}

function loadListpack(value: Value, input: RdbInput): boolean {
  const { setMaxListpackEntries, setMaxListpackValue } = value.limits;
  const count = listElements(input.blob());
  if (count <= 0 || count > setMaxListpackEntries) return false;
  value.setVariant(IS_LISTPACK);
  return fillPacked(value, kernels.packNamed(count, 1, limitForKernel(setMaxListpackValue)), count, input);
}

/** The packed form is the intset without its header, if the members ascend and need their width. */
function loadIntset(value: Value, input: RdbInput): boolean {
  const { bytes, start, end } = input.blob();
  const length = end - start - INTSET_HEADER_BYTES;
  if (length <= 0 || length > MAX_STRING) return false;
  const width = viewOf(bytes).getUint32(start, true);
  const count = viewOf(bytes).getUint32(start + 4, true);
  if (count * width !== length || count > value.limits.setMaxIntsetEntries) return false;
  if (kernels.widthOfIntset(staged(bytes, end - length, length), count, width) !== width) return false;
  value.fill(bytes, end - length, length, count, input.lendsBytes);
  return true;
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
