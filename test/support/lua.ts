/** Runs Lua source in a machine without the libraries of Redis, for tests of the language. */
import { compile } from '../../src/engine/scripting/lua/compiler.js';
import { LuaError } from '../../src/engine/scripting/lua/error.js';
import { Closure } from '../../src/engine/scripting/lua/function.js';
import { Heap } from '../../src/engine/scripting/lua/heap.js';
import { openBase, plainText } from '../../src/engine/scripting/lua/library/base.js';
import { openCoroutines } from '../../src/engine/scripting/lua/library/coroutines.js';
import { openMath, ScriptRandom } from '../../src/engine/scripting/lua/library/math.js';
import { openStrings } from '../../src/engine/scripting/lua/library/strings.js';
import { openTables } from '../../src/engine/scripting/lua/library/tables.js';
import { Machine } from '../../src/engine/scripting/lua/machine.js';
import { LuaTable } from '../../src/engine/scripting/lua/table.js';
import type { LuaValue } from '../../src/engine/scripting/lua/value.js';

export class LuaRunner {
  readonly machine: Machine;
  /** The number of slices of the last script. */
  slices = 0;

  /** @param workPerSlice the units of work after which the machine stops */
  constructor(
    private readonly workPerSlice = 1000,
    memoryLimitBytes = 64 * 1024 * 1024,
  ) {
    this.machine = new Machine(new Heap(memoryLimitBytes), () => []);
    openBase(this.machine);
    openStrings(this.machine);
    openTables(this.machine);
    openMath(this.machine, new ScriptRandom(1));
    openCoroutines(this.machine);
  }

  /** Runs a chunk. Returns its results as text, or the text of its error. */
  run(source: string): string {
    try {
      this.machine.start(new Closure(compile(source, '@script'), []), []);
      for (this.slices = 1; !this.machine.run(this.workPerSlice); this.slices++);
      return this.machine.results.map((value) => this.show(value)).join(' ');
    } catch (error) {
      if (error instanceof LuaError) return `error: ${this.show(error.value)}`;
      return `error: ${(error as Error).message}`;
    }
  }

  private show(value: LuaValue): string {
    if (!(value instanceof LuaTable)) return plainText(this.machine, value);
    const items: string[] = [];
    value.forEach((key, element) => items.push(`${this.show(key)}=${this.show(element)}`));
    return `{${items.join(' ')}}`;
  }
}
