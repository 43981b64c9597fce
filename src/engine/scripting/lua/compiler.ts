/**
 * Compiles statements to instructions. expression-compiler.ts compiles expressions.
 *
 * Captured top-level variables share one array per run. A top-level function that is only called gets its closure at compile time,
 * because queue scripts declare dozens and call few. A call instruction loads its constant and local arguments itself, and a field of a
 * global (`KEYS[1]`, `redis.call`) takes one step.
 */
import { CodeBuffer } from './code-buffer.js';
import { LuaSyntaxError } from './error.js';
import { ExpressionCompiler, nameOf } from './expression-compiler.js';
import { Closure, type Prototype } from './function.js';
import { Op } from './interpreter.js';
import { chunkDisplayName } from './lexer.js';
import { parse } from './parser.js';
import { isStackOverflow } from './stack-overflow.js';
import type { Assignable, Block, Expression, FunctionBody, LocalVariable, Statement } from './syntax.js';

/** The memory that a token takes while it is compiled, in the tree and as instructions. */
const TOKEN_BYTES = 200;
/** The instructions of more tokens could exceed V8's longest array. */
const MAX_TOKENS = 2 ** 23;

/**
 * @param limitBytes the memory that the compiler may take
 * @throws LuaSyntaxError
 */
export function compile(source: string, chunkName: string, limitBytes = Infinity): Prototype {
  const maxTokens = Math.min(MAX_TOKENS, limitBytes / TOKEN_BYTES);
  try {
    return new StatementCompiler(parse(source, chunkName, maxTokens), chunkName).compile([]);
  } catch (error) {
    // The parser limits brackets, but not chains such as `a.b.c` and `f()()`.
    if (isStackOverflow(error))
      throw new LuaSyntaxError(`${chunkDisplayName(chunkName)}: chunk has too many syntax levels`);
    throw error;
  }
}

/** The target of an assignment after its object and key have been evaluated to registers. */
type EvaluatedTarget =
  | { readonly kind: 'local' | 'upvalue'; readonly variable: LocalVariable }
  | { readonly kind: 'global'; readonly name: string }
  | {
      readonly kind: 'element';
      readonly object: number;
      readonly key: number;
      readonly expression: Assignable;
    };

class StatementCompiler {
  private readonly code = new CodeBuffer();
  private readonly expressions: ExpressionCompiler;
  /** The variables whose cells a closure of this function holds. */
  private readonly upvalues: readonly LocalVariable[];
  /** The `break` jumps of each loop around the current statement. The innermost loop is the last. */
  private readonly breaks: number[][] = [];

  constructor(
    private readonly body: FunctionBody,
    private readonly chunkName: string,
  ) {
    this.upvalues = body.upvalues.filter(({ storage }) => storage === 'cell');
    this.expressions = new ExpressionCompiler(this.code, this.upvalues, (inner) => this.innerFunction(inner));
  }

  compile(outerUpvalues: readonly LocalVariable[]): Prototype {
    const { code, body } = this;
    for (const parameter of body.parameters) {
      parameter.position = code.reserve();
    }
    for (const parameter of body.parameters) this.shareIfCaptured(parameter, body.line);
    if (body.argVariable !== null) this.makeArgTable(body.argVariable);
    this.block(body.body);
    code.emit(Op.Return, 0, 0, 0, body.endLine);
    return code.finish({
      chunkName: this.chunkName,
      number: body.number,
      parameterCount: body.parameters.length,
      isVararg: body.isVararg,
      upvalues: this.upvalues.map((variable) => {
        const index = outerUpvalues.indexOf(variable);
        return index === -1
          ? { fromRegister: true, index: variable.position }
          : { fromRegister: false, index };
      }),
    });
  }

  private innerFunction(body: FunctionBody): Prototype {
    return new StatementCompiler(body, this.chunkName).compile(this.upvalues);
  }

  private block(statements: Block): void {
    const { code } = this;
    const { free } = code;
    for (const statement of statements) {
      this.statement(statement);
    }
    code.free = free;
  }

