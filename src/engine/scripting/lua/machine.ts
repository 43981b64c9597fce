/**
 * A Lua machine: the globals, the coroutines and the running script. It works in slices: {@link Machine.run} does a given amount of work
 * and returns, wherever the script is. The next call continues from there.
 *
 * A call inside a script must never become a nested call in TypeScript, because the machine could not stop inside it.
 */
import { isError } from '../../../base/platform/is-error.js';
import { enter, StackOverflow } from './calls.js';
import type { LuaFrame } from './coroutine.js';
import { CallbackFrame, Coroutine, TO_CALLBACK, type ResultTarget } from './coroutine.js';
import { measureReachableBytes } from './reachable-memory.js';
import { BadArgument, LuaRuntimeError, LuaError, type SourcePosition } from './error.js';
import {
  CallbackFunction,
  Closure,
  InPlaceFunction,
  NativeFunction,
  type LuaFunction,
  type MachineRequest,
  type OperandName,
} from './function.js';
import type { Heap } from './heap.js';
import { execute, INSTRUCTION_SIZE } from './interpreter.js';
import { chunkDisplayName } from './lexer.js';
import { metamethod, toNumber } from './operator-slow-paths.js';
import { LuaTable } from './table.js';
import { isTruthy, typeName, type LuaValue } from './value.js';

const OUT_OF_MEMORY = 'not enough memory';
const MAX_CALL_SITES = 0x3fff_ffff;
const LOOP_VALUE_NAMES = ['initial value', 'limit', 'step'];

/** Lists the values that the server holds besides the globals. They count as memory of the scripts. */
export type Roots = () => Iterable<LuaValue>;

export class Machine {
  readonly globals: LuaTable;
  stringMetatable: LuaTable | null = null;
  /** The function `next`. Loops with it skip the function call. */
  nextFunction: LuaFunction | null = null;
  /** The function that `ipairs` returns. Loops with it skip the function call, too. */
  ipairsStep: LuaFunction | null = null;
  /** Identifies the instruction that has last called an `InPlaceFunction`, as a key for caches. Two may share a number. */
  callSite = 0;
  current: Coroutine;
  /** The results of the script. Valid after {@link run} has returned true. */
  results: readonly LuaValue[] = [];

  private readonly main: Coroutine;
  private finished = true;
  private lastCallSite = 0;
  /** The work that is left in this slice. A call or a step of a loop takes one unit. */
  private budget = 0;
  /** The input of the callback in the top frame: the results of its last call, or an error to be thrown in it. */
  private callbackInput: LuaValue[] | LuaError = [];
  private killError: LuaError | null = null;

  constructor(
    readonly heap: Heap,
    readonly roots: Roots,
  ) {
    this.globals = new LuaTable(heap);
    this.current = this.main = new Coroutine(heap, null);
  }

  /** Starts a function. {@link run} does the work. */
  start(target: LuaFunction, args: readonly LuaValue[]): void {
    // An exception that is not an error of Lua leaves frames behind.
    if (!this.finished) this.main.clear();
    this.main.status = 'running';
    this.current = this.main;
    this.finished = false;
    this.killError = null;
    this.heap.beginScript();
    try {
      this.invoke(target, args, TO_CALLBACK);
    } catch (error) {
      this.unwind(this.asLuaError(error));
    }
  }

  /**
   * Runs the script for `work` units.
   * @returns whether the script has finished
   * @throws LuaError an error that the script has not caught
   */
  run(work: number): boolean {
    this.budget = work;
    while (!this.finished) {
      if (this.killError !== null) this.unwind(this.killError);
      const { frames } = this.current;
      const top = frames[frames.length - 1];
      try {
        if (top.isLua) execute(this, this.current);
        else this.resumeCallback(top);
        if (this.heap.needsMeasurement) this.checkMemory();
      } catch (error) {
        this.unwind(this.asLuaError(error));
      }
      if (this.budget <= 0 && !this.finished) return false;
    }
    return true;
  }

  /** Ends the script in its next slice with an error that it cannot catch. */
  kill(error: LuaValue): void {
    this.killError = new LuaError(error, this.position(), true);
  }

  /** Call sites are numbered at their first use, so that those in use have consecutive numbers. */
  newCallSite(): number {
    return (this.lastCallSite = (this.lastCallSite % MAX_CALL_SITES) + 1);
  }

  /** Counts one unit of work. Returns whether the slice is over. */
  spend(): boolean {
    return --this.budget <= 0;
  }

  /** Counts the memory of a new string or object. After a large amount the slice ends, so that memory is measured. */
  account(bytes: number): void {
    const { heap } = this;
    heap.allocatedBytes += bytes;
    if (heap.needsMeasurement) {
      if (bytes > heap.limitBytes) throw new LuaRuntimeError(OUT_OF_MEMORY);
      this.budget = 0;
    }
  }

  /** Ends the slice if objects that count themselves, such as tables, have made a measurement due. */
  yieldIfMeasurementDue(): void {
    if (this.heap.needsMeasurement) this.budget = 0;
  }

