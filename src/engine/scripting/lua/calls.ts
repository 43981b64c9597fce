/** Makes closures and frames, and calls the functions that are not written in Lua, for the interpreter. */
import { LuaFrame, type Coroutine, type ResultTarget } from './coroutine.js';
import { Closure, type Cell, type Prototype } from './function.js';
import type { Machine } from './machine.js';
import { noValues, type LuaValue } from './value.js';

const MAX_FRAMES = 20_000;
const NO_VALUES = noValues();
const NO_CELLS: readonly Cell[] = [];

export function closureOf(prototype: Prototype, stack: LuaValue[], frame: LuaFrame): Closure {
  const { base, chunkValues, closure } = frame;
  const { upvalues } = prototype;
  if (upvalues.length === 0) return new Closure(prototype, NO_CELLS, chunkValues);
  const captured = new Array<Cell>(upvalues.length);
  for (let i = 0; i < upvalues.length; i++) {
    const { fromRegister, index: position } = upvalues[i];
    captured[i] = fromRegister ? (stack[base + position] as unknown as Cell) : closure.cells[position];
  }
  return new Closure(prototype, captured, chunkValues);
}

/** Calls a function that takes its arguments as an array. `wanted` is the number of results, or -1 for all. */
export function callWithList(machine: Machine, at: number, argumentCount: number, wanted: number): void {
  const { stack } = machine.current;
  const target = stack[at];
  const args = new Array<LuaValue>(argumentCount);
  for (let i = 0; i < argumentCount; i++) args[i] = stack[at + 1 + i];
  machine.invoke(target, args, { kind: 'registers', at, count: wanted });
  machine.yieldIfMeasurementDue();
}

/** Adds a frame for a Lua function whose arguments are on the stack from `base` on. */
export function enter(
  thread: Coroutine,
  closure: Closure,
  base: number,
  argumentCount: number,
  results: ResultTarget,
  callerChunkValues = NO_VALUES,
): LuaFrame {
  const { stack, frames } = thread;
  const { parameterCount, isVararg, registerCount } = closure.prototype;
  if (frames.length >= MAX_FRAMES) throw new StackOverflow();
  const varargs =
    isVararg && argumentCount > parameterCount
      ? stack.slice(base + parameterCount, base + argumentCount)
      : NO_VALUES;
  thread.reserve(base + registerCount);
  for (let i = argumentCount; i < parameterCount; i++) stack[base + i] = undefined;
  const frame = new LuaFrame(closure, base, varargs, results, closure.chunkValues ?? callerChunkValues);
  frames.push(frame);
  return frame;
}

export class StackOverflow extends Error {}
