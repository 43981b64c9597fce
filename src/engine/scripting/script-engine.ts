/**
 * A Lua machine with the libraries that Redis gives to scripts, and the client that runs the commands of the scripts.
 * A server has one engine for EVAL and one for functions. Each is created when the first script arrives.
 */
import { openBit } from './libraries/bit.js';
import { openJson } from './libraries/cjson.js';
import { openMessagePack } from './libraries/cmsgpack.js';
import { openStruct } from './libraries/struct.js';
import { measureReachableBytes } from './lua/reachable-memory.js';
import { compile } from './lua/compiler.js';
import { Closure, NativeFunction } from './lua/function.js';
import type { Heap } from './lua/heap.js';
import { openBase } from './lua/library/base.js';
import { checkString } from './lua/library/arguments.js';
import { openCoroutines } from './lua/library/coroutines.js';
import { openMath, ScriptRandom } from './lua/library/math.js';
import { openStrings } from './lua/library/strings.js';
import { openTables } from './lua/library/tables.js';
import { Machine, type Roots } from './lua/machine.js';
import { LuaTable } from './lua/table.js';
import type { LuaValue } from './lua/value.js';
import type { ScriptClient } from './script-client.js';

/** The CPU time of the process in seconds, for `os.clock`: the only function of `os` that scripts have. */
type CpuClock = () => number;

export class ScriptEngine {
  readonly machine: Machine;

  /** @param randomSeed the first seed of `math.random` */
  constructor(
    heap: Heap,
    roots: Roots,
    readonly scriptClient: ScriptClient,
    cpuClock: CpuClock,
    randomSeed: number,
  ) {
    const machine = new Machine(heap, roots);
    this.machine = machine;
    openBase(machine);
    openStrings(machine);
    openTables(machine);
    openMath(machine, new ScriptRandom(randomSeed));
    openCoroutines(machine);
    openJson(machine);
    openMessagePack(machine);
    openStruct(machine);
    openBit(machine);
    const system = new LuaTable(machine.heap);
    system.set('clock', new NativeFunction(() => [cpuClock()]));
    machine.globals.set('os', system);
    const metatable = new LuaTable(machine.heap);
    metatable.set('__index', new NativeFunction(refuseUnknownGlobal));
    machine.globals.metatable = metatable;
  }

  /** Makes the globals, and every table that can be reached from them, read-only for scripts. */
  makeReadOnly(): void {
    const seen = new Set<LuaTable>();
    const visit = (value: LuaValue): void => {
      if (!(value instanceof LuaTable) || seen.has(value)) return;
      seen.add(value);
      value.isReadOnly = true;
      visit(value.metatable ?? undefined);
      value.forEach((_key, element) => visit(element));
    };
    visit(this.machine.globals);
    visit(this.machine.stringMetatable ?? undefined);
  }

  compile(source: string, chunkName: string): Closure {
    const { heap } = this.machine;
    heap.beginScript();
    return new Closure(compile(source, chunkName, heap.limitBytes), []);
  }

  /** Sets a global, also when the globals are read-only for scripts. */
  setGlobal(name: string, value: LuaValue): void {
    this.machine.globals.set(name, value);
  }

  /** The table keeps the array without copying it. */
  list(items: LuaValue[]): LuaTable {
    return new LuaTable(this.machine.heap, items);
  }

  /** Drops the arguments and the results of the last script. Returns the length of the strings among them. */
  dropLastValues(): number {
    const { machine } = this;
    let droppedBytes = lengthOfStrings(machine.results);
    machine.results = [];
    for (const name of ['KEYS', 'ARGV']) {
      const list = machine.globals.getString(name);
      if (!(list instanceof LuaTable)) continue;
      droppedBytes += lengthOfStrings(list.array);
      this.setGlobal(name, this.list([]));
    }
    return droppedBytes;
  }

  /** The memory that the machine holds between two scripts. */
  get usedBytes(): number {
    const { globals, roots, heap } = this.machine;
    return measureReachableBytes([globals, ...roots()], heap.limitBytes);
  }
}

function lengthOfStrings(values: readonly LuaValue[]): number {
  return values.reduce<number>((sum, value) => sum + (typeof value === 'string' ? value.length : 0), 0);
}

function refuseUnknownGlobal(args: LuaValue[], machine: Machine): LuaValue[] {
  const name = checkString(args, 1);
  return machine.fail(`Script attempted to access nonexistent global variable '${name}'`);
}
