/** The basic functions of Lua: types, metatables, errors, iteration and loading of source. */
import { compile } from '../compiler.js';
import { BadArgument, LuaRuntimeError, LuaError, LuaSyntaxError } from '../error.js';
import {
  call,
  CallbackFunction,
  Closure,
  InPlaceFunction,
  NativeFunction,
  type Callback,
} from '../function.js';
import type { Machine } from '../machine.js';
import { numberToString } from '../numbers.js';
import { metamethod, toNumber } from '../operator-slow-paths.js';
import { builderFor, finishFor } from '../strings.js';
import { LuaTable } from '../table.js';
import { isTruthy, typeName, type LuaValue } from '../value.js';
import {
  addFunctions,
  checkAny,
  checkInteger,
  checkNumber,
  checkString,
  checkTable,
  checkFunction,
  optionalInteger,
  optionalString,
  type Args,
} from './arguments.js';

/** The limit of Lua's own stack for the results of `unpack`. */
const MAX_UNPACKED = 7999;
const CHUNK_FROM_FUNCTION = '=(load)';

export function openBase(machine: Machine): void {
  const { globals } = machine;
  const next = new NativeFunction(nextEntry);
  const ipairsStep = new NativeFunction((args) => {
    const position = checkNumber(args, 1) + 1;
    const value = checkTable(args, 0).get(position);
    return value === undefined ? [undefined] : [position, value];
  });
  machine.nextFunction = next;
  machine.ipairsStep = ipairsStep;
  globals.set('_G', globals);
  globals.set('_VERSION', 'Lua 5.1');
  globals.set('next', next);
  globals.set('pcall', new CallbackFunction(protectedCall));
  globals.set('xpcall', new CallbackFunction(protectedCallWithHandler));
  globals.set('tostring', new CallbackFunction((args, owner) => toText(owner, checkAny(args, 0))));
  globals.set('type', new InPlaceFunction((values, from, count) => typeName(firstOf(values, from, count))));
  globals.set('tonumber', new InPlaceFunction(convertToNumber));
  globals.set('load', new CallbackFunction(loadFromFunction));
  addFunctions(globals, {
    rawget: (args) => [checkTable(args, 0).get(checkAny(args, 1))],
    rawequal: (args) => [checkAny(args, 0) === checkAny(args, 1)],
    rawset: (args, owner) => rawSet(args, owner),
    pairs: (args) => [next, checkTable(args, 0), undefined],
    ipairs: (args) => [ipairsStep, checkTable(args, 0), 0],
    getmetatable: (args, owner) => {
      const metatable = owner.metatableOf(checkAny(args, 0));
      return [metatable === null ? undefined : (metatable.getString('__metatable') ?? metatable)];
    },
    setmetatable: setMetatable,
    assert: (args) => {
      if (isTruthy(checkAny(args, 0))) return args;
      throw new LuaRuntimeError(optionalString(args, 1, 'assertion failed!'));
    },
    error: raise,
    select,
    unpack,
    loadstring: (args, owner) => {
      const source = checkString(args, 0);
      return load(owner, source, optionalString(args, 1, source));
    },
    collectgarbage: (args, owner) => collectGarbage(args, owner),
    gcinfo: (_args, owner) => [Math.floor(owner.heap.shownBytes / 1024)],
  });
}

function nextEntry(args: Args, machine: Machine): LuaValue[] {
  const table = checkTable(args, 0);
  const position = table.positionAfter(args[1]);
  if (position < 0) machine.failWithoutPosition("invalid key to 'next'");
  const occupied = table.nextOccupied(position);
  return occupied < 0 ? [undefined] : [table.keyAt(occupied), table.valueAt(occupied)];
}

function* protectedCall(args: LuaValue[]): Callback {
  checkAny(args, 0);
  try {
    return [true, ...(yield* call(args[0], args.slice(1)))];
  } catch (error) {
    // Redis's `pcall`, and no other function, unwraps the table of a command's error.
    const value = caught(error);
    const text = value instanceof LuaTable ? value.getString('err') : undefined;
    return [false, typeof text === 'string' ? text : value];
  }
}

function* protectedCallWithHandler(args: LuaValue[]): Callback {
  checkAny(args, 1);
  try {
    return [true, ...(yield* call(args[0], []))];
  } catch (error) {
    return [false, ...(yield* call(args[1], [caught(error)]))];
  }
}

export function caught(error: unknown): LuaValue {
  if (!(error instanceof LuaError)) throw error;
  return error.value;
}

function rawSet(args: Args, machine: Machine): LuaValue[] {
  const table = checkTable(args, 0);
  const key = checkAny(args, 1);
  const value = checkAny(args, 2);
  if (table.isReadOnly) machine.failWithoutPosition('Attempt to modify a readonly table');
  if (key === undefined) machine.failWithoutPosition('table index is nil');
  if (key !== key) machine.failWithoutPosition('table index is NaN');
  table.set(key, value);
  return [table];
}

