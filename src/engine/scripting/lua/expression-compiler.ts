/**
 * Compiles expressions. The result goes to a register, becomes an operand, decides a jump, or is a list of values whose
 * number is known only at run time.
 */
import type { CodeBuffer } from './code-buffer.js';
import type { OperandName, Prototype } from './function.js';
import { Op } from './interpreter.js';
import type {
  BinaryOperator,
  CallExpression,
  Expression,
  FunctionBody,
  LocalVariable,
  TableItem,
} from './syntax.js';

/** The number of elements of a table constructor that one instruction stores. */
const LIST_BATCH = 50;

const BINARY_OPERATION: Readonly<Record<BinaryOperator, Op>> = {
  '+': Op.Add,
  '-': Op.Subtract,
  '*': Op.Multiply,
  '/': Op.Divide,
  '%': Op.Modulo,
  '^': Op.Power,
  '..': Op.Concat,
};

export class ExpressionCompiler {
  constructor(
    private readonly code: CodeBuffer,
    /** The variables whose cells a closure of this function holds. */
    private readonly upvalues: readonly LocalVariable[],
    private readonly compileFunction: (body: FunctionBody) => Prototype,
  ) {}

  /** Evaluates an expression into a register. It may use the free registers for intermediate results. */
  into(expression: Expression, at: number): void {
    const { code } = this;
    switch (expression.kind) {
      case 'constant':
        code.emit(Op.Move, at, code.constant(expression.value), 0, 0);
        return;
      case 'local':
      case 'upvalue': {
        const { kind, variable } = expression;
        const { storage, position } = variable;
        if (storage === 'chunk') code.emit(Op.GetChunkValue, at, position, 0, 0);
        else if (kind === 'upvalue') code.emit(Op.GetUpvalue, at, this.upvalues.indexOf(variable), 0, 0);
        else if (storage === 'cell') code.emit(Op.GetCell, at, position, 0, 0);
        else if (position !== at) code.emit(Op.Move, at, position, 0, 0);
        return;
      }
      case 'global':
        code.emit(Op.GetGlobal, at, code.constant(expression.name), 0, expression.line);
        return;
      case 'vararg':
        code.emit(Op.Vararg, at, 1, 0, expression.line);
        return;
      case 'index': {
        const { free } = code;
        const { object: source } = expression;
        const isGlobalField = source.kind === 'global' && expression.key.kind === 'constant';
        const object = isGlobalField ? code.reserve() : this.operand(source);
        if (isGlobalField) code.emit(Op.GetGlobal, object, code.constant(source.name), 1, source.line);
        const key = this.operand(expression.key);
        code.emit(Op.GetTable, at, object, key, expression.line, [null, nameOf(expression.object)]);
        code.free = free;
        return;
      }
      case 'binary':
        this.binary(expression, at);
        return;
      case 'negate':
      case 'not':
      case 'length':
        this.unary(expression, at);
        return;
      case 'call':
        this.callInto(expression, at);
        return;
      case 'single':
        this.into(expression.operand, at);
        return;
      case 'function':
        code.emit(
          Op.Closure,
          at,
          code.prototypes.push(this.compileFunction(expression.body)) - 1,
          0,
          expression.line,
        );
        return;
      case 'table':
        this.table(expression.items, at, expression.line);
        return;
      case 'and':
      case 'or':
        this.choice(expression, at);
        return;
      case 'comparison': {
        const whenTrue = this.jumpIf(expression, true);
        code.emit(Op.Move, at, code.constant(false), 0, expression.line);
        const end = code.emit(Op.Jump, 0, 0, 0, expression.line);
        code.patch(whenTrue);
        code.emit(Op.Move, at, code.constant(true), 0, expression.line);
        code.patch([end]);
      }
    }
  }

  /** Evaluates an expression to an operand: a constant, the register of a variable, or a new register. */
  operand(expression: Expression): number {
    if (expression.kind === 'constant') return this.code.constant(expression.value);
    return this.register(expression, false);
  }

  /** Evaluates an expression to a register: that of a variable, unless `copies` is true, or a new one. */
  register(expression: Expression, copies: boolean): number {
    if (!copies && expression.kind === 'local' && expression.variable.storage === 'register') {
      return expression.variable.position;
    }
    const at = this.code.reserve();
    this.into(expression, at);
    return at;
  }

  /** Evaluates a list to exactly `count` consecutive new registers and returns the first. */
  list(values: readonly Expression[], count: number, line: number): number {
    const { code } = this;
    const first = code.free;
    values.forEach((value, i) => {
      const missing = count - i;
      if (i === values.length - 1 && missing > 1 && isOpenEnded(value)) {
        this.open(value, missing);
        code.free = first;
        code.reserve(count);
      } else {
        this.into(value, code.reserve());
      }
    });
    const present = code.free - first;
    if (present < count) {
      code.emit(Op.LoadNil, code.reserve(count - present), count - present, 0, line);
    }
    code.free = first + count;
    return first;
  }

