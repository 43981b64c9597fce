/** The syntax tree of Lua source. Names are already resolved to variables. */

export interface LocalVariable {
  readonly name: string;
  /** Declared in the outermost block of the chunk, so it exists once in each run of the chunk. */
  readonly isOutermost: boolean;
  /** Whether an inner function uses the variable. Known after its scope has been parsed. */
  isCaptured: boolean;
  /** Whether the variable gets another value after its declaration. Known after its scope has been parsed. */
  isAssigned: boolean;
  /** The assignments to the variable and its readings, except those that only call it. */
  usesBesidesCalls: number;
  /** Set by the compiler: the value is in a register, in the cell that a register holds, or among the chunk's values. */
  storage: 'register' | 'cell' | 'chunk';
  /** Set by the compiler: the number of the register, or the index among the chunk's values. */
  position: number;
}

export type BinaryOperator = '+' | '-' | '*' | '/' | '%' | '^' | '..';
export type Comparison = '==' | '~=' | '<' | '<=' | '>' | '>=';

export type Expression =
  | { readonly kind: 'constant'; readonly value: undefined | boolean | number | string }
  | { readonly kind: 'vararg'; readonly line: number }
  | { readonly kind: 'local'; readonly variable: LocalVariable }
  | { readonly kind: 'upvalue'; readonly variable: LocalVariable }
  | { readonly kind: 'global'; readonly name: string; readonly line: number }
  | { readonly kind: 'index'; readonly object: Expression; readonly key: Expression; readonly line: number }
  | CallExpression
  | { readonly kind: 'function'; readonly body: FunctionBody; readonly line: number }
  | { readonly kind: 'table'; readonly items: readonly TableItem[]; readonly line: number }
  | {
      readonly kind: 'binary';
      readonly operator: BinaryOperator;
      readonly left: Expression;
      readonly right: Expression;
      readonly line: number;
    }
  | {
      readonly kind: 'comparison';
      readonly operator: Comparison;
      readonly left: Expression;
      readonly right: Expression;
      readonly line: number;
    }
  | {
      readonly kind: 'and' | 'or';
      readonly left: Expression;
      readonly right: Expression;
      readonly line: number;
    }
  | { readonly kind: 'not' | 'negate' | 'length'; readonly operand: Expression; readonly line: number }
  /** An expression in parentheses, which gives exactly one value. */
  | { readonly kind: 'single'; readonly operand: Expression };

export interface CallExpression {
  readonly kind: 'call';
  readonly target: Expression;
  /** The method's name in `target:method(...)`, otherwise null. */
  readonly method: string | null;
  readonly args: readonly Expression[];
  readonly line: number;
}

export type TableItem =
  | { readonly kind: 'element'; readonly value: Expression }
  | { readonly kind: 'entry'; readonly key: Expression; readonly value: Expression };

export type Assignable = Extract<Expression, { kind: 'local' | 'upvalue' | 'global' | 'index' }>;

export type Statement =
  | {
      readonly kind: 'local';
      readonly variables: readonly LocalVariable[];
      readonly values: readonly Expression[];
      readonly line: number;
    }
  | {
      readonly kind: 'local-function';
      readonly variable: LocalVariable;
      readonly body: FunctionBody;
      readonly line: number;
    }
  | {
      readonly kind: 'assign';
      readonly targets: readonly Assignable[];
      readonly values: readonly Expression[];
      readonly line: number;
    }
  | { readonly kind: 'call'; readonly call: CallExpression }
  | { readonly kind: 'do'; readonly body: Block }
  | { readonly kind: 'while'; readonly condition: Expression; readonly body: Block; readonly line: number }
  | { readonly kind: 'repeat'; readonly body: Block; readonly condition: Expression; readonly line: number }
  | {
      readonly kind: 'if';
      readonly branches: readonly Branch[];
      readonly otherwise: Block | null;
      readonly line: number;
    }
  | {
      readonly kind: 'numeric-for';
      readonly variable: LocalVariable;
      readonly start: Expression;
      readonly limit: Expression;
      readonly step: Expression | null;
      readonly body: Block;
      readonly line: number;
    }
  | {
      readonly kind: 'generic-for';
      readonly variables: readonly LocalVariable[];
      readonly values: readonly Expression[];
      readonly body: Block;
      readonly line: number;
    }
  | { readonly kind: 'return'; readonly values: readonly Expression[]; readonly line: number }
  | { readonly kind: 'break'; readonly line: number };

export interface Branch {
  readonly condition: Expression;
  readonly body: Block;
}

export type Block = readonly Statement[];

export interface FunctionBody {
  /** Identifies the function in its source. The chunk has 0. */
  readonly number: number;
  readonly parameters: readonly LocalVariable[];
  readonly isVararg: boolean;
  /** The variable `arg` of Lua 5.0, which vararg functions still have. */
  readonly argVariable: LocalVariable | null;
  /** Whether `arg` holds the extra arguments. It is nil in a function that uses `...`. */
  readonly fillsArg: boolean;
  readonly body: Block;
  /** The variables of enclosing functions that this function or its inner ones use. */
  readonly upvalues: readonly LocalVariable[];
  readonly line: number;
  readonly endLine: number;
}