  private statement(statement: Statement): void {
    const { code, expressions } = this;
    switch (statement.kind) {
      case 'local':
        this.localStatement(statement.variables, statement.values, statement.line);
        return;
      case 'local-function':
        this.localFunction(statement.variable, statement.body, statement.line);
        return;
      case 'assign':
        this.assignment(statement.targets, statement.values, statement.line);
        return;
      case 'call': {
        const { free } = code;
        expressions.call(statement.call, 0, code.reserve());
        code.free = free;
        return;
      }
      case 'do':
        this.block(statement.body);
        return;
      case 'while': {
        const start = code.nextPosition;
        const exits = expressions.jumpIf(statement.condition, false);
        this.loop(statement.body);
        code.emit(Op.Jump, 0, 0, start, statement.line);
        code.patch(exits);
        this.endLoop();
        return;
      }
      case 'repeat':
        this.repeat(statement.body, statement.condition);
        return;
      case 'if':
        this.ifStatement(statement);
        return;
      case 'numeric-for':
        this.numericFor(statement);
        return;
      case 'generic-for':
        this.genericFor(statement);
        return;
      case 'return':
        this.returnStatement(statement.values, statement.line);
        return;
      case 'break':
        this.breaks[this.breaks.length - 1].push(code.emit(Op.Jump, 0, 0, 0, statement.line));
        return;
    }
  }

  private localStatement(
    variables: readonly LocalVariable[],
    values: readonly Expression[],
    line: number,
  ): void {
    const first = this.expressions.list(values, variables.length, line);
    variables.forEach((variable, i) => {
      variable.position = first + i;
      this.shareIfCaptured(variable, line);
    });
    this.code.free = first + variables.length;
  }

  private localFunction(variable: LocalVariable, body: FunctionBody, line: number): void {
    const { code } = this;
    if (variable.isOutermost && variable.usesBesidesCalls === 0) {
      // The function needs no cell, and the script cannot compare or keep it. So one closure serves all runs of the chunk.
      this.moveToChunk(variable, line);
      const prototype = this.innerFunction(body);
      code.prototypes.push(prototype);
      code.chunkValues[variable.position] = new Closure(prototype, []);
      return;
    }
    const value = { kind: 'function', body, line } as const;
    if (variable.isCaptured) {
      // The function may capture its own variable.
      this.localStatement([variable], [], line);
      this.assignment([{ kind: 'local', variable }], [value], line);
    } else this.localStatement([variable], [value], line);
  }

  private assignment(targets: readonly Assignable[], values: readonly Expression[], line: number): void {
    const { code, expressions } = this;
    const { free } = code;
    if (targets.length === 1 && values.length === 1) {
      const [target] = targets;
      const [value] = values;
      if (target.kind === 'local' && target.variable.storage === 'register' && isWrittenLast(value)) {
        expressions.into(value, target.variable.position);
      } else {
        const evaluated = this.evaluateTarget(target, false);
        this.store(evaluated, expressions.operand(value), line);
      }
    } else {
      const evaluated = targets.map((target) => this.evaluateTarget(target, true));
      const first = expressions.list(values, targets.length, line);
      for (let i = evaluated.length - 1; i >= 0; i--) this.store(evaluated[i], first + i, line);
    }
    code.free = free;
  }

  /** @param copies whether local variables are copied, because the same statement may assign to them */
  private evaluateTarget(target: Assignable, copies: boolean): EvaluatedTarget {
    const { expressions } = this;
    if (target.kind !== 'index') return target;
    const object = expressions.register(target.object, copies);
    const key =
      copies && target.key.kind === 'local'
        ? expressions.register(target.key, true)
        : expressions.operand(target.key);
    return { kind: 'element', object, key, expression: target };
  }

  private store(target: EvaluatedTarget, value: number, line: number): void {
    const { code } = this;
    switch (target.kind) {
      case 'local':
      case 'upvalue': {
        const { kind, variable } = target;
        const { storage, position } = variable;
        if (storage === 'chunk') code.emit(Op.SetChunkValue, position, value, 0, line);
        else if (kind === 'upvalue')
          code.emit(Op.SetUpvalue, this.upvalues.indexOf(variable), value, 0, line);
        else code.emit(storage === 'cell' ? Op.SetCell : Op.Move, position, value, 0, line);
        return;
      }
      case 'global':
        code.emit(Op.SetGlobal, code.constant(target.name), value, 0, line);
        return;
      case 'element': {
        const { expression } = target;
        const object = expression.kind === 'index' ? nameOf(expression.object) : null;
        code.emit(Op.SetTable, target.object, target.key, value, line, [object]);
      }
    }
  }

  /** Compiles the body of a loop. {@link endLoop} sets the target of its `break` jumps. */
  private loop(body: Block): void {
    this.breaks.push([]);
    this.block(body);
  }

  private endLoop(): void {
    this.code.patch(this.breaks.pop() ?? []);
  }

  private repeat(body: Block, condition: Expression): void {
    const { code, expressions } = this;
    const { free } = code;
    const start = code.nextPosition;
    this.breaks.push([]);
    for (const statement of body) this.statement(statement);
    code.patch(expressions.jumpIf(condition, false), start);
    code.free = free;
    this.endLoop();
  }

