/** `struct`: packs numbers and strings in the layout of C structures. */
import { byteAt } from '../../../base/resp/buffer-operations.js';
import { ByteStringBuilder } from '../lua/byte-string-builder.js';
import { BadArgument, LuaRuntimeError } from '../lua/error.js';
import type { Machine } from '../lua/machine.js';
import {
  addFunctions,
  checkNumber,
  checkString,
  MAX_RESULTS,
  optionalInteger,
} from '../lua/library/arguments.js';
import { toInt64 } from '../lua/library/format.js';
import { substring } from '../lua/strings.js';
import { LuaTable } from '../lua/table.js';
import type { LuaValue } from '../lua/value.js';

const MAX_INTEGER_BYTES = 32;
const MAX_ALIGNMENT = 8;
/** A number in little-endian order. The bytes of an integer beyond these are zero. */
const NUMBER_BYTES = 8;
const view = new DataView(new ArrayBuffer(NUMBER_BYTES));

type Item =
  | { readonly kind: 'integer'; readonly bytes: number; readonly isSigned: boolean }
  | { readonly kind: 'float' | 'double' }
  | { readonly kind: 'padding' }
  | { readonly kind: 'string' }
  /** `c`. A size of 0 means the whole string when packing, and the number unpacked before it when unpacking. */
  | { readonly kind: 'characters'; readonly bytes: number };

export function openStruct(machine: Machine): void {
  const library = new LuaTable(machine.heap);
  addFunctions(library, { pack, unpack, size });
  machine.globals.set('struct', library);
}

/** Reads the items of a format, and keeps the byte order and alignment that apply to the current item. */
class FormatReader {
  isLittle = true;
  private alignment = 1;
  private position = 0;

  constructor(private readonly format: string) {}

  get isAtEnd(): boolean {
    return this.position >= this.format.length;
  }

  /** The next item, or null for a directive that only sets the byte order or the alignment. */
  next(): Item | null {
    const directive = this.format[this.position++];
    switch (directive) {
      case 'b':
      case 'B':
        return { kind: 'integer', bytes: 1, isSigned: directive === 'b' };
      case 'h':
      case 'H':
        return { kind: 'integer', bytes: 2, isSigned: directive === 'h' };
      case 'l':
      case 'L':
        return { kind: 'integer', bytes: 8, isSigned: directive === 'l' };
      case 'T':
        return { kind: 'integer', bytes: 8, isSigned: false };
      case 'i':
      case 'I': {
        const bytes = this.number(4);
        if (bytes > MAX_INTEGER_BYTES) {
          throw new LuaRuntimeError(`integral size ${bytes} is larger than limit of ${MAX_INTEGER_BYTES}`);
        }
        return { kind: 'integer', bytes, isSigned: directive === 'i' };
      }
      case 'f':
        return { kind: 'float' };
      case 'd':
      case 'n':
        return { kind: 'double' };
      case 'x':
        return { kind: 'padding' };
      case 's':
        return { kind: 'string' };
      case 'c':
        return { kind: 'characters', bytes: this.number(1) };
      case ' ':
        return null;
      case '<':
        this.isLittle = true;
        return null;
      case '>':
        this.isLittle = false;
        return null;
      case '!': {
        const alignment = this.number(MAX_ALIGNMENT);
        if (alignment === 0 || (alignment & (alignment - 1)) !== 0) {
          throw new LuaRuntimeError('alignment is not a power of 2');
        }
        this.alignment = alignment;
        return null;
      }
      default:
        throw new BadArgument(1, `invalid format option '${directive}'`);
    }
  }

  paddingBefore(item: Item, offset: number): number {
    const size = sizeOf(item);
    if (item.kind === 'characters' || item.kind === 'padding' || item.kind === 'string') return 0;
    const alignment = Math.min(size, this.alignment);
    if (alignment <= 1) return 0;
    return (alignment - (offset & (alignment - 1))) & (alignment - 1);
  }

  private number(otherwise: number): number {
    const digits = /^[0-9]+/.exec(this.format.slice(this.position))?.[0];
    if (digits === undefined) return otherwise;
    this.position += digits.length;
    const value = Number(digits);
    if (value > 0x7fffffff) throw new LuaRuntimeError('integral size overflow');
    return value;
  }
}

function sizeOf(item: Item): number {
  switch (item.kind) {
    case 'integer':
    case 'characters':
      return item.bytes;
    case 'float':
      return 4;
    case 'double':
      return 8;
    case 'padding':
      return 1;
    case 'string':
      return 0;
  }
}

