/** Coroutines. Each has its own stack of frames. The script itself also runs in a coroutine. */
import type { Callback, Closure, LuaFunction } from './function.js';
import type { Heap } from './heap.js';
import { noValues, type LuaValue } from './value.js';

export class LuaFrame {
  readonly isLua = true;
  /** Index of the next instruction. */
  pc = 0;
  /** The stack position after the last value of a call or a `...` that gave all of its values. */
  top = 0;
  constructor(
    readonly closure: Closure,
    /** The stack position of register 0. */
    readonly base: number,
    readonly varargs: readonly LuaValue[],
    readonly results: ResultTarget,
    public chunkValues: LuaValue[],
  ) {}
}

/** A running TypeScript function that calls functions of the script and gets their results. */
export class CallbackFrame {
  readonly isLua = false;
  constructor(
    readonly callback: Callback,
    readonly results: ResultTarget,
    /** The first stack position for the functions that it calls. */
    readonly stackFrom: number,
    /** The arguments count as memory of the script while the function runs. */
    readonly args: readonly LuaValue[],
  ) {}
}

export type Frame = LuaFrame | CallbackFrame;

export interface ResultTarget {
  /**
   * `registers`: the results go to registers of the calling Lua function. `test`: the truth of the first result decides
   * a jump. `callback`: the results go to the TypeScript function that made the call.
   */
  readonly kind: 'registers' | 'test' | 'callback';
  /** The stack position of the first result; for `test` the jump target. */
  readonly at: number;
  /** The number of wanted results, or -1 for all. For `test`: 1 to jump on true, 0 to jump on false. */
  readonly count: number;
}

export const TO_CALLBACK: ResultTarget = { kind: 'callback', at: 0, count: -1 };

const MAX_KEPT_STACK_SLOTS = 256;
const EMPTY_STACK: LuaValue[] = [...new Array<undefined>(MAX_KEPT_STACK_SLOTS)];
/** The estimated memory of a value in a list of arguments. */
export const VALUE_BYTES = 8;
const COROUTINE_BYTES = 600;
/** The estimated memory of a stack slot, with its share of the frames. */
const STACK_SLOT_BYTES = 48;

export class Coroutine {
  readonly typeName = 'thread';
  stack = noValues();
  readonly frames: Frame[] = [];
  status: 'suspended' | 'running' | 'normal' | 'dead' = 'suspended';
  resumer: Coroutine | null = null;

  constructor(
    private readonly heap: Heap,
    /** The function that the coroutine runs; null after the start. */
    public body: LuaFunction | null,
  ) {
    heap.allocatedBytes += COROUTINE_BYTES;
  }

  /** The estimated memory without that of the values. */
  get overheadBytes(): number {
    let bytes = COROUTINE_BYTES + this.stack.length * STACK_SLOT_BYTES;
    for (const frame of this.frames) bytes += (frame.isLua ? frame.varargs : frame.args).length * VALUE_BYTES;
    return bytes;
  }

  reserve(length: number): void {
    const { stack } = this;
    while (stack.length < length) {
      stack.push(undefined);
      this.heap.allocatedBytes += STACK_SLOT_BYTES;
    }
  }

  /** Drops all frames and values. The next script gets a new stack, because V8 must record each new object that is stored in an old one. */
  clear(): void {
    const { stack, frames } = this;
    if (frames.length > 0) frames.length = 0;
    this.stack = EMPTY_STACK.slice(0, stack.length > MAX_KEPT_STACK_SLOTS ? 0 : stack.length);
  }
}
