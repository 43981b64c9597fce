/** `cmsgpack`: packs and unpacks MessagePack. */
import { byteAt } from '../../../base/resp/buffer-operations.js';
import { ByteStringBuilder, outputBytes, outputView } from '../lua/byte-string-builder.js';
import { BadArgument, LuaRuntimeError } from '../lua/error.js';
import { InPlaceFunction } from '../lua/function.js';
import { addFunctions, checkString, MAX_RESULTS, optionalInteger } from '../lua/library/arguments.js';
import type { Machine } from '../lua/machine.js';
import { STRING_BYTES, substring } from '../lua/strings.js';
import { LuaTable } from '../lua/table.js';
import type { LuaValue } from '../lua/value.js';

/** Tables that are nested deeper are packed as nil. */
const MAX_NESTING = 16;
const UNPACK_ALL = 0;
const view = new DataView(new ArrayBuffer(8));

export function openMessagePack(machine: Machine): void {
  const library = new LuaTable(machine.heap);
  library.set('_NAME', 'cmsgpack');
  library.set('_VERSION', 'lua-cmsgpack 0.4.0');
  library.set('_COPYRIGHT', 'Copyright (C) 2012, Redis Ltd.');
  library.set('_DESCRIPTION', 'MessagePack C implementation for Lua');
  library.set('pack', new InPlaceFunction(pack));
  addFunctions(library, {
    unpack: (args, owner) => unpack(owner, checkString(args, 0), UNPACK_ALL, 0, false),
    unpack_one: (args, owner) => unpack(owner, checkString(args, 0), 1, optionalInteger(args, 1, 0), true),
    unpack_limit: (args, owner) => {
      const data = checkString(args, 0);
      const limit = optionalInteger(args, 1, 0);
      return unpack(owner, data, limit, optionalInteger(args, 2, 0), true);
    },
  });
  machine.globals.set('cmsgpack', library);
}

function pack(values: readonly LuaValue[], from: number, count: number, machine: Machine): string {
  if (count === 0) throw new BadArgument(0, 'MessagePack pack needs input.');
  const packer = new Packer(new ByteStringBuilder(machine));
  for (let i = from; i < from + count; i++) packer.pack(values[i], 0);
  return packer.output.finish();
}

function unpack(
  machine: Machine,
  data: string,
  limit: number,
  offset: number,
  returnsOffset: boolean,
): LuaValue[] {
  if (offset < 0 || limit < 0) {
    throw new LuaRuntimeError(`Invalid request to unpack with offset of ${offset} and limit of ${limit}.`);
  }
  if (offset > data.length) {
    throw new LuaRuntimeError(`Start offset ${offset} greater than input length ${data.length}.`);
  }
  const unpacker = new Unpacker(machine, data, offset);
  const values: LuaValue[] = [];
  while (!unpacker.isAtEnd && (limit === UNPACK_ALL || values.length < limit)) {
    if (values.push(unpacker.next()) > MAX_RESULTS) {
      throw new LuaRuntimeError(
        'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)',
      );
    }
  }
  if (!returnsOffset) return values;
  return [unpacker.isAtEnd ? -1 : unpacker.offset, ...values];
}

class Packer {
  constructor(readonly output: ByteStringBuilder) {}

  pack(value: LuaValue, level: number): void {
    const { output } = this;
    if (typeof value === 'string') this.string(value);
    else if (typeof value === 'boolean') output.addByte(value ? 0xc3 : 0xc2);
    else if (typeof value === 'number') this.number(value);
    else if (value instanceof LuaTable && level < MAX_NESTING) this.table(value, level);
    else output.addByte(0xc0);
  }

  private string(text: string): void {
    const { length } = text;
    if (length <= 31) this.output.addByte(0xa0 | length);
    else if (length <= 0xff) outputView.setUint8(this.begin(0xd9, 1), length);
    else this.wide(0xda, length);
    this.output.add(text);
  }

  private table(table: LuaTable, level: number): void {
    const isMap = !isArray(table);
    const count = isMap ? table.entryCount : table.length;
    if (count <= 15) this.output.addByte((isMap ? 0x80 : 0x90) | count);
    else this.wide(isMap ? 0xde : 0xdc, count);
    if (!isMap) {
      for (let i = 1; i <= count; i++) this.pack(table.get(i), level + 1);
      return;
    }
    for (let at = table.nextOccupied(0); at !== -1; at = table.nextOccupied(at + 1)) {
      this.pack(table.keyAt(at), level + 1);
      this.pack(table.valueAt(at), level + 1);
    }
  }

  private number(value: number): void {
    if (Number.isInteger(value) && Math.abs(value) < 2 ** 63) this.integer(value);
    else if (Math.fround(value) === value) outputView.setFloat32(this.begin(0xca, 4), value);
    else outputView.setFloat64(this.begin(0xcb, 8), value);
  }