  /** For a library function that makes many values in one call. Raises an error if they exceed the script's memory. */
  checkAllocations(): void {
    if (this.heap.isExhausted) throw new LuaError(OUT_OF_MEMORY, this.position());
  }

  /** Whether the machine has to continue with another frame than this one. */
  hasSwitchedFrom(frame: LuaFrame): boolean {
    const { frames } = this.current;
    return this.finished || frames[frames.length - 1] !== frame;
  }

  metatableOf(value: LuaValue): LuaTable | null {
    if (value instanceof LuaTable) return value.metatable;
    return typeof value === 'string' ? this.stringMetatable : null;
  }

  /** Calls a function. A native function runs immediately; others get a frame, which runs later. */
  invoke(target: LuaValue, args: readonly LuaValue[], results: ResultTarget): void {
    if (target instanceof NativeFunction) {
      this.deliver(results, target.run(args as LuaValue[], this));
      return;
    }
    if (target instanceof InPlaceFunction) {
      this.deliver(results, [target.run(args, 0, args.length, this)]);
      return;
    }
    const thread = this.current;
    const stackFrom = this.stackEnd();
    if (target instanceof Closure) {
      thread.reserve(stackFrom + args.length);
      for (let i = 0; i < args.length; i++) thread.stack[stackFrom + i] = args[i];
      enter(thread, target, stackFrom, args.length, results);
    } else if (target instanceof CallbackFunction) {
      const callback = target.start(args as LuaValue[], this);
      if (Array.isArray(callback)) {
        this.deliver(results, callback);
        return;
      }
      if (thread.frames.length > 20_000) throw new StackOverflow();
      thread.frames.push(new CallbackFrame(callback, results, stackFrom, args));
      this.callbackInput = [];
    } else {
      const handler = metamethod(this, target, '__call');
      if (typeName(handler) !== 'function') this.failOnOperand('call', target, 0);
      this.invoke(handler, [target, ...args], results);
    }
  }

  /** Gives the results of a function to its caller. The function's own frame has been removed. */
  deliver(target: ResultTarget, values: LuaValue[]): void {
    const { frames, stack } = this.current;
    if (target.kind === 'callback') {
      if (frames.length === 0) this.endCoroutine(values);
      else this.callbackInput = values;
      return;
    }
    const frame = frames[frames.length - 1] as LuaFrame;
    if (target.kind === 'test') {
      if (isTruthy(values[0]) === (target.count === 1)) frame.pc = target.at;
    } else if (target.count >= 0) {
      for (let i = 0; i < target.count; i++) stack[target.at + i] = values[i];
    } else {
      for (let i = 0; i < values.length; i++) stack[target.at + i] = values[i];
      frame.top = target.at + values.length;
    }
  }

  /** Converts the start, limit and step of a numeric loop to numbers. */
  prepareLoop(stack: LuaValue[], at: number): void {
    for (let i = 0; i < LOOP_VALUE_NAMES.length; i++) {
      const number = toNumber(stack[at + i]);
      if (number === undefined) this.fail(`'for' ${LOOP_VALUE_NAMES[i]} must be a number`);
      stack[at + i] = number;
    }
  }

  /** Raises an error whose text begins with the position of the running Lua function. */
  fail(text: string): never {
    throw new LuaRuntimeError(text);
  }

  /** Lua omits the position in errors that its core raises in a C function. */
  failWithoutPosition(text: string): never {
    throw new LuaError(text, this.position());
  }

  /**
   * Raises an error for a value of the wrong type.
   * @param operand the index of the value among the operands of the instruction; -1 if it is not an operand
   */
  failOnOperand(operation: string, value: LuaValue, operand: number): never {
    const name = operand === -1 ? null : this.operandName(operand);
    const type = typeName(value);
    throw new LuaRuntimeError(
      name === null
        ? `attempt to ${operation} a ${type} value`
        : `attempt to ${operation} ${name.kind} '${name.name}' (a ${type} value)`,
    );
  }

  /** The source position of the innermost running Lua function. */
  position(): SourcePosition | null {
    const frame = this.current.frames.findLast((candidate) => candidate.isLua);
    return frame === undefined ? null : positionOf(frame);
  }

  /** The position that `error` puts before its text. Empty if the function at that level is not a Lua function. */
  where(level: number): string {
    const { frames } = this.current;
    const frame = frames[frames.length - level];
    return frame?.isLua === true ? positionPrefix(positionOf(frame)) : '';
  }

  private checkMemory(): void {
    const { heap } = this;
    const coroutines = [this.current];
    for (let thread = this.current.resumer; thread !== null; thread = thread.resumer) coroutines.push(thread);
    heap.reachableBytes = measureReachableBytes(
      [this.globals, ...this.roots(), ...coroutines],
      heap.limitBytes,
    );
    heap.allocatedBytes = 0;
    if (heap.reachableBytes > heap.limitBytes) throw new LuaError(OUT_OF_MEMORY, this.position());
  }

