/** Measures the memory of a script. JavaScript does not report it, so the values that can be reached are counted. */
import { Coroutine, VALUE_BYTES } from './coroutine.js';
import { CallbackFunction, Cell, Closure, NativeFunction } from './function.js';
import { STRING_BYTES, flatten } from './strings.js';
import { LuaTable } from './table.js';
import type { LuaValue } from './value.js';

const FUNCTION_BYTES = 64;

/**
 * The bytes that can be reached from these values. The count stops soon after `limitBytes`. A string counts once for
 * each reference, because JavaScript does not tell whether two references share its memory; so the result may be too
 * high, but not too low.
 */
export function measureReachableBytes(roots: readonly (LuaValue | Coroutine)[], limitBytes: number): number {
  const seen = new Set<unknown>();
  const unvisited: unknown[] = [...roots];
  let bytes = 0;
  const visit = (value: unknown): void => {
    if (typeof value === 'string') {
      bytes += STRING_BYTES + value.length;
      if (bytes <= limitBytes) flatten(value);
    } else if (typeof value === 'object' && value !== null && !seen.has(value)) {
      seen.add(value);
      unvisited.push(value);
    }
  };
  for (const root of roots) seen.add(root);
  while (unvisited.length > 0 && bytes <= limitBytes) {
    const object = unvisited.pop();
    if (object instanceof LuaTable) {
      bytes += object.overheadBytes;
      visit(object.metatable);
      object.forEach((key, value) => {
        visit(key);
        visit(value);
      });
    } else if (object instanceof Closure) {
      bytes += FUNCTION_BYTES;
      if (!seen.has(object.prototype)) bytes += object.prototype.memoryBytes;
      seen.add(object.prototype);
      for (const cell of object.cells) visit(cell);
      visit(object.chunkValues);
    } else if (Array.isArray(object)) {
      bytes += object.length * VALUE_BYTES;
      for (const value of object) visit(value);
    } else if (object instanceof NativeFunction || object instanceof CallbackFunction) {
      bytes += FUNCTION_BYTES;
      for (const value of object.held) visit(value);
    } else if (object instanceof Cell) {
      visit(object.value);
    } else if (object instanceof Coroutine) {
      bytes += object.overheadBytes;
      visitCoroutine(object, visit);
    }
  }
  return bytes;
}

function visitCoroutine(coroutine: Coroutine, visit: (value: unknown) => void): void {
  visit(coroutine.body);
  for (const frame of coroutine.frames) {
    if (!frame.isLua) {
      for (const value of frame.args) visit(value);
      continue;
    }
    visit(frame.closure);
    visit(frame.chunkValues);
    for (const value of frame.varargs) visit(value);
    const end = Math.max(frame.base + frame.closure.prototype.registerCount, frame.top);
    for (let i = frame.base; i < end; i++) visit(coroutine.stack[i]);
  }
}