  private ifStatement({ branches, otherwise, line }: Extract<Statement, { kind: 'if' }>): void {
    const { code, expressions } = this;
    const exits: number[] = [];
    branches.forEach(({ condition, body }, i) => {
      const skips = expressions.jumpIf(condition, false);
      this.block(body);
      const isLast = i === branches.length - 1 && otherwise === null;
      if (!isLast) exits.push(code.emit(Op.Jump, 0, 0, 0, line));
      code.patch(skips);
    });
    if (otherwise !== null) this.block(otherwise);
    code.patch(exits);
  }

  private numericFor(statement: Extract<Statement, { kind: 'numeric-for' }>): void {
    const { code, expressions } = this;
    const { variable, start, limit, step, body, line } = statement;
    const { free } = code;
    const base = expressions.list([start, limit, step ?? { kind: 'constant', value: 1 }], 3, line);
    variable.position = code.reserve();
    const prepare = code.emit(Op.ForPrepare, base, 0, 0, line);
    const bodyStart = code.nextPosition;
    this.shareIfCaptured(variable, line);
    this.loop(body);
    code.patch([prepare]);
    code.emit(Op.ForLoop, base, 0, bodyStart, line);
    this.endLoop();
    code.free = free;
  }

  private genericFor(statement: Extract<Statement, { kind: 'generic-for' }>): void {
    const { code, expressions } = this;
    const { variables, values, body, line } = statement;
    const { free } = code;
    const base = expressions.list(values, 3, line);
    const first = code.reserve(Math.max(variables.length, 3));
    variables.forEach((variable, i) => (variable.position = first + i));
    code.free = first + variables.length;
    const entry = code.emit(Op.Jump, 0, 0, 0, line);
    const bodyStart = code.nextPosition;
    for (const variable of variables) this.shareIfCaptured(variable, line);
    this.loop(body);
    code.patch([entry]);
    code.emit(Op.ForCall, base, variables.length, 0, line);
    code.emit(Op.ForNext, base, 0, bodyStart, line);
    this.endLoop();
    code.free = free;
  }

  private returnStatement(values: readonly Expression[], line: number): void {
    const { code, expressions } = this;
    const { free } = code;
    const [value] = values;
    if (values.length === 1 && value.kind === 'call') {
      expressions.tailCall(value);
    } else if (values.length === 1 && value.kind !== 'vararg') {
      code.emit(Op.Return, expressions.register(value, false), 1, 0, line);
    } else {
      const isOpen = expressions.openList(values);
      code.emit(Op.Return, free, isOpen ? -1 : values.length, 0, line);
    }
    code.free = free;
  }

  /** Moves the first value of a variable from its register to a place that inner functions can reach. */
  private shareIfCaptured(variable: LocalVariable, line: number): void {
    if (!variable.isCaptured) return;
    const register = variable.position;
    if (variable.isOutermost) {
      this.moveToChunk(variable, line);
      this.code.emit(Op.SetChunkValue, variable.position, register, 0, line);
      // The register would keep the first value in memory.
      this.code.emit(Op.LoadNil, register, 1, 0, line);
    } else {
      variable.storage = 'cell';
      this.code.emit(Op.NewCell, register, 0, 0, line);
    }
  }

  private moveToChunk(variable: LocalVariable, line: number): void {
    const { code } = this;
    if (code.chunkValues.length === 0) code.emit(Op.NewChunkValues, 0, 0, 0, line);
    variable.storage = 'chunk';
    variable.position = code.chunkValues.push(undefined) - 1;
  }

  /** Creates the variable `arg` of Lua 5.0, which vararg functions of Lua 5.1 still have. */
  private makeArgTable(variable: LocalVariable): void {
    const { code, body } = this;
    variable.position = code.reserve();
    if (!body.fillsArg) {
      code.emit(Op.LoadNil, variable.position, 1, 0, body.line);
      this.shareIfCaptured(variable, body.line);
      return;
    }
    const count = code.reserve();
    code.emit(Op.NewTable, variable.position, 0, 0, body.line);
    code.emit(Op.Vararg, count, -1, 0, body.line);
    code.emit(Op.SetList, variable.position, -1, 1, body.line);
    code.emit(Op.Length, count, variable.position, 0, body.line);
    code.emit(Op.SetTable, variable.position, code.constant('n'), count, body.line);
    code.free = count;
    this.shareIfCaptured(variable, body.line);
  }
}

/** Whether an expression reads all operands before it writes its result, so that the target may be one of them. */
function isWrittenLast({ kind }: Expression): boolean {
  return (
    kind === 'constant' ||
    kind === 'local' ||
    kind === 'upvalue' ||
    kind === 'global' ||
    kind === 'index' ||
    kind === 'binary' ||
    kind === 'negate' ||
    kind === 'not' ||
    kind === 'length'
  );
}
