/** `cmsgpack`: packs and unpacks MessagePack. */
import { BadArgument, LuaRuntimeError } from '../lua/error.js';
import { addFunctions, checkString, MOST_RESULTS, optionalInteger } from '../lua/library/arguments.js';
import type { Machine } from '../lua/machine.js';
import type { StringBuilder } from '../../../base/resp/string-builder.js';
import { STRING_BYTES, builderFor, finishFor, substring } from '../lua/strings.js';
import { LuaTable } from '../lua/table.js';
import type { LuaValue } from '../lua/value.js';

/** Tables that are nested deeper are packed as nil. */
const MAX_NESTING = 16;
const UNPACK_ALL = 0;
/** Converts between a number and its bytes. */
const view = new DataView(new ArrayBuffer(8));

export function openMessagePack(machine: Machine): void {
  const library = new LuaTable(machine.heap);
  library.set('_NAME', 'cmsgpack');
  library.set('_VERSION', 'lua-cmsgpack 0.4.0');
  library.set('_COPYRIGHT', 'Copyright (C) 2012, Redis Ltd.');
  library.set('_DESCRIPTION', 'MessagePack C implementation for Lua');
  addFunctions(library, {
    pack: (args, owner) => {
      if (args.length === 0) throw new BadArgument(0, 'MessagePack pack needs input.');
      const packer = new Packer(builderFor(owner));
      for (const value of args) packer.pack(value, 0);
      return [finishFor(owner, packer.output)];
    },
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

function unpack(
  machine: Machine,
  data: string,
  limit: number,
  offset: number,
  tellsOffset: boolean,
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
    if (values.push(unpacker.next()) > MOST_RESULTS) {
      throw new LuaRuntimeError(
        'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)',
      );
    }
  }
  if (!tellsOffset) return values;
  return [unpacker.isAtEnd ? -1 : unpacker.offset, ...values];
}

class Packer {
  constructor(readonly output: StringBuilder) {}

  pack(value: LuaValue, level: number): void {
    const { output } = this;
    if (typeof value === 'string') {
      output.add(this.header(value.length, 0xa0, 31, [0xd9, 0xda, 0xdb]));
      output.add(value);
    } else if (typeof value === 'boolean') output.add(value ? '\xc3' : '\xc2');
    else if (typeof value === 'number') output.add(this.number(value));
    else if (value instanceof LuaTable && level < MAX_NESTING) this.table(value, level);
    else output.add('\xc0');
  }

  private table(table: LuaTable, level: number): void {
    if (isArray(table)) {
      const count = table.length;
      this.output.add(this.header(count, 0x90, 15, [null, 0xdc, 0xdd]));
      for (let i = 1; i <= count; i++) this.pack(table.get(i), level + 1);
      return;
    }
    this.output.add(this.header(table.entryCount, 0x80, 15, [null, 0xde, 0xdf]));
    table.forEach((key, value) => {
      this.pack(key, level + 1);
      this.pack(value, level + 1);
    });
  }

  /**
   * The type and the length of a value. Lengths up to `fixedMax` share one byte with the type. Greater ones follow the type
   * in one, two or four bytes.
   */
  private header(
    length: number,
    fixed: number,
    fixedMax: number,
    [one, two, four]: readonly [number | null, number, number],
  ): string {
    if (length <= fixedMax) return String.fromCharCode(fixed | length);
    if (one !== null && length <= 0xff) return String.fromCharCode(one, length);
    if (length <= 0xffff) return String.fromCharCode(two, length >> 8, length & 0xff);
    view.setUint32(0, length);
    return String.fromCharCode(four) + this.bytes(4);
  }

  private number(value: number): string {
    if (Number.isInteger(value) && Math.abs(value) < 2 ** 63) return this.integer(value);
    if (Math.fround(value) === value) {
      view.setFloat32(0, value);
      return `\xca${this.bytes(4)}`;
    }
    view.setFloat64(0, value);
    return `\xcb${this.bytes(8)}`;
  }

  private integer(value: number): string {
    if (value >= 0) {
      if (value <= 127) return String.fromCharCode(value);
      if (value <= 0xff) return String.fromCharCode(0xcc, value);
      if (value <= 0xffff) return String.fromCharCode(0xcd, value >> 8, value & 0xff);
      if (value <= 0xffffffff) {
        view.setUint32(0, value);
        return `\xce${this.bytes(4)}`;
      }
      view.setBigUint64(0, BigInt(value));
      return `\xcf${this.bytes(8)}`;
    }
    if (value >= -32) return String.fromCharCode(value & 0xff);
    if (value >= -128) return String.fromCharCode(0xd0, value & 0xff);
    if (value >= -32768) return String.fromCharCode(0xd1, (value >> 8) & 0xff, value & 0xff);
    if (value >= -2147483648) {
      view.setInt32(0, value);
      return `\xd2${this.bytes(4)}`;
    }
    view.setBigInt64(0, BigInt(value));
    return `\xd3${this.bytes(8)}`;
  }

  private bytes(count: number): string {
    let bytes = '';
    for (let i = 0; i < count; i++) bytes += String.fromCharCode(view.getUint8(i));
    return bytes;
  }
}

/** Whether the keys are exactly 1..n. An empty table counts as an array. */
function isArray(table: LuaTable): boolean {
  let max = 0;
  let count = 0;
  let isPlain = true;
  table.forEach((key) => {
    if (typeof key !== 'number' || key <= 0 || !Number.isInteger(key)) isPlain = false;
    else max = Math.max(max, key);
    count++;
  });
  return isPlain && max === count;
}

class Unpacker {
  constructor(
    private readonly machine: Machine,
    private readonly data: string,
    public offset: number,
  ) {}

  get isAtEnd(): boolean {
    return this.offset >= this.data.length;
  }

  next(level = 0): LuaValue {
    if (level > 1000) throw new LuaRuntimeError('Bad data format in input.');
    this.machine.checkAllocations();
    const code = this.data.charCodeAt(this.take(1));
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
    const from = this.take(length);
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
    const from = this.take(bytes);
    for (let i = 0; i < bytes; i++) view.setUint8(i, this.data.charCodeAt(from + i));
    return view;
  }

  private take(bytes: number): number {
    const from = this.offset;
    if (from + bytes > this.data.length) throw new LuaRuntimeError('Missing bytes in input.');
    this.offset += bytes;
    return from;
  }
}
