/** The arguments that EVAL and FCALL have in common: the number of keys, the keys, and further values. */
import type { Request } from '../../base/resp/request.js';
import type { LuaTable } from './lua/table.js';
import type { LuaValue } from './lua/value.js';
import type { ScriptEngine } from './script-engine.js';

const FIRST_KEY = 3;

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

export function keysOf(engine: ScriptEngine, request: Request, keyCount: number): LuaTable {
  return listOf(engine, request, FIRST_KEY, FIRST_KEY + keyCount);
}

export function valuesOf(engine: ScriptEngine, request: Request, keyCount: number): LuaTable {
  return listOf(engine, request, FIRST_KEY + keyCount, request.count);
}

function listOf(engine: ScriptEngine, request: Request, from: number, to: number): LuaTable {
  const texts = new Array<LuaValue>(to - from);
  for (let i = from; i < to; i++) texts[i - from] = request.text(i);
  return engine.list(texts);
}