  /** Resumes the TypeScript function in the top frame and handles its next request. */
  private resumeCallback(frame: CallbackFrame): void {
    const { callbackInput: delivery } = this;
    this.callbackInput = [];
    const { frames } = this.current;
    const height = frames.length;
    let step: IteratorResult<MachineRequest, LuaValue[]>;
    try {
      step = delivery instanceof LuaError ? frame.callback.throw(delivery) : frame.callback.next(delivery);
    } catch (error) {
      frames.length = height - 1;
      throw error;
    }
    if (step.done === true) {
      frames.length = height - 1;
      this.deliver(frame.results, step.value);
      this.spend();
      return;
    }
    const request = step.value;
    this.spend();
    switch (request.kind) {
      case 'call':
        this.invoke(request.target, request.args, TO_CALLBACK);
        return;
      case 'resume':
        this.resume(request.coroutine, request.args);
        return;
      case 'yield':
        this.yield(request.values);
        return;
    }
  }

  private resume(coroutine: Coroutine, args: readonly LuaValue[]): void {
    coroutine.resumer = this.current;
    this.current.status = 'normal';
    coroutine.status = 'running';
    this.current = coroutine;
    const { body } = coroutine;
    coroutine.body = null;
    if (body === null) this.callbackInput = [...args];
    else this.invoke(body, args, TO_CALLBACK);
  }

  private yield(values: readonly LuaValue[]): void {
    const { resumer } = this.current;
    if (resumer === null) throw new LuaError('attempt to yield outside a coroutine', this.position());
    this.leaveCoroutine('suspended', resumer);
    this.callbackInput = [...values];
  }

  private endCoroutine(values: LuaValue[]): void {
    const { resumer } = this.current;
    if (resumer === null) {
      this.results = values;
      this.finish();
      return;
    }
    this.leaveCoroutine('dead', resumer);
    this.callbackInput = values;
  }

  private finish(): void {
    this.finished = true;
    this.main.clear();
  }

  private leaveCoroutine(status: 'dead' | 'suspended', resumer: Coroutine): void {
    this.current.status = status;
    this.current.resumer = null;
    this.current = resumer;
    resumer.status = 'running';
  }

  /** Removes the frames above the innermost TypeScript function, which gets the error. Without one the script has failed. */
  private unwind(error: LuaError): void {
    for (;;) {
      const { frames, resumer } = this.current;
      while (frames.length > 0 && (error.isFinal || frames[frames.length - 1].isLua)) frames.pop();
      if (frames.length > 0) {
        this.callbackInput = error;
        return;
      }
      if (resumer === null) {
        this.finish();
        throw error;
      }
      this.leaveCoroutine('dead', resumer);
    }
  }

  private asLuaError(error: unknown): LuaError {
    if (error instanceof LuaError) return error;
    const position = this.position();
    if (error instanceof StackOverflow) return new LuaError(`${this.where(1)}stack overflow`, position);
    if (error instanceof BadArgument) return new LuaError(this.where(1) + this.argumentText(error), position);
    if (error instanceof LuaRuntimeError) return new LuaError(this.where(1) + error.message, position);
    // V8 throws a RangeError for a string or a Map that is too large.
    if (isError(error) && error.name === 'RangeError') return new LuaError(OUT_OF_MEMORY, position);
    throw error;
  }

  private argumentText({ position, reason }: BadArgument): string {
    const { frames } = this.current;
    const isCalledByLua = frames[frames.length - 1]?.isLua === true;
    const called = isCalledByLua ? this.operandName(0) : null;
    if (called?.kind !== 'method') return `bad argument #${position} to '${called?.name ?? '?'}' (${reason})`;
    if (position === 1) return `calling '${called.name}' on bad self (${reason})`;
    return `bad argument #${position - 1} to '${called.name}' (${reason})`;
  }

  /** The source name of an operand of the current instruction. */
  private operandName(operand: number): OperandName | null {
    const { frames } = this.current;
    const frame = frames[frames.length - 1];
    if (frame === undefined || !frame.isLua) return null;
    const names = frame.closure.prototype.operandNames.get(frame.pc / INSTRUCTION_SIZE - 1);
    return names?.[operand] ?? null;
  }

  private stackEnd(): number {
    const { frames } = this.current;
    // V8 looks the index -1 up as a name, which is slow.
    if (frames.length === 0) return 0;
    const top = frames[frames.length - 1];
    if (!top.isLua) return top.stackFrom;
    return Math.max(top.base + top.closure.prototype.registerCount, top.top);
  }
}

function positionOf(frame: LuaFrame): SourcePosition {
  const { prototype } = frame.closure;
  const line = prototype.lines[Math.max(0, frame.pc / INSTRUCTION_SIZE - 1)];
  return { source: chunkDisplayName(prototype.chunkName), line };
}

function positionPrefix({ source, line }: SourcePosition): string {
  return `${source}:${line}: `;
}
