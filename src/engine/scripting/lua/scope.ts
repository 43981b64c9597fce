/** Resolves names to variables while a function is parsed. */
import type { Lexer } from './lexer.js';
import type { Expression, LocalVariable } from './syntax.js';

/** Lua's own limits. */
const MAX_LOCALS = 200;
const MAX_UPVALUES = 60;

export class FunctionScope {
  readonly upvalues: LocalVariable[] = [];
  isVararg = false;
  usesVarargs = false;
  private readonly active: LocalVariable[] = [];
  private readonly blockStarts: number[] = [];

  constructor(
    readonly parent: FunctionScope | null,
    /** The line of the function, or 0 for the whole chunk. */
    private readonly line: number,
    private readonly lexer: Lexer,
  ) {}

  openBlock(): void {
    this.blockStarts.push(this.active.length);
  }

  closeBlock(): void {
    this.active.length = this.blockStarts.pop() ?? 0;
  }

  /** Creates a variable that is not in scope before {@link activate}: in `local x = x` the second `x` is the outer one. */
  variable(name: string): LocalVariable {
    const isOutermost = this.parent === null && this.blockStarts.length === 1;
    return {
      name,
      isOutermost,
      isCaptured: false,
      isAssigned: false,
      usesBesidesCalls: 0,
      storage: 'register',
      position: -1,
    };
  }

  activate(variables: readonly LocalVariable[]): void {
    if (this.active.length + variables.length > MAX_LOCALS) this.failAtLimit(MAX_LOCALS, 'local variables');
    for (const variable of variables) this.active.push(variable);
  }

  resolve(name: string, line: number): Expression & { kind: 'local' | 'upvalue' | 'global' } {
    const local = this.findLocal(name);
    const variable = local ?? this.findUpvalue(name);
    if (variable === null) return { kind: 'global', name, line };
    variable.usesBesidesCalls++;
    return { kind: local === null ? 'upvalue' : 'local', variable };
  }

  /** Undoes the use that {@link resolve} has counted, because the expression is only called. */
  recordCall(target: Expression): void {
    if (target.kind === 'local' || target.kind === 'upvalue') target.variable.usesBesidesCalls--;
  }

  recordAssignment(target: Expression): void {
    if (target.kind === 'local' || target.kind === 'upvalue') target.variable.isAssigned = true;
  }

  private findLocal(name: string): LocalVariable | null {
    for (let i = this.active.length - 1; i >= 0; i--) {
      if (this.active[i].name === name) return this.active[i];
    }
    return null;
  }

  private findUpvalue(name: string): LocalVariable | null {
    const { parent, upvalues } = this;
    if (parent === null) return null;
    const variable = parent.findLocal(name) ?? parent.findUpvalue(name);
    if (variable === null || upvalues.includes(variable)) return variable;
    variable.isCaptured = true;
    if (upvalues.push(variable) > MAX_UPVALUES) this.failAtLimit(MAX_UPVALUES, 'upvalues');
    return variable;
  }

  private failAtLimit(limit: number, what: string): never {
    const where = this.line === 0 ? 'main function' : `function at line ${this.line}`;
    this.lexer.fail(`${where} has more than ${limit} ${what}`);
  }
}