  /**
   * Evaluates a list to consecutive new registers. Returns whether the last expression adds all of its values.
   * @param moves receives a register and an operand for each value that the caller copies later
   */
  openList(values: readonly Expression[], moves: number[] | null = null): boolean {
    let isOpen = false;
    for (let i = 0; i < values.length; i++) {
      const value = values[i];
      isOpen = i === values.length - 1 && isOpenEnded(value);
      if (isOpen) this.open(value, -1);
      else if (moves !== null && isOperand(value)) moves.push(this.code.reserve(), this.operand(value));
      else this.into(value, this.code.reserve());
    }
    return isOpen;
  }

  /** Compiles a call whose results go to the registers from `at` on. `at` must be the last reserved register. */
  call(expression: CallExpression, resultCount: number, at: number): void {
    this.emitCall(Op.Call, expression, resultCount, at);
    this.code.free = at + 1;
  }

  tailCall(expression: CallExpression): void {
    const { code } = this;
    const at = code.reserve();
    this.emitCall(Op.TailCall, expression, -1, at);
    // Only a Lua function replaces this one. Other functions leave their results here, and they are returned.
    code.emit(Op.Return, at, -1, 0, expression.line);
  }

  /** Compiles a jump that is taken when the truth of the expression is `wanted`. Returns the jumps to patch. */
  jumpIf(expression: Expression, wanted: boolean): number[] {
    const { code } = this;
    switch (expression.kind) {
      case 'constant': {
        const isTrue = expression.value !== undefined && expression.value !== false;
        return isTrue === wanted ? [code.emit(Op.Jump, 0, 0, 0, 0)] : [];
      }
      case 'not':
        return this.jumpIf(expression.operand, !wanted);
      case 'and':
      case 'or': {
        // `and` is decided by one false operand, `or` by one true operand.
        const deciding = expression.kind === 'or';
        const chain = chainOf(expression);
        const operands = [chain[0].left].concat(chain.slice(0, -1).map(({ right }) => right));
        const decided = operands.flatMap((operand) => this.jumpIf(operand, deciding));
        const jumps = this.jumpIf(expression.right, wanted);
        if (wanted === deciding) return decided.concat(jumps);
        code.patch(decided);
        return jumps;
      }
      case 'comparison':
        return [this.comparison(expression, wanted)];
      default: {
        const { free } = code;
        const value = this.operand(expression);
        code.free = free;
        return [code.emit(wanted ? Op.JumpIfTrue : Op.JumpIfFalse, value, 0, 0, 0)];
      }
    }
  }

  private comparison(expression: Extract<Expression, { kind: 'comparison' }>, wanted: boolean): number {
    const { code } = this;
    const { operator, line } = expression;
    const { free } = code;
    const left = this.operand(expression.left);
    const right = this.operand(expression.right);
    code.free = free;
    switch (operator) {
      case '==':
      case '~=': {
        const op = (operator === '==') === wanted ? Op.JumpIfEqual : Op.JumpIfNotEqual;
        return code.emit(op, left, right, 0, line);
      }
      case '<':
        return code.emit(wanted ? Op.JumpIfLess : Op.JumpIfNotLess, left, right, 0, line);
      case '>':
        return code.emit(wanted ? Op.JumpIfLess : Op.JumpIfNotLess, right, left, 0, line);
      case '<=':
        return code.emit(wanted ? Op.JumpIfLessEqual : Op.JumpIfNotLessEqual, left, right, 0, line);
      case '>=':
        return code.emit(wanted ? Op.JumpIfLessEqual : Op.JumpIfNotLessEqual, right, left, 0, line);
    }
  }

  private binary(expression: Extract<Expression, { kind: 'binary' }>, at: number): void {
    const { code } = this;
    const { free } = code;
    const chain = chainOf(expression);
    let left = this.operand(chain[0].left);
    for (const link of chain) {
      const right = this.operand(link.right);
      code.free = free;
      const result = link === expression ? at : code.reserve();
      const names = [null, nameOf(link.left), nameOf(link.right)];
      code.emit(BINARY_OPERATION[link.operator], result, left, right, link.line, names);
      left = result;
    }
  }

  private unary(expression: Extract<Expression, { kind: 'not' | 'negate' | 'length' }>, at: number): void {
    const { code } = this;
    const { free } = code;
    const op = expression.kind === 'not' ? Op.Not : expression.kind === 'negate' ? Op.Negate : Op.Length;
    const operand = this.operand(expression.operand);
    code.emit(op, at, operand, 0, expression.line, [null, nameOf(expression.operand)]);
    code.free = free;
  }

