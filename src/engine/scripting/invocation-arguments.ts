/** The arguments that EVAL and FCALL have in common: the number of keys, the keys, and further values. */
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { findArgumentReads, type ArgumentReads } from './argument-usage-analysis.js';
import { ForwardedArgument } from './forwarded-argument.js';
import { Closure, type LuaFunction, type Prototype } from './lua/function.js';
import type { LuaTable } from './lua/table.js';
import type { LuaValue } from './lua/value.js';
import type { ScriptEngine } from './script-engine.js';

const FIRST_KEY = 3;
const NONE_FORWARDED: readonly ForwardedArgument[] = [];

/** A function is analyzed at its first large argument. */
const knownReads = new WeakMap<Prototype, ArgumentReads>();

/**
 * Returns the number of keys, or the text of an error.
 * @param notANumber the error text for a number of keys that is not an integer
 */
export function readKeyCount(request: Request, notANumber: string): number | string {
  const count = request.safeInteger(2);
  if (Number.isNaN(count)) return notANumber;
  if (count > request.count - FIRST_KEY) return "ERR Number of keys can't be greater than number of args";
  return count < 0 ? "ERR Number of keys can't be negative" : count;
}

/** @param source that of the script or the library, with its `#!` line */
export function forwardedArguments(
  { server }: Client,
  request: Request,
  keyCount: number,
  target: LuaFunction,
  source: string,
): readonly ForwardedArgument[] {
  const { minSharedBytes } = server.buffers;
  if (request.end - request.start < minSharedBytes || !(target instanceof Closure)) return NONE_FORWARDED;
  const forwarded: ForwardedArgument[] = [];
  const first = FIRST_KEY + keyCount;
  for (let i = first; i < request.count; i++) {
    if (request.lengthOf(i) < minSharedBytes) continue;
    const reads = readsOf(target.prototype, source);
    if (reads === 'all' || reads.has(i - first + 1)) continue;
    forwarded.push(
      new ForwardedArgument(i - first, request.buffer.subarray(request.startOf(i), request.endOf(i))),
    );
  }
  return forwarded;
}

export function keysOf(engine: ScriptEngine, request: Request, keyCount: number): LuaTable {
  const keys = new Array<LuaValue>(keyCount);
  for (let i = 0; i < keyCount; i++) keys[i] = request.text(FIRST_KEY + i);
  return engine.list(keys);
}

export function valuesOf(
  engine: ScriptEngine,
  request: Request,
  keyCount: number,
  forwarded: readonly ForwardedArgument[],
): LuaTable {
  const first = FIRST_KEY + keyCount;
  const values = new Array<LuaValue>(request.count - first);
  for (let i = 0, next = 0; i < values.length; i++) {
    const isForwarded = next < forwarded.length && forwarded[next].index === i;
    values[i] = isForwarded ? forwarded[next++] : request.text(first + i);
  }
  return engine.list(values);
}

function readsOf(prototype: Prototype, source: string): ArgumentReads {
  let reads = knownReads.get(prototype);
  if (reads === undefined) {
    const code = source.startsWith('#!') ? source.slice(source.indexOf('\n')) : source;
    knownReads.set(prototype, (reads = findArgumentReads(code, prototype.number)));
  }
  return reads;
}