function setMetatable(args: LuaValue[], machine: Machine): LuaValue[] {
  const table = checkTable(args, 0);
  const metatable = args[1];
  if (!(args.length > 1 && (metatable === undefined || metatable instanceof LuaTable))) {
    throw new BadArgument(2, 'nil or table expected');
  }
  if (table.metatable?.getString('__metatable') !== undefined) {
    throw new LuaRuntimeError('cannot change a protected metatable');
  }
  if (table.isReadOnly) machine.failWithoutPosition('Attempt to modify a readonly table');
  table.metatable = metatable ?? null;
  return [table];
}

function raise(args: LuaValue[], machine: Machine): LuaValue[] {
  const level = optionalInteger(args, 1, 1);
  const [value] = args;
  const text = typeof value === 'number' ? numberToString(value) : value;
  const located = typeof text === 'string' && level > 0 ? machine.where(level) + text : value;
  throw new LuaError(located, machine.position());
}

function select(args: LuaValue[]): LuaValue[] {
  if (args[0] === '#') return [args.length - 1];
  const position = checkInteger(args, 0);
  const from = position < 0 ? args.length + position : position;
  if (from < 1) throw new BadArgument(1, 'index out of range');
  return args.slice(from);
}

function firstOf(values: Args, from: number, count: number): LuaValue {
  return count > 0 ? values[from] : checkAny([], 0);
}

function convertToNumber(values: Args, from: number, count: number): LuaValue {
  if (count < 2) return toNumber(firstOf(values, from, count));
  const args = values.slice(from, from + count);
  const base = optionalInteger(args, 1, 10);
  if (base === 10) return toNumber(args[0]);
  const text = checkString(args, 0);
  if (base < 2 || base > 36) throw new BadArgument(2, 'base out of range');
  const match = /^[ \t-\r]*(-?)(?:0[xX](?=[0-9a-fA-F]))?([0-9a-zA-Z]+)[ \t-\r]*$/.exec(
    base === 16 ? text : text.replace(/^([ \t-\r]*-?)0[xX]/, '$1@'),
  );
  if (match === null) return undefined;
  let value = 0;
  for (const digit of match[2]) {
    const worth = parseInt(digit, 36);
    if (worth >= base) return undefined;
    value = value * base + worth;
  }
  return match[1] === '-' ? -value : value;
}

function unpack(args: LuaValue[], machine: Machine): LuaValue[] {
  const table = checkTable(args, 0);
  const from = optionalInteger(args, 1, 1);
  const to = optionalInteger(args, 2, table.length);
  if (to - from + 1 > MAX_UNPACKED) machine.fail('too many results to unpack');
  const values: LuaValue[] = [];
  for (let count = 0; count <= to - from; count++) values.push(table.get(from + count));
  return values;
}

/** Compiles source. Returns the function, or nil and the error text. */
function load(machine: Machine, source: string, chunkName: string): LuaValue[] {
  try {
    const prototype = compile(source, chunkName, machine.heap.limitBytes);
    machine.account(prototype.memoryBytes);
    return [new Closure(prototype, [])];
  } catch (error) {
    if (error instanceof LuaSyntaxError) return [undefined, error.message];
    throw error;
  }
}

function* loadFromFunction(args: LuaValue[], machine: Machine): Callback {
  const source = checkFunction(args, 0);
  const chunkName = optionalString(args, 1, CHUNK_FROM_FUNCTION);
  const text = builderFor(machine);
  for (;;) {
    const [piece] = yield* call(source, []);
    if (piece === undefined || piece === '') break;
    if (typeof piece !== 'string') throw new LuaRuntimeError('reader function must return a string');
    text.add(piece);
  }
  return load(machine, finishFor(machine, text), chunkName);
}

function collectGarbage(args: LuaValue[], machine: Machine): LuaValue[] {
  const option = optionalString(args, 0, 'collect');
  switch (option) {
    case 'count':
      return [machine.heap.shownBytes / 1024];
    case 'collect':
    case 'stop':
    case 'restart':
      return [0];
    case 'step':
      return [true];
    case 'setpause':
    case 'setstepmul':
      return [200];
    default:
      throw new BadArgument(1, `invalid option '${option}'`);
  }
}

/** The text of a value. Its metamethod `__tostring` is used if there is one. */
function toText(machine: Machine, value: LuaValue): Callback | LuaValue[] {
  const handler = metamethod(machine, value, '__tostring');
  return handler === undefined ? [plainText(machine, value)] : callForText(handler, value);
}

function* callForText(handler: LuaValue, value: LuaValue): Callback {
  const [text] = yield* call(handler, [value]);
  return [text];
}

/** The text of a value without metamethods. */
export function plainText(machine: Machine, value: LuaValue): string {
  switch (typeof value) {
    case 'undefined':
      return 'nil';
    case 'boolean':
      return String(value);
    case 'number':
      return numberToString(value);
    case 'string':
      return value;
    default:
      if (value.typeName === 'userdata') return value.label;
      return `${value.typeName}: ${machine.heap.addressOf(value)}`;
  }
}