  private integer(value: number): void {
    if (value > 0xffffffff) outputView.setBigUint64(this.begin(0xcf, 8), BigInt(value));
    else if (value > 0xff) this.wide(0xcd, value);
    else if (value > 127) outputView.setUint8(this.begin(0xcc, 1), value);
    else if (value >= -32) this.output.addByte(value & 0xff);
    else if (value >= -128) outputView.setInt8(this.begin(0xd0, 1), value);
    else if (value >= -32768) outputView.setInt16(this.begin(0xd1, 2), value);
    else if (value >= -2147483648) outputView.setInt32(this.begin(0xd2, 4), value);
    else outputView.setBigInt64(this.begin(0xd3, 8), BigInt(value));
  }

  /** Writes a type with an unsigned number of two bytes, or the next type with one of four bytes. */
  private wide(type: number, value: number): void {
    if (value <= 0xffff) outputView.setUint16(this.begin(type, 2), value);
    else outputView.setUint32(this.begin(type + 1, 4), value);
  }

  /** Writes a type. Returns the position of the bytes after it, which the caller writes. */
  private begin(type: number, sizeBytes: number): number {
    const at = this.output.reserve(1 + sizeBytes);
    outputBytes[at] = type;
    this.output.end = at + 1 + sizeBytes;
    return at + 1;
  }
}

/** Whether the keys are exactly 1..n. An empty table counts as an array. */
function isArray(table: LuaTable): boolean {
  let max = 0;
  let count = 0;
  for (let at = table.nextOccupied(0); at !== -1; at = table.nextOccupied(at + 1)) {
    const key = table.keyAt(at);
    if (typeof key !== 'number' || key <= 0 || !Number.isInteger(key)) return false;
    max = Math.max(max, key);
    count++;
  }
  return max === count;
}

class Unpacker {
  private readonly end: number;

  constructor(
    private readonly machine: Machine,
    private readonly data: string,
    public offset: number,
  ) {
    this.end = data.length;
  }

  get isAtEnd(): boolean {
    return this.offset >= this.end;
  }

  next(level = 0): LuaValue {
    if (level > 1000) throw new LuaRuntimeError('Bad data format in input.');
    this.machine.checkAllocations();
    const code = byteAt(this.data, this.consume(1));
    if (code <= 0x7f) return code;
    if (code >= 0xe0) return code - 0x100;
    if (code <= 0x8f) return this.map(code & 15, level);
    if (code <= 0x9f) return this.array(code & 15, level);
    if (code <= 0xbf) return this.string(code & 31);
    switch (code) {
      case 0xc0:
        return undefined;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xca:
        return this.load(4).getFloat32(0);
      case 0xcb:
        return this.load(8).getFloat64(0);
      case 0xcc:
        return this.load(1).getUint8(0);
      case 0xcd:
        return this.load(2).getUint16(0);
      case 0xce:
        return this.load(4).getUint32(0);
      case 0xcf:
        return Number(this.load(8).getBigUint64(0));
      case 0xd0:
        return this.load(1).getInt8(0);
      case 0xd1:
        return this.load(2).getInt16(0);
      case 0xd2:
        return this.load(4).getInt32(0);
      case 0xd3:
        return Number(this.load(8).getBigInt64(0));
      case 0xc4:
      case 0xd9:
        return this.string(this.load(1).getUint8(0));
      case 0xc5:
      case 0xda:
        return this.string(this.load(2).getUint16(0));
      case 0xc6:
      case 0xdb:
        return this.string(this.load(4).getUint32(0));
      case 0xdc:
        return this.array(this.load(2).getUint16(0), level);
      case 0xdd:
        return this.array(this.load(4).getUint32(0), level);
      case 0xde:
        return this.map(this.load(2).getUint16(0), level);
      case 0xdf:
        return this.map(this.load(4).getUint32(0), level);
      default:
        throw new LuaRuntimeError('Bad data format in input.');
    }
  }

  private string(length: number): string {
    const from = this.consume(length);
    this.machine.account(STRING_BYTES);
    return substring(this.machine, this.data, from, from + length);
  }

  private array(count: number, level: number): LuaTable {
    const table = new LuaTable(this.machine.heap);
    for (let i = 1; i <= count; i++) table.set(i, this.next(level + 1));
    return table;
  }

  private map(count: number, level: number): LuaTable {
    const table = new LuaTable(this.machine.heap);
    for (let i = 0; i < count; i++) {
      const key = this.next(level + 1);
      const value = this.next(level + 1);
      if (key === undefined || key !== key) throw new LuaRuntimeError('table index is nil');
      table.set(key, value);
    }
    return table;
  }

  /** Copies the next bytes to the start of the view. */
  private load(bytes: number): DataView {
    const from = this.consume(bytes);
    for (let i = 0; i < bytes; i++) view.setUint8(i, byteAt(this.data, from + i));
    return view;
  }

  private consume(bytes: number): number {
    const from = this.offset;
    if (from + bytes > this.end) throw new LuaRuntimeError('Missing bytes in input.');
    this.offset += bytes;
    return from;
  }
}
