/** The scripts of EVAL and SCRIPT LOAD by their SHA-1. SCRIPT FLUSH removes them. */
import { toLowerAscii } from '../resp/ascii.js';
import { BytesMap } from '../resp/bytes-map.js';
import type { Request } from '../resp/request.js';
import { PROCESS_IS_FULL } from '../server/memory/memory-usage.js';
import type { Closure } from './lua/function.js';
import { LuaSyntaxError } from './lua/error.js';
import { RecentScripts } from './recent-scripts.js';
import { readDeclaration, type ScriptFlags } from './script-flags.js';
import type { ScriptEngine } from './script-engine.js';
import type { Scripting } from './scripting.js';

export interface CachedScript {
  readonly sha: string;
  readonly flags: ScriptFlags;
  readonly closure: Closure;
  readonly source: string;
}

/** The estimated memory of a cached script without its source and its code. */
const SCRIPT_OVERHEAD_BYTES = 200;

export class ScriptCache {
  private readonly scripts = new BytesMap<CachedScript>();
  private readonly recentBySha = new RecentScripts<CachedScript>();
  private readonly recentBySource = new RecentScripts<CachedScript>();
  private createdEngine: ScriptEngine | null = null;
  /** The estimated memory of the sources and of the compiled code. */
  bytes = 0;

  constructor(private readonly scripting: Scripting) {}

  get size(): number {
    return this.scripts.size;
  }

  get machineBytes(): number {
    return this.createdEngine?.usedBytes ?? 0;
  }

  /** The engine that runs the scripts. The first use creates it. */
  get engine(): ScriptEngine {
    if (this.createdEngine !== null) return this.createdEngine;
    const engine = this.scripting.createEngine();
    engine.setGlobal('KEYS', engine.list([]));
    engine.setGlobal('ARGV', engine.list([]));
    engine.makeReadOnly();
    this.createdEngine = engine;
    return engine;
  }

  /** The script whose SHA-1 is an argument, in either case. */
  find(request: Request, index: number): CachedScript | undefined {
    const recent = this.recentBySha.find(request, index);
    if (recent !== undefined) return recent;
    const script = this.scripts.get(toLowerAscii(request.text(index)));
    if (script !== undefined) this.recentBySha.add(request, index, script);
    return script;
  }

  /** Returns the script whose source is an argument, or the text of an error. A new script is compiled. */
  load(request: Request, index: number): CachedScript | string {
    const recent = this.recentBySource.find(request, index);
    if (recent !== undefined) return recent;
    const script = this.loadSource(request.text(index));
    if (typeof script !== 'string') this.recentBySource.add(request, index, script);
    return script;
  }

  private loadSource(source: string): CachedScript | string {
    const sha = this.scripting.sha1Hex(source);
    const known = this.scripts.get(sha);
    if (known !== undefined) return known;
    // A master's scripts must run, whatever the memory.
    const { memory, role } = this.scripting.server;
    if (memory.process.isFull && role === 'master') return PROCESS_IS_FULL;
    const declaration = readDeclaration(source);
    if (declaration.kind === 'invalid') return declaration.text;
    try {
      const closure = this.engine.compile(declaration.source, '@user_script');
      const script: CachedScript = { sha, flags: declaration.flags, closure, source };
      this.scripts.set(sha, script);
      this.bytes += SCRIPT_OVERHEAD_BYTES + source.length + closure.prototype.memoryBytes;
      return script;
    } catch (error) {
      if (error instanceof LuaSyntaxError) {
        return `ERR Error compiling script (new function): ${error.message}`;
      }
      throw error;
    }
  }

  /** Removes all scripts, and the engine with the memory that it holds. */
  clear(): void {
    this.scripts.clear();
    this.recentBySha.clear();
    this.recentBySource.clear();
    this.bytes = 0;
    this.createdEngine = null;
  }
}
