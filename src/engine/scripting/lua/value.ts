/**
 * The representation of Lua values. Nil is `undefined`. Booleans, numbers and strings are JavaScript values; a string has one latin1
 * character for each byte. All other types are classes in this directory, which does not depend on Redis.
 */
import type { Coroutine } from './coroutine.js';
import type { LuaFunction } from './function.js';
import type { LuaTable } from './table.js';

/** A value that scripts can only hold and compare, such as `cjson.null`. */
export class Userdata {
  constructor(
    readonly typeName: 'userdata',
    /** The result of `tostring`. */
    readonly label: string,
    /** The result of `#`, if the value has one. */
    readonly length?: number,
  ) {}
}

export type LuaValue = undefined | boolean | number | string | LuaTable | LuaFunction | Coroutine | Userdata;

export type LuaTypeName =
  'nil' | 'boolean' | 'number' | 'string' | 'table' | 'function' | 'thread' | 'userdata';

export function typeName(value: LuaValue): LuaTypeName {
  // A switch over `typeof` is a call in V8, and a comparison is not.
  if (typeof value === 'string') return 'string';
  if (typeof value === 'number') return 'number';
  if (typeof value === 'boolean') return 'boolean';
  return value === undefined ? 'nil' : value.typeName;
}

export function isTruthy(value: LuaValue): boolean {
  return value !== undefined && value !== false;
}

/** V8 treats `[]` as an array of integers at first, and recompiles code that later meets another kind of array. */
export function noValues(): LuaValue[] {
  return [undefined].slice(1);
}
