/** `cjson`: encodes and decodes JSON, with settings that scripts can change. */
import { BadArgument } from '../lua/error.js';
import { InPlaceFunction } from '../lua/function.js';
import { addFunctions, checkInteger, checkString } from '../lua/library/arguments.js';
import type { Machine } from '../lua/machine.js';
import { LuaTable } from '../lua/table.js';
import { Userdata, typeName, type LuaValue } from '../lua/value.js';
import { JsonDecoder } from './json-decoder.js';
import { JsonEncoder } from './json-encoder.js';
import type { JsonSettings } from './json-settings.js';

export function openJson(machine: Machine): void {
  const nullValue = new Userdata('userdata', 'userdata: (nil)');
  machine.globals.set('cjson', library(machine, nullValue));
}

function library(machine: Machine, nullValue: Userdata): LuaTable {
  const settings: JsonSettings = {
    convertsSparse: false,
    sparseRatio: 2,
    sparseSafe: 10,
    encodeMaxDepth: 1000,
    decodeMaxDepth: 1000,
    numberPrecision: 14,
    keepsBuffer: true,
    encodesInvalidNumbers: false,
    decodesInvalidNumbers: true,
    marksArrays: false,
  };
  const table = new LuaTable(machine.heap);
  table.set('null', nullValue);
  table.set('_NAME', 'cjson');
  table.set('_VERSION', '2.1.0');
  table.set(
    'encode',
    new InPlaceFunction((values, from, count, owner) =>
      new JsonEncoder(owner, settings).encode(onlyArgument(values, from, count)),
    ),
  );
  table.set(
    'decode',
    new InPlaceFunction((values, from, count, owner) => {
      const text = checkString([onlyArgument(values, from, count)], 0);
      return new JsonDecoder(owner, text, settings, nullValue).decode();
    }),
  );
  return addFunctions(table, {
    new: (_args, owner) => [library(owner, nullValue)],
    encode_sparse_array: (args) => {
      if (args[0] !== undefined) settings.convertsSparse = checkBoolean(args, 0);
      if (args[1] !== undefined) settings.sparseRatio = checkWithin(args, 1, 0, 0x7fffffff);
      if (args[2] !== undefined) settings.sparseSafe = checkWithin(args, 2, 0, 0x7fffffff);
      return [settings.convertsSparse, settings.sparseRatio, settings.sparseSafe];
    },
    encode_max_depth: (args) => {
      if (args.length > 0) settings.encodeMaxDepth = checkWithin(args, 0, 1, 0x7fffffff);
      return [settings.encodeMaxDepth];
    },
    decode_max_depth: (args) => {
      if (args.length > 0) settings.decodeMaxDepth = checkWithin(args, 0, 1, 0x7fffffff);
      return [settings.decodeMaxDepth];
    },
    decode_array_with_array_mt: (args) => {
      if (args.length > 0) settings.marksArrays = checkBoolean(args, 0);
      return [settings.marksArrays];
    },
    encode_number_precision: (args) => {
      if (args.length > 0) settings.numberPrecision = checkWithin(args, 0, 1, 14);
      return [settings.numberPrecision];
    },
    encode_keep_buffer: (args) => {
      if (args.length > 0) settings.keepsBuffer = checkBoolean(args, 0);
      return [settings.keepsBuffer];
    },
    encode_invalid_numbers: (args) => {
      if (args.length > 0) {
        settings.encodesInvalidNumbers = args[0] === 'null' ? 'null' : checkBoolean(args, 0);
      }
      return [settings.encodesInvalidNumbers];
    },
    decode_invalid_numbers: (args) => {
      if (args.length > 0) settings.decodesInvalidNumbers = checkBoolean(args, 0);
      return [settings.decodesInvalidNumbers];
    },
  });
}

function onlyArgument(values: readonly LuaValue[], from: number, count: number): LuaValue {
  if (count !== 1) throw new BadArgument(count > 1 ? 2 : 1, 'expected 1 argument');
  return values[from];
}

function checkBoolean(args: readonly LuaValue[], position: number): boolean {
  const value = args[position];
  if (value === true || value === 'on') return true;
  if (value === false || value === 'off') return false;
  const shown =
    typeof value === 'string' ? `invalid option '${value}'` : `string expected, got ${typeName(value)}`;
  throw new BadArgument(position + 1, shown);
}

function checkWithin(args: readonly LuaValue[], position: number, min: number, max: number): number {
  const value = checkInteger(args, position);
  if (value < min || value > max) {
    throw new BadArgument(position + 1, `expected integer between ${min} and ${max}`);
  }
  return value;
}
