/**
 * The scripts of EVAL and SCRIPT LOAD by their SHA-1. SCRIPT FLUSH removes them. Those that came only with EVAL are also evicted when
 * they take much memory, because a program that puts its values into the source sends a new script each time.
 */
import { memoryLimitBytes } from '../../base/config/memory-limit.js';
import { toLowerAscii } from '../../base/resp/ascii.js';
import { BytesMap } from '../../base/resp/bytes-map.js';
import type { Request } from '../../base/resp/request.js';
import { PROCESS_IS_FULL } from '../server/memory/memory-usage.js';
import type { ReleasableMemory } from '../server/memory/pressure.js';
import type { Closure } from './lua/function.js';
import { LuaSyntaxError } from './lua/error.js';
import { ScriptLookupCache } from './script-lookup-cache.js';
import { readDeclaration, type ScriptFlags } from './script-flags.js';
import type { ScriptEngine } from './script-engine.js';
import type { Server } from '../server/server.js';
import type { EngineHost } from './redis-api.js';

export interface CachedScript {
  readonly sha: string;
  readonly flags: ScriptFlags;
  readonly closure: Closure;
  readonly source: string;
  /** Whether the script was requested again since it was compiled, or since eviction last passed it. */
  isUsed: boolean;
}

/** The estimated memory of a cached script without its source and its code. */
const SCRIPT_OVERHEAD_BYTES = 200;
/** The memory for scripts of EVAL, and its shares of `maxmemory` and of the process's limit where those are small. */
const MAX_EVICTABLE_BYTES = 64 * 1024 * 1024;
const MIN_EVICTABLE_BYTES = 8 * 1024 * 1024;
const MAXMEMORY_SHARE = 1 / 4;
const PROCESS_SHARE = 1 / 16;
/** Redis and Valkey keep this many scripts of EVAL, whatever their size. Here they must also fit the shares above. */
const MIN_KEPT_SCRIPTS = 500;
/** This much is kept even under memory pressure, which covers the scripts of typical applications. */
const PRESSURE_BYTES = 1024 * 1024;
/** One eviction frees this share of the memory, because it also empties the caches of recent scripts. */
const EVICTED_SHARE = 1 / 32;

export class ScriptCache implements ReleasableMemory {
  private readonly scripts = new BytesMap<CachedScript>();
  /** The scripts that may be evicted, the oldest first. */
  private readonly evictable = new BytesMap<CachedScript>();
  private evictableBytes = 0;
  private readonly recentBySha = new ScriptLookupCache<CachedScript>();
  private readonly recentBySource = new ScriptLookupCache<CachedScript>();
  createdEngine: ScriptEngine | null = null;
  /** The estimated memory of the sources and of the compiled code. */
  bytes = 0;

  constructor(
    private readonly server: Pick<Server, 'config' | 'memory' | 'role' | 'statistics'>,
    private readonly host: EngineHost,
  ) {}

  get size(): number {
    return this.scripts.size;
  }

  get machineBytes(): number {
    return this.createdEngine?.usedBytes ?? 0;
  }

  get engine(): ScriptEngine {
    if (this.createdEngine !== null) return this.createdEngine;
    const engine = this.host.createEngine(() => []);
    engine.setGlobal('KEYS', engine.list([]));
    engine.setGlobal('ARGV', engine.list([]));
    engine.makeReadOnly();
    this.createdEngine = engine;
    return engine;
  }

  /** The script whose SHA-1 is an argument, in either case. */
  find(request: Request, index: number): CachedScript | undefined {
    const recent = this.recentBySha.find(request, index);
    if (recent !== undefined) return used(recent);
    const script = this.scripts.get(toLowerAscii(request.text(index)));
    if (script === undefined) return undefined;
    this.recentBySha.add(request, index, script);
    return used(script);
  }

  /** Returns the script whose source is an argument, or the text of an error. A new script is compiled. */
  load(request: Request, index: number): CachedScript | string {
    const recent = this.recentBySource.find(request, index);
    if (recent !== undefined) return used(recent);
    const script = this.loadSource(request.text(index));
    if (typeof script !== 'string') this.recentBySource.add(request, index, script);
    return script;
  }

  /** Exempts a script from eviction. */
  keep(script: CachedScript): void {
    if (this.evictable.delete(script.sha)) this.evictableBytes -= bytesOf(script);
  }

  countedBytes(): number {
    return Math.max(0, this.evictableBytes - PRESSURE_BYTES);
  }

  release(): boolean {
    if (this.evictableBytes <= PRESSURE_BYTES) return false;
    this.evictUntil(() => this.evictableBytes <= PRESSURE_BYTES);
    return true;
  }

  private makeRoom(): void {
    const { shareBytes } = this;
    const fits = (share: number): boolean =>
      this.evictableBytes <=
      share *
        (this.evictable.size > MIN_KEPT_SCRIPTS ? Math.min(MAX_EVICTABLE_BYTES, shareBytes) : shareBytes);
    if (!fits(1)) this.evictUntil(() => fits(1 - EVICTED_SHARE));
  }

  /** Evicts the oldest scripts. A script that was used since the last pass moves to the end instead. */
  private evictUntil(isEnough: () => boolean): void {
    const { evictable } = this;
    for (const script of evictable.values()) {
      if (isEnough()) break;
      evictable.delete(script.sha);
      if (script.isUsed) {
        script.isUsed = false;
        evictable.set(script.sha, script);
        continue;
      }
      this.scripts.delete(script.sha);
      this.evictableBytes -= bytesOf(script);
      this.bytes -= bytesOf(script);
      this.server.statistics.evictedScripts++;
    }
    this.recentBySha.clear();
    this.recentBySource.clear();
  }

  private get shareBytes(): number {
    const { config, memory } = this.server;
    const maxmemory = memoryLimitBytes(config.values);
    const shareBytes = Math.min(
      maxmemory === 0 ? Infinity : maxmemory * MAXMEMORY_SHARE,
      memory.process.limitBytes * PROCESS_SHARE,
    );
    return Math.max(MIN_EVICTABLE_BYTES, shareBytes);
  }

  private loadSource(source: string): CachedScript | string {
    const sha = this.host.sha1Hex(source);
    const known = this.scripts.get(sha);
    if (known !== undefined) return used(known);
    this.makeRoom();
    // A master's scripts must run, whatever the memory.
    const { memory, role } = this.server;
    if (memory.process.isFull && role === 'master') return PROCESS_IS_FULL;
    const declaration = readDeclaration(source);
    if (declaration.kind === 'invalid') return declaration.text;
    try {
      const closure = this.engine.compile(declaration.source, '@user_script');
      const script: CachedScript = { sha, flags: declaration.flags, closure, source, isUsed: false };
      this.scripts.set(sha, script);
      this.evictable.set(sha, script);
      this.bytes += bytesOf(script);
      this.evictableBytes += bytesOf(script);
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
    this.evictable.clear();
    this.evictableBytes = 0;
    this.recentBySha.clear();
    this.recentBySource.clear();
    this.bytes = 0;
    this.createdEngine = null;
  }
}

function used(script: CachedScript): CachedScript {
  script.isUsed = true;
  return script;
}

function bytesOf({ source, closure }: CachedScript): number {
  return SCRIPT_OVERHEAD_BYTES + source.length + closure.prototype.memoryBytes;
}
