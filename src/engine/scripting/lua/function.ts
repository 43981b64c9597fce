/** Functions: compiled prototypes, the closures over them, and functions written in TypeScript. */
import type { Coroutine } from './coroutine.js';
import type { Machine } from './machine.js';
import type { LuaValue } from './value.js';

export interface UpvalueSource {
  /** Whether the cell is in a register of the enclosing function. Otherwise it is an upvalue of that function. */
  readonly fromRegister: boolean;
  readonly index: number;
}

/** The name of a value in the source, for error texts: `local 'x'`, `global 'f'`, `field 'y'`, `method 'm'`. */
export interface OperandName {
  readonly kind: 'local' | 'global' | 'field' | 'upvalue' | 'method';
  readonly name: string;
}

export interface Prototype {
  readonly chunkName: string;
  /** The function's number in the syntax tree. */
  readonly number: number;
  /** The instructions (see `Op` in interpreter.ts). */
  readonly code: Int32Array;
  readonly constants: readonly LuaValue[];
  /** For a chunk: the {@link Closure.chunkValues} with which each run begins. */
  readonly chunkValues: readonly LuaValue[];
  readonly prototypes: readonly Prototype[];
  readonly upvalues: readonly UpvalueSource[];
  readonly parameterCount: number;
  readonly isVararg: boolean;
  readonly registerCount: number;
  /** The estimated memory, with that of the constants and of the inner functions. */
  readonly memoryBytes: number;
  /** The line of each instruction. */
  readonly lines: Int32Array;
  /** By the index of the instruction: the names of its operands `a`, `b` and `c`, or null for an operand without one. */
  readonly operandNames: ReadonlyMap<number, readonly (OperandName | null)[]>;
}

/** Holds a local variable that a closure has captured, because the variable may outlive its function. */
export class Cell {
  constructor(public value: LuaValue) {}
}

export class Closure {
  readonly typeName = 'function';
  constructor(
    readonly prototype: Prototype,
    readonly cells: readonly Cell[],
    /**
     * The variables of the chunk's outermost block that its functions share. Null if the closure belongs to no single run
     * of the chunk; it then uses those of its caller.
     */
    readonly chunkValues: LuaValue[] | null = null,
  ) {}
}

/** A request of a {@link Callback} to the machine: call a function and return its results. */
export interface CallRequest {
  readonly kind: 'call';
  readonly target: LuaValue;
  readonly args: readonly LuaValue[];
}

/** Requests of the coroutine library. */
export interface ResumeRequest {
  readonly kind: 'resume';
  readonly coroutine: Coroutine;
  readonly args: readonly LuaValue[];
}
export interface YieldRequest {
  readonly kind: 'yield';
  readonly values: readonly LuaValue[];
}

export type MachineRequest = CallRequest | ResumeRequest | YieldRequest;

/** A running TypeScript function that calls Lua functions. It yields its calls to the machine, so it can be suspended, too. */
export type Callback = Generator<MachineRequest, LuaValue[], LuaValue[]>;

/** A function written in TypeScript that does not call functions of the script. */
export class NativeFunction {
  readonly typeName = 'function';
  constructor(
    readonly run: (args: LuaValue[], machine: Machine) => LuaValue[],
    /** The values that `run` keeps alive. They count as memory of the script. */
    readonly held: readonly LuaValue[] = [],
  ) {}
}

/**
 * A native function with exactly one result that scripts call very often. It reads its `count` arguments from
 * `values[from]` on, so a call needs no array.
 */
export class InPlaceFunction {
  readonly typeName = 'function';
  constructor(
    readonly run: (values: readonly LuaValue[], from: number, count: number, machine: Machine) => LuaValue,
  ) {}
}

/**
 * A function written in TypeScript that calls functions of the script, such as sort, gsub and pcall. If it needs no such call, it may
 * return its results immediately.
 */
export class CallbackFunction {
  readonly typeName = 'function';
  constructor(
    readonly start: (args: LuaValue[], machine: Machine) => Callback | LuaValue[],
    /** The values that `start` keeps alive. They count as memory of the script. */
    readonly held: readonly LuaValue[] = [],
  ) {}
}

export type LuaFunction = Closure | NativeFunction | InPlaceFunction | CallbackFunction;

/** Calls a function from a {@link Callback} and returns its results. */
export function* call(target: LuaValue, args: readonly LuaValue[]): Callback {
  return yield { kind: 'call', target, args };
}
