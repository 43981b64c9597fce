/**
 * Executes the instructions of Lua functions. A call of a Lua function adds a frame to the coroutine and never calls
 * TypeScript recursively, so that a script can stop after any amount of work and go on later.
 *
 * The instruction set is declared in this file because the switch is only fast if the cases are literals.
 */
import { callWithList, closureOf, enter } from './calls.js';
import { VALUE_BYTES, type Coroutine, type LuaFrame } from './coroutine.js';
import { Cell, Closure, InPlaceFunction } from './function.js';
import type { Machine } from './machine.js';
import {
  arithmetic,
  compareSlowly,
  concatenate,
  equalsSlowly,
  index,
  lengthOf,
  negate,
  setIndex,
} from './operator-slow-paths.js';
import { LuaTable } from './table.js';
import type { LuaValue } from './value.js';
import { numberToString } from './numbers.js';

/**
 * Each instruction is five numbers: the operation, `a`, `b`, `c`, and the slot in which it last found a key of a table. R is
 * a register and K a constant. An operand R|K may be either: a negative number means the constant with the index `~operand`.
 * The register of a local variable that a closure captures holds a cell with the value, unless it is a value of the chunk.
 */
export const enum Op {
  /** R[a] = R|K[b] */
  Move,
  /** R[a..a+b-1] = nil */
  LoadNil,
  /** R[a] = new cell with the value R[a] */
  NewCell,
  /** R[a] = value of the cell R[b] */
  GetCell,
  /** value of the cell R[a] = R|K[b] */
  SetCell,
  /** R[a] = upvalue b */
  GetUpvalue,
  /** upvalue a = R|K[b] */
  SetUpvalue,
  /** give this run of the chunk its own values */
  NewChunkValues,
  /** R[a] = value b of the chunk */
  GetChunkValue,
  /** value a of the chunk = R|K[b] */
  SetChunkValue,
  /** R[a] = global K[b]; c = 1: the next instruction reads a constant key of it, and may be executed in the same step */
  GetGlobal,
  /** global K[a] = R|K[b] */
  SetGlobal,
  /** R[a] = R|K[b][R|K[c]] */
  GetTable,
  /** R[a][R|K[b]] = R|K[c] */
  SetTable,
  /** R[a+1] = R[b]; R[a] = R[b][K[c]] */
  Self,
  /** R[a] = {} */
  NewTable,
  /** R[a][c..] = R[a+1..a+b]; b = -1: up to the frame's top */
  SetList,
  /** R[a] = R|K[b] + R|K[c]; the next six likewise */
  Add,
  Subtract,
  Multiply,
  Divide,
  Modulo,
  Power,
  Concat,
  /** R[a] = -R|K[b]; the next two likewise */
  Negate,
  Not,
  Length,
  /** go to c */
  Jump,
  /** if R|K[a] is true go to c */
  JumpIfTrue,
  JumpIfFalse,
  /** if R|K[a] == R|K[b] go to c */
  JumpIfEqual,
  JumpIfNotEqual,
  JumpIfLess,
  JumpIfNotLess,
  JumpIfLessEqual,
  JumpIfNotLessEqual,
  /** R[a..] = R[a](R[a+1..a+b]); b = -1: arguments up to the top; c: number of results, -1: all, and set the top */
  Call,
  /** return R[a](R[a+1..a+b]); c = -1 */
  TailCall,
  /** return R[a..a+b-1]; b = -1: up to the top */
  Return,
  /** R[a..a+b-1] = ...; b = -1: all, and set the top */
  Vararg,
  /** R[a] = closure of prototype b */
  Closure,
  /** check the start R[a], the limit R[a+1] and the step R[a+2]; R[a] -= step; go to c */
  ForPrepare,
  /** R[a] += step; if R[a] is within the limit, R[a+3] = R[a] and go to c */
  ForLoop,
  /** R[a+3..a+2+b] = R[a](R[a+1], R[a+2]) */
  ForCall,
  /** if R[a+3] is not nil, R[a+2] = R[a+3] and go to c */
  ForNext,
}

/** The fifth number of a call is the position of its operand list, which lies after the last instruction. */
const enum CallList {
  /** {@link Machine.callSite}; 0 before the first call. */
  Site,
  /** The index of the function among the values of the chunk, or -1. */
  ChunkValue,
  /** The length of the remaining operand list. */
  Length,
  /** Pairs of a register and the operand R|K that it gets before the call. */
  Moves,
}

export const INSTRUCTION_SIZE = 5;

const CLOSURE_BYTES = 64;

/**
 * Runs the Lua function in the top frame of a coroutine. Returns when the top frame is one of a TypeScript function, when
 * the coroutine has ended, when another coroutine runs, or when the work of the slice is done.
 */
