/** The errors of scripts. A script can raise any Lua value as an error, and `pcall` returns it. */
import type { LuaValue } from './value.js';

export interface SourcePosition {
  readonly source: string;
  readonly line: number;
}

/** An error that is being raised. A `pcall` can catch it; otherwise the script ends with it. */
export class LuaError extends Error {
  constructor(
    readonly value: LuaValue,
    /** Null if no Lua function was running. */
    readonly position: SourcePosition | null,
    /** The script was killed, so `pcall` does not catch the error. */
    readonly isFinal = false,
  ) {
    super(typeof value === 'string' ? value : 'Lua error');
  }
}

/** An error of a TypeScript function or an instruction. The machine adds the `source:line:` of the running Lua function. */
export class LuaRuntimeError extends Error {}

/** A wrong argument of a library function. The machine adds the name by which the script called the function. */
export class BadArgument extends Error {
  constructor(
    /** Counted from 1. */
    readonly position: number,
    readonly reason: string,
  ) {
    super(reason);
  }
}

/** The source does not compile. The text is `source:line: reason near 'token'`. */
export class LuaSyntaxError extends Error {}