  /** Compiles `and` and `or` as values. The right operand is evaluated only if the left one does not decide. */
  private choice(expression: Extract<Expression, { kind: 'and' | 'or' }>, at: number): void {
    const { code } = this;
    const chain = chainOf(expression);
    const op = expression.kind === 'or' ? Op.JumpIfTrue : Op.JumpIfFalse;
    const ends: number[] = [];
    this.into(chain[0].left, at);
    for (const { right, line } of chain) {
      ends.push(code.emit(op, at, 0, 0, line));
      this.into(right, at);
    }
    code.patch(ends);
  }

  private callInto(expression: CallExpression, at: number): void {
    const { code } = this;
    if (at === code.free - 1) {
      this.call(expression, 1, at);
      return;
    }
    const { free } = code;
    const base = code.reserve();
    this.call(expression, 1, base);
    code.emit(Op.Move, at, base, 0, expression.line);
    code.free = free;
  }

  /** The call itself loads the operands that the evaluation of other arguments cannot change. */
  private emitCall(op: Op, expression: CallExpression, resultCount: number, at: number): void {
    const { code } = this;
    const { target, method, args, line } = expression;
    const moves: number[] = [];
    const chunkValue = method === null ? constantChunkValue(target) : -1;
    if (method === null) {
      if (isOperand(target)) moves.push(at, this.operand(target));
      else if (chunkValue < 0) this.into(target, at);
    } else {
      const object = this.register(target, false);
      code.emit(Op.Self, at, object, code.constant(method), line, [null, nameOf(target)]);
      code.free = at + 1;
      code.reserve();
    }
    const argumentCount = this.openList(args, moves) ? -1 : args.length + (method === null ? 0 : 1);
    const position = code.emit(op, at, argumentCount, resultCount, line, [calledName(expression)]);
    code.addOperandList(position, chunkValue, moves);
  }

  private open(expression: Expression, count: number): void {
    const { code } = this;
    const at = code.reserve();
    if (expression.kind === 'call') this.call(expression, count, at);
    else code.emit(Op.Vararg, at, count, 0, 0);
    if (count > 0) {
      code.free = at;
      code.reserve(count);
    }
  }

  private table(items: readonly TableItem[], at: number, line: number): void {
    const { code } = this;
    const { free } = code;
    // The elements are collected in the registers after that of the table.
    const table = at === free - 1 ? at : code.reserve();
    code.emit(Op.NewTable, table, 0, 0, line);
    let pending = 0;
    let next = 1;
    const store = (count: number): void => {
      code.emit(Op.SetList, table, count, next, line);
      next += pending;
      pending = 0;
      code.free = table + 1;
    };
    items.forEach((item, i) => {
      if (item.kind === 'entry') {
        const mark = code.free;
        const key = this.operand(item.key);
        const value = this.operand(item.value);
        code.emit(Op.SetTable, table, key, value, line);
        code.free = mark;
      } else if (i === items.length - 1 && isOpenEnded(item.value)) {
        this.open(item.value, -1);
        store(-1);
      } else {
        this.into(item.value, code.reserve());
        if (++pending === LIST_BATCH) store(pending);
      }
    });
    if (pending > 0) store(pending);
    if (table !== at) code.emit(Op.Move, at, table, 0, line);
    code.free = free;
  }
}

/** The operations of `a + b - c` or `a or b or c`, the innermost first. A loop over them needs no recursion. */
function chainOf<Link extends Extract<Expression, { left: Expression }>>(outermost: Link): Link[] {
  const chain = [outermost];
  for (let link = outermost; link.left.kind === outermost.kind; chain.push(link)) link = link.left as Link;
  return chain.reverse();
}

/** Whether an instruction can read the value where it is. */
function isOperand(expression: Expression): boolean {
  return (
    expression.kind === 'constant' ||
    (expression.kind === 'local' && expression.variable.storage === 'register')
  );
}

/** The index of a value of the chunk that never changes; -1 for any other expression. */
function constantChunkValue(expression: Expression): number {
  if (expression.kind !== 'local' && expression.kind !== 'upvalue') return -1;
  const { storage, isAssigned, position } = expression.variable;
  return storage === 'chunk' && !isAssigned ? position : -1;
}

function isOpenEnded(expression: Expression): boolean {
  return expression.kind === 'call' || expression.kind === 'vararg';
}

export function nameOf(expression: Expression): OperandName | null {
  switch (expression.kind) {
    case 'local':
    case 'upvalue':
      return { kind: expression.kind, name: expression.variable.name };
    case 'global':
      return { kind: 'global', name: expression.name };
    case 'index': {
      const { key } = expression;
      const isNamed = key.kind === 'constant' && typeof key.value === 'string';
      return { kind: 'field', name: isNamed ? String(key.value) : '?' };
    }
    case 'single':
      return nameOf(expression.operand);
    default:
      return null;
  }
}

function calledName({ target, method }: CallExpression): OperandName | null {
  return method === null ? nameOf(target) : { kind: 'method', name: method };
}
