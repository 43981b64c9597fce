/** Collects the instructions of one function, with its constants, its registers and the operand names for errors. */
import { safeKeyOf } from '../../../base/resp/bytes-map.js';
import type { OperandName, Prototype, UpvalueSource } from './function.js';
import type { Op } from './interpreter.js';
import { INSTRUCTION_SIZE } from './interpreter.js';
import { interned } from './strings.js';
import { noValues, type LuaValue } from './value.js';

const PROTOTYPE_BYTES = 1000;
const INSTRUCTION_BYTES = 24;
const OPERAND_NAMES_BYTES = 140;
const CONSTANT_BYTES = 32;

export class CodeBuffer {
  readonly prototypes: Prototype[] = [];
  readonly chunkValues = noValues();
  free = 0;
  private readonly code: number[] = [];
  /** The operand lists of all calls, and the positions of the instructions that refer to them. */
  private readonly operandLists: number[] = [];
  private readonly calls: number[] = [];
  private readonly lines: number[] = [];
  private readonly constants = noValues();
  private readonly constantIndexes = new Map<unknown, number>();
  private readonly names = new Map<number, readonly (OperandName | null)[]>();
  private registerCount = 2;

  /** The position of the next instruction, as a jump target. */
  get nextPosition(): number {
    return this.code.length;
  }

  /** Returns the position of the instruction. */
  emit(
    op: Op,
    a: number,
    b: number,
    c: number,
    line: number,
    names?: readonly (OperandName | null)[],
  ): number {
    const position = this.code.length;
    this.code.push(op, a, b, c, 0);
    this.lines.push(line);
    if (names?.some((name) => name !== null) === true) this.names.set(position / INSTRUCTION_SIZE, names);
    return position;
  }

  /** Gives the call at a position its operand list (see `CallList` in interpreter.ts). */
  addOperandList(position: number, chunkValue: number, moves: readonly number[]): void {
    const { operandLists } = this;
    this.calls.push(position);
    this.code[position + 4] = operandLists.length;
    operandLists.push(0, chunkValue, moves.length);
    for (const word of moves) operandLists.push(word);
  }

  /** Sets the target of jumps: by default the next instruction. */
  patch(jumps: readonly number[], target = this.nextPosition): void {
    for (const jump of jumps) this.code[jump + 3] = target;
  }

  /** The operand for a constant, which is added if it is new. */
  constant(value: LuaValue): number {
    const key = Object.is(value, -0)
      ? '\0negative zero'
      : typeof value === 'string'
        ? safeKeyOf(`s${value}`)
        : value;
    const add = (): number => this.constants.push(typeof value === 'string' ? interned(value) : value) - 1;
    return ~this.constantIndexes.getOrInsertComputed(key, add);
  }

  /** Reserves the next free registers and returns the first. */
  reserve(count = 1): number {
    const first = this.free;
    this.free += count;
    this.registerCount = Math.max(this.registerCount, this.free + 1);
    return first;
  }

  finish(
    description: Pick<Prototype, 'chunkName' | 'number' | 'parameterCount' | 'isVararg'> & {
      readonly upvalues: readonly UpvalueSource[];
    },
  ): Prototype {
    for (const position of this.calls) this.code[position + 4] += this.code.length;
    return {
      chunkName: description.chunkName,
      number: description.number,
      parameterCount: description.parameterCount,
      isVararg: description.isVararg,
      upvalues: description.upvalues,
      code: Int32Array.from(this.code.concat(this.operandLists)),
      lines: Int32Array.from(this.lines),
      constants: this.constants,
      chunkValues: this.chunkValues,
      prototypes: this.prototypes,
      registerCount: this.registerCount,
      operandNames: this.names,
      memoryBytes: this.memoryBytes(),
    };
  }

  private memoryBytes(): number {
    let bytes =
      PROTOTYPE_BYTES + this.lines.length * INSTRUCTION_BYTES + this.names.size * OPERAND_NAMES_BYTES;
    bytes += this.operandLists.length * Int32Array.BYTES_PER_ELEMENT;
    for (const constant of this.constants)
      bytes += CONSTANT_BYTES + (typeof constant === 'string' ? constant.length : 0);
    for (const inner of this.prototypes) bytes += inner.memoryBytes;
    return bytes;
  }
}
