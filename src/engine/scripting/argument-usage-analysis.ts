/**
 * Finds the arguments whose bytes a script reads. The script only measures the other arguments or passes them to `redis.call`, so they need
 * no Lua string (forwarded-argument.ts). Any use that is not recognized here counts as a read.
 */
import { parse } from './lua/parser.js';
import { isStackOverflow } from './lua/stack-overflow.js';
import type {
  Block,
  CallExpression,
  Expression,
  FunctionBody,
  LocalVariable,
  Statement,
} from './lua/syntax.js';
import { API_NAMES } from './redis-api.js';

/** The indexes in the list of arguments, from 1. */
export type ArgumentReads = ReadonlySet<number> | 'all';

/** These globals give no access to other globals, and load no further code. */
const HARMLESS_GLOBALS: ReadonlySet<string> = new Set([
  ...API_NAMES,
  'KEYS',
  'ARGV',
  ...'assert error ipairs next pairs pcall select setmetatable tonumber tostring type unpack'.split(' '),
  ...'bit cjson cmsgpack math os string struct table'.split(' '),
]);

/**
 * @param source has been compiled without an error
 * @param functionNumber 0 for a script, whose list is `ARGV`. The list of a library's function is its second parameter.
 */
export function findArgumentReads(source: string, functionNumber: number): ArgumentReads {
  try {
    return new ReadFinder(functionNumber).find(parse(source, '', Infinity));
  } catch (error) {
    if (isStackOverflow(error)) return 'all';
    throw error;
  }
}

class ReadFinder {
  private readonly reads = new Set<number>();
  private readsAll = false;
  /** The list of a library's function. */
  private parameter: LocalVariable | null = null;
  /** The variables that hold an argument, with the expression of its index. */
  private readonly holders = new Map<LocalVariable, Expression>();
  /** The variables that hold `redis.call` or `redis.pcall`. */
  private readonly callers = new Set<LocalVariable>();

  constructor(private readonly functionNumber: number) {}

  find(chunk: FunctionBody): ArgumentReads {
    this.visitBlock(chunk.body);
    return this.readsAll || (this.functionNumber !== 0 && this.parameter === null) ? 'all' : this.reads;
  }

  private visitFunction({ number, parameters, body }: FunctionBody): void {
    // A closure could use a captured variable after the end of the call.
    if (number === this.functionNumber && parameters.at(1)?.isCaptured === false)
      this.parameter = parameters[1];
    this.visitBlock(body);
  }

  private visitBlock(block: Block): void {
    for (const statement of block) this.visitStatement(statement);
  }

  private visitStatement(statement: Statement): void {
    switch (statement.kind) {
      case 'local':
        return statement.values.forEach((value, index) => this.declare(statement.variables.at(index), value));
      case 'local-function':
        return this.visitFunction(statement.body);
      case 'assign':
        return this.visitAll([
          ...statement.targets.flatMap((each) => (each.kind === 'index' ? [each.object, each.key] : each)),
          ...statement.values,
        ]);
      case 'call':
        return this.visit(statement.call);
      case 'do':
        return this.visitBlock(statement.body);
      case 'while':
        this.visit(statement.condition);
        return this.visitBlock(statement.body);
      case 'repeat':
        this.visitBlock(statement.body);
        return this.visit(statement.condition);
      case 'if':
        for (const { condition, body } of statement.branches) {
          this.visit(condition);
          this.visitBlock(body);
        }
        return this.visitBlock(statement.otherwise ?? []);
      case 'numeric-for':
        this.visitAll([statement.start, statement.limit, statement.step ?? []].flat());
        return this.visitBlock(statement.body);
      case 'generic-for':
        this.visitAll(statement.values);
        return this.visitBlock(statement.body);
      case 'return':
        return this.visitAll(statement.values);
      default:
        statement.kind satisfies 'break';
    }
  }

  private declare(variable: LocalVariable | undefined, value: Expression): void {
    if (variable === undefined || variable.isAssigned) return this.visit(value);
    if (this.isCaller(value)) this.callers.add(variable);
    if (value.kind !== 'index' || !this.isList(value.object) || variable.isCaptured) return this.visit(value);
    this.holders.set(variable, value.key);
    this.visit(value.key);
  }

  private visitAll(expressions: readonly Expression[]): void {
    for (const expression of expressions) this.visit(expression);
  }

  /** Visits an expression whose value the script may use in any way. */
  private visit(expression: Expression): void {
    this.readsAll ||= this.isList(expression);
    switch (expression.kind) {
      case 'global':
        this.readsAll ||= !HARMLESS_GLOBALS.has(expression.name);
        return;
      case 'local':
        return this.recordRead(this.holders.get(expression.variable));
      case 'index':
        if (this.isList(expression.object)) this.recordRead(expression.key);
        else this.visit(expression.object);
        return this.visit(expression.key);
      case 'call':
        this.visit(expression.target);
        if (expression.method !== null || !this.isCaller(expression.target))
          return this.visitAll(expression.args);
        return expression.args.forEach((each) => this.visitUnread(each));
      case 'function':
        return this.visitFunction(expression.body);
      case 'table':
        return this.visitAll(
          expression.items.flatMap((item) => (item.kind === 'entry' ? [item.key, item.value] : item.value)),
        );
      case 'binary':
      case 'and':
      case 'or':
        return this.visitAll([expression.left, expression.right]);
      case 'comparison':
        if (!testsPresence(expression)) return this.visitAll([expression.left, expression.right]);
        return this.visitUnread(expression.left);
      case 'length':
        return this.isList(expression.operand) ? undefined : this.visitUnread(expression.operand);
      case 'not':
      case 'negate':
      case 'single':
        return this.visit(expression.operand);
      default:
        expression.kind satisfies 'constant' | 'vararg' | 'upvalue';
    }
  }

  /** Visits an expression whose bytes the script does not need. */
  private visitUnread(expression: Expression): void {
    if (expression.kind === 'index' && this.isList(expression.object)) this.visit(expression.key);
    else if (expression.kind === 'call' && this.unpacksList(expression))
      this.visitAll(expression.args.slice(1));
    else if (expression.kind !== 'local' || !this.holders.has(expression.variable)) this.visit(expression);
  }

  private recordRead(index: Expression | undefined): void {
    if (index?.kind === 'constant' && typeof index.value === 'number') this.reads.add(index.value);
    else this.readsAll ||= index !== undefined;
  }

  private isList(expression: Expression): boolean {
    if (this.functionNumber === 0) return isGlobal(expression, 'ARGV');
    return expression.kind === 'local' && expression.variable === this.parameter;
  }

  private unpacksList({ target, method, args }: CallExpression): boolean {
    return isGlobal(target, 'unpack') && method === null && args.length > 0 && this.isList(args[0]);
  }

  private isCaller(expression: Expression): boolean {
    if (expression.kind === 'local' || expression.kind === 'upvalue')
      return this.callers.has(expression.variable);
    if (expression.kind !== 'index') return false;
    const { object, key } = expression;
    const isCallName = key.kind === 'constant' && (key.value === 'call' || key.value === 'pcall');
    return isCallName && API_NAMES.some((name) => isGlobal(object, name));
  }
}

/** Whether a comparison only tests for nil or an empty string, which a large argument never is. */
function testsPresence({ operator, right }: Expression & { kind: 'comparison' }): boolean {
  const isAbsence = right.kind === 'constant' && (right.value === undefined || right.value === '');
  return isAbsence && (operator === '==' || operator === '~=');
}

function isGlobal(expression: Expression, name: string): boolean {
  return expression.kind === 'global' && expression.name === name;
}
