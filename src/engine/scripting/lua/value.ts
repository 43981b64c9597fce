/**
 * The representation of Lua values. Nil is `undefined`. Booleans, numbers and strings are JavaScript values; a string has
 * one latin1 character for each byte. All other types are classes of this folder. The folder does not depend on Redis.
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
  ) {}
}

export type LuaValue = undefined | boolean | number | string | LuaTable | LuaFunction | Coroutine | Userdata;

export type LuaTypeName =
  'nil' | 'boolean' | 'number' | 'string' | 'table' | 'function' | 'thread' | 'userdata';

export function typeName(value: LuaValue): LuaTypeName {
  switch (typeof value) {
    case 'undefined':
      return 'nil';
    case 'boolean':
      return 'boolean';
    case 'number':
      return 'number';
    case 'string':
      return 'string';
    default:
      return value.typeName;
  }
}

/** All values except nil and false are true. */
export function isTruthy(value: LuaValue): boolean {
  return value !== undefined && value !== false;
}