function pack(args: LuaValue[], machine: Machine): LuaValue[] {
  const reader = new FormatReader(checkString(args, 0));
  const packed = new ByteStringBuilder(machine);
  let argument = 1;
  while (!reader.isAtEnd) {
    const item = reader.next();
    if (item === null) continue;
    packed.add('\0'.repeat(reader.paddingBefore(item, packed.length)));
    switch (item.kind) {
      case 'integer':
        view.setBigInt64(0, toInt64(checkNumber(args, argument++)), true);
        addNumber(packed, item.bytes, reader.isLittle);
        break;
      case 'float':
      case 'double':
        if (item.kind === 'float') view.setFloat32(0, checkNumber(args, argument++), true);
        else view.setFloat64(0, checkNumber(args, argument++), true);
        addNumber(packed, sizeOf(item), reader.isLittle);
        break;
      case 'padding':
        packed.add('\0');
        break;
      case 'string':
        packed.add(`${checkString(args, argument++)}\0`);
        break;
      case 'characters': {
        const text = checkString(args, argument);
        const bytes = item.bytes === 0 ? text.length : item.bytes;
        if (text.length < bytes) throw new BadArgument(argument + 1, 'string too short');
        packed.add(text.slice(0, bytes));
        argument++;
      }
    }
  }
  return [packed.finish()];
}

function unpack(args: LuaValue[], machine: Machine): LuaValue[] {
  const reader = new FormatReader(checkString(args, 0));
  const data = checkString(args, 1);
  let position = optionalInteger(args, 2, 1) - 1;
  if (position < 0) throw new BadArgument(3, 'offset must be 1 or greater');
  const values: LuaValue[] = [];
  while (!reader.isAtEnd) {
    const item = reader.next();
    if (item === null) continue;
    if (values.length >= MAX_RESULTS) throw new LuaRuntimeError('stack overflow (too many results)');
    position += reader.paddingBefore(item, position);
    let size = sizeOf(item);
    if (item.kind === 'characters' && item.bytes === 0) {
      const length = values.pop();
      if (typeof length !== 'number') throw new LuaRuntimeError("format 'c0' needs a previous size");
      size = length;
    }
    if (size > data.length || position > data.length - size || size < 0) {
      throw new BadArgument(2, 'data string too short');
    }
    const bytes = substring(machine, data, position, position + size);
    position += size;
    switch (item.kind) {
      case 'integer':
        values.push(integerFrom(bytes, item.isSigned, reader.isLittle));
        break;
      case 'float':
      case 'double':
        values.push(floatFrom(bytes, item.kind, reader.isLittle));
        break;
      case 'padding':
        break;
      case 'string': {
        const end = data.indexOf('\0', position);
        if (end === -1) throw new LuaRuntimeError('unfinished string in data');
        values.push(substring(machine, data, position, end));
        position = end + 1;
        break;
      }
      case 'characters':
        values.push(bytes);
    }
  }
  values.push(position + 1);
  return values;
}

function size(args: LuaValue[]): LuaValue[] {
  const reader = new FormatReader(checkString(args, 0));
  let total = 0;
  while (!reader.isAtEnd) {
    const item = reader.next();
    if (item === null) continue;
    if (item.kind === 'string') throw new BadArgument(1, "variable-size format in 'size'");
    if (item.kind === 'characters' && item.bytes === 0) {
      throw new BadArgument(1, "variable-length format in 'size'");
    }
    total += reader.paddingBefore(item, total) + sizeOf(item);
  }
  return [total];
}

/** Writes the number that {@link view} has. */
function addNumber(output: ByteStringBuilder, sizeBytes: number, isLittle: boolean): void {
  for (let i = 0; i < sizeBytes; i++) {
    const at = isLittle ? i : sizeBytes - 1 - i;
    output.addByte(at < NUMBER_BYTES ? view.getUint8(at) : 0);
  }
}

function loadNumber(bytes: string, isLittle: boolean): void {
  const { length } = bytes;
  for (let i = 0; i < NUMBER_BYTES; i++)
    view.setUint8(i, i < length ? byteAt(bytes, isLittle ? i : length - 1 - i) : 0);
}

function integerFrom(bytes: string, isSigned: boolean, isLittle: boolean): number {
  loadNumber(bytes, isLittle);
  const value = view.getBigUint64(0, true);
  return Number(isSigned ? BigInt.asIntN(Math.min(64, bytes.length * 8), value) : value);
}

function floatFrom(bytes: string, kind: 'float' | 'double', isLittle: boolean): number {
  loadNumber(bytes, isLittle);
  return kind === 'float' ? view.getFloat32(0, true) : view.getFloat64(0, true);
}