export function execute(machine: Machine, thread: Coroutine): void {
  const { stack, frames } = thread;
  let frame = frames[frames.length - 1] as LuaFrame;
  let { pc } = frame;
  slice: for (;;) {
    const { prototype, cells } = frame.closure;
    const { code, constants } = prototype;
    const { base } = frame;
    // This loop runs until the frame changes.
    within: for (;;) {
      const op = code[pc];
      const a = code[pc + 1];
      const b = code[pc + 2];
      const c = code[pc + 3];
      // Errors and calls need the position. Storing it always is cheaper than a `finally` around the loop.
      frame.pc = pc += INSTRUCTION_SIZE;
      switch (op) {
        case Op.Move:
          stack[base + a] = b >= 0 ? stack[base + b] : constants[~b];
          break;
        case Op.LoadNil:
          for (let i = 0; i < b; i++) stack[base + a + i] = undefined;
          break;
        case Op.NewCell:
          stack[base + a] = new Cell(stack[base + a]) as unknown as LuaValue;
          break;
        case Op.GetCell:
          stack[base + a] = (stack[base + b] as unknown as Cell).value;
          break;
        case Op.SetCell:
          (stack[base + a] as unknown as Cell).value = b >= 0 ? stack[base + b] : constants[~b];
          break;
        case Op.GetUpvalue:
          stack[base + a] = cells[b].value;
          break;
        case Op.SetUpvalue:
          cells[a].value = b >= 0 ? stack[base + b] : constants[~b];
          break;
        case Op.NewChunkValues:
          machine.account(prototype.chunkValues.length * VALUE_BYTES);
          frame.chunkValues = prototype.chunkValues.slice();
          break;
        case Op.GetChunkValue:
          stack[base + a] = frame.chunkValues[b];
          break;
        case Op.SetChunkValue:
          frame.chunkValues[a] = b >= 0 ? stack[base + b] : constants[~b];
          break;
        case Op.GetGlobal: {
          const key = constants[~b] as string;
          const value = machine.globals.getWithHint(key, code, pc - 1);
          if (c === 1 && value instanceof LuaTable && value.metatable === null) {
            const field = constants[~code[pc + 3]];
            stack[base + code[pc + 1]] =
              typeof field === 'string' ? value.getWithHint(field, code, pc + 4) : value.get(field);
            pc += INSTRUCTION_SIZE;
            break;
          }
          if (value !== undefined) {
            stack[base + a] = value;
            break;
          }
          index(machine, machine.globals, key, base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.SetGlobal:
          setIndex(
            machine,
            machine.globals,
            constants[~a],
            b >= 0 ? stack[base + b] : constants[~b],
            base + prototype.registerCount,
          );
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        case Op.GetTable: {
          const object = b >= 0 ? stack[base + b] : constants[~b];
          const key = c >= 0 ? stack[base + c] : constants[~c];
          if (object instanceof LuaTable) {
            const value = object.get(key);
            if (value !== undefined || object.metatable === null) {
              stack[base + a] = value;
              break;
            }
          }
          index(machine, object, key, base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.SetTable: {
          const object = stack[base + a];
          const key = b >= 0 ? stack[base + b] : constants[~b];
          const value = c >= 0 ? stack[base + c] : constants[~c];
          if (
            object instanceof LuaTable &&
            object.metatable === null &&
            !object.isReadOnly &&
            (typeof key === 'string' || (typeof key === 'number' && key === key))
          ) {
            object.set(key, value);
            break;
          }
          setIndex(machine, object, key, value, base + prototype.registerCount);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.Self: {
          const object = stack[base + b];
          stack[base + a + 1] = object;
          index(machine, object, constants[~c], base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.NewTable:
          stack[base + a] = new LuaTable(machine.heap);
          break;
        case Op.SetList: {
          const from = base + a + 1;
          const to = b >= 0 ? from + b : frame.top;
          (stack[base + a] as LuaTable).setList(c, stack, from, to);
          machine.yieldIfMeasurementDue();
          break;
        }
        case Op.Add: {
          const left = b >= 0 ? stack[base + b] : constants[~b];
          const right = c >= 0 ? stack[base + c] : constants[~c];
          if (typeof left === 'number' && typeof right === 'number') {
            stack[base + a] = left + right;
            break;
          }
          arithmetic(machine, '__add', left, right, base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.Subtract: {
          const left = b >= 0 ? stack[base + b] : constants[~b];
          const right = c >= 0 ? stack[base + c] : constants[~c];
          if (typeof left === 'number' && typeof right === 'number') {
            stack[base + a] = left - right;
            break;
          }
          arithmetic(machine, '__sub', left, right, base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.Multiply: {
          const left = b >= 0 ? stack[base + b] : constants[~b];
          const right = c >= 0 ? stack[base + c] : constants[~c];
          if (typeof left === 'number' && typeof right === 'number') {
            stack[base + a] = left * right;
            break;
          }
          arithmetic(machine, '__mul', left, right, base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.Modulo: {
          const left = b >= 0 ? stack[base + b] : constants[~b];
          const right = c >= 0 ? stack[base + c] : constants[~c];
          if (typeof left === 'number' && typeof right === 'number') {
            stack[base + a] = left - Math.floor(left / right) * right;
            break;
          }
          arithmetic(machine, '__mod', left, right, base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.Divide:
        case Op.Power: {
          arithmetic(
            machine,
            op === Op.Divide ? '__div' : '__pow',
            b >= 0 ? stack[base + b] : constants[~b],
            c >= 0 ? stack[base + c] : constants[~c],
            base + a,
          );
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.Concat: {
          const left = b >= 0 ? stack[base + b] : constants[~b];
          const right = c >= 0 ? stack[base + c] : constants[~c];
          if (typeof left === 'string' && (typeof right === 'string' || typeof right === 'number')) {
            const tail = typeof right === 'string' ? right : numberToString(right);
            machine.account(left.length + tail.length);
            stack[base + a] = left + tail;
            break;
          }
          concatenate(machine, left, right, base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.Negate: {
          negate(machine, b >= 0 ? stack[base + b] : constants[~b], base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.Not: {
          const value = b >= 0 ? stack[base + b] : constants[~b];
          stack[base + a] = value === undefined || value === false;
          break;
        }
        case Op.Length: {
          const value = b >= 0 ? stack[base + b] : constants[~b];
          if (typeof value === 'string' || value instanceof LuaTable) {
            stack[base + a] = value.length;
            break;
          }
          lengthOf(machine, value, base + a);
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.Jump:
          if (c < pc && machine.spend()) {
            frame.pc = c;
            return;
          }
          pc = c;
          break;
        case Op.JumpIfTrue:
        case Op.JumpIfFalse: {
          const value = a >= 0 ? stack[base + a] : constants[~a];
          if ((value === undefined || value === false) === (op === Op.JumpIfFalse)) {
            // A jump back is the end of `repeat ... until`.
            if (c < pc && machine.spend()) {
              frame.pc = c;
              return;
            }
            pc = c;
          }
          break;
        }
        case Op.JumpIfEqual:
        case Op.JumpIfNotEqual: {
          const left = a >= 0 ? stack[base + a] : constants[~a];
          const right = b >= 0 ? stack[base + b] : constants[~b];
          const wanted = op === Op.JumpIfEqual;
          const isSame = left === right;
          if (isSame || typeof left !== 'object' || typeof right !== 'object') {
            if (isSame === wanted) pc = c;
          } else {
            equalsSlowly(machine, left, right, c, wanted);
            if (machine.hasSwitchedFrom(frame)) return;
            pc = frame.pc;
          }
          if (pc === c && machine.spend()) break slice;
          break;
        }
        case Op.JumpIfLess:
        case Op.JumpIfNotLess: {
          const left = a >= 0 ? stack[base + a] : constants[~a];
          const right = b >= 0 ? stack[base + b] : constants[~b];
          const wanted = op === Op.JumpIfLess;
          if (typeof left === 'number' && typeof right === 'number') {
            if (left < right === wanted) pc = c;
          } else {
            compareSlowly(machine, '__lt', left, right, c, wanted);
            if (machine.hasSwitchedFrom(frame)) return;
            pc = frame.pc;
          }
          if (pc === c && machine.spend()) break slice;
          break;
        }
        case Op.JumpIfLessEqual:
        case Op.JumpIfNotLessEqual: {
          const left = a >= 0 ? stack[base + a] : constants[~a];
          const right = b >= 0 ? stack[base + b] : constants[~b];
          const wanted = op === Op.JumpIfLessEqual;
          if (typeof left === 'number' && typeof right === 'number') {
            if (left <= right === wanted) pc = c;
          } else {
            compareSlowly(machine, '__le', left, right, c, wanted);
            if (machine.hasSwitchedFrom(frame)) return;
            pc = frame.pc;
          }
          if (pc === c && machine.spend()) break slice;
          break;
        }
        case Op.Call:
        case Op.TailCall: {
          const at = base + a;
          const argumentCount = b >= 0 ? b : frame.top - at - 1;
          const list = code[pc - 1];
          const chunkValue = code[list + CallList.ChunkValue];
          if (chunkValue >= 0) stack[at] = frame.chunkValues[chunkValue];
          const listEnd = list + CallList.Moves + code[list + CallList.Length];
          for (let i = list + CallList.Moves; i < listEnd; i += 2) {
            const operand = code[i + 1];
            stack[base + code[i]] = operand >= 0 ? stack[base + operand] : constants[~operand];
          }
          const target = stack[at];
          // `instanceof` walks the whole chain of prototypes when it fails.
          const type = target?.constructor;
          if (type === Closure) {
            const isTail = op === Op.TailCall;
            if (isTail) {
              frames.pop();
              for (let i = 0; i < argumentCount; i++) stack[base + i] = stack[at + 1 + i];
            }
            const results = isTail ? frame.results : ({ kind: 'registers', at, count: c } as const);
            frame = enter(
              thread,
              target as Closure,
              isTail ? base : at + 1,
              argumentCount,
              results,
              frame.chunkValues,
            );
            pc = 0;
            if (machine.spend()) return;
            break within;
          }
          // In a tail call the frame stays until the results arrive, because errors show its position. A Return follows.
          if (type === InPlaceFunction) {
            machine.callSite = code[list + CallList.Site] ||= machine.newCallSite();
            stack[at] = (target as InPlaceFunction).run(stack, at + 1, argumentCount, machine);
            for (let i = 1; i < c; i++) stack[at + i] = undefined;
            if (c < 0) frame.top = at + 1;
            machine.yieldIfMeasurementDue();
          } else {
            callWithList(machine, at, argumentCount, c);
            if (machine.hasSwitchedFrom(frame)) return;
          }
          if (op === Op.Call && machine.spend()) return;
          break;
        }
        case Op.Return: {
          const from = base + a;
          const count = b >= 0 ? b : frame.top - from;
          const { results } = frame;
          frames.pop();
          if (results.kind !== 'registers') {
            machine.deliver(results, count === 1 ? [stack[from]] : stack.slice(from, from + count));
            return;
          }
          const wanted = results.count;
          const caller = frames[frames.length - 1] as LuaFrame;
          if (wanted >= 0) {
            for (let i = 0; i < wanted; i++) stack[results.at + i] = i < count ? stack[from + i] : undefined;
          } else {
            for (let i = 0; i < count; i++) stack[results.at + i] = stack[from + i];
            caller.top = results.at + count;
          }
          frame = caller;
          pc = caller.pc;
          break within;
        }
        case Op.Vararg: {
          const { varargs } = frame;
          const count = b >= 0 ? b : varargs.length;
          for (let i = 0; i < count; i++) stack[base + a + i] = varargs[i];
          if (b < 0) {
            frame.top = base + a + count;
            machine.account(count * VALUE_BYTES);
          }
          break;
        }
        case Op.Closure: {
          machine.account(CLOSURE_BYTES);
          stack[base + a] = closureOf(prototype.prototypes[b], stack, frame);
          break;
        }
        case Op.ForPrepare: {
          const at = base + a;
          machine.prepareLoop(stack, at);
          stack[at] = (stack[at] as number) - (stack[at + 2] as number);
          pc = c;
          break;
        }
        case Op.ForLoop: {
          const at = base + a;
          const step = stack[at + 2] as number;
          const value = (stack[at] as number) + step;
          const limit = stack[at + 1] as number;
          if (step > 0 ? value <= limit : value >= limit) {
            stack[at] = value;
            stack[at + 3] = value;
            pc = c;
            if (machine.spend()) break slice;
          }
          break;
        }
        case Op.ForCall: {
          const at = base + a;
          const target = stack[at];
          const state = stack[at + 1];
          if (target === machine.nextFunction && state instanceof LuaTable) {
            const position = state.positionAfter(stack[at + 2]);
            if (position < 0) machine.failWithoutPosition("invalid key to 'next'");
            const occupied = state.nextOccupied(position);
            for (let i = 1; i < b; i++) stack[at + 3 + i] = undefined;
            stack[at + 3] = occupied < 0 ? undefined : state.keyAt(occupied);
            if (occupied >= 0 && b > 1) stack[at + 4] = state.valueAt(occupied);
            break;
          }
          const control = stack[at + 2];
          if (target === machine.ipairsStep && state instanceof LuaTable && typeof control === 'number') {
            const value = state.get(control + 1);
            for (let i = 2; i < b; i++) stack[at + 3 + i] = undefined;
            stack[at + 3] = value === undefined ? undefined : control + 1;
            if (b > 1) stack[at + 4] = value;
            break;
          }
          machine.invoke(target, [state, control], { kind: 'registers', at: at + 3, count: b });
          if (machine.hasSwitchedFrom(frame)) return;
          break;
        }
        case Op.ForNext: {
          const at = base + a;
          if (stack[at + 3] !== undefined) {
            stack[at + 2] = stack[at + 3];
            pc = c;
            if (machine.spend()) break slice;
          }
          break;
        }
        default:
          throw new Error(`no such instruction: ${String(op)}`);
      }
    }
  }
  frame.pc = pc;
}
