/** The loaded libraries of a server, and their functions by name. */
import { toLowerAscii } from '../../../base/resp/ascii.js';
import { BytesMap } from '../../../base/resp/bytes-map.js';
import type { FunctionLibraries, RestorePolicy } from '../../server/function-libraries.js';
import { DOES_NOT_FIT } from '../../server/memory/process-memory.js';
import type { ScriptEngine } from '../script-engine.js';
import { loadLibrary, readMetadata, type Library, type LibraryFunction } from './library.js';
import type { EngineHost } from '../redis-api.js';

export type LoadOutcome =
  { readonly kind: 'loaded'; readonly name: string } | { readonly kind: 'refused'; readonly text: string };

/** The estimated memory of a function without the source of its library. */
const FUNCTION_OVERHEAD_BYTES = 150;

export class FunctionStore implements FunctionLibraries {
  private libraries = new BytesMap<Library>();
  /** The keys are in lower case, because the names of functions are case-insensitive. */
  private byName = new BytesMap<LibraryFunction>();
  private libraryBytes = 0;
  createdEngine: ScriptEngine | null = null;

  constructor(private readonly host: EngineHost) {}

  get engine(): ScriptEngine {
    if (this.createdEngine !== null) return this.createdEngine;
    const engine = this.host.createEngine(() => Array.from(this.byName.values(), ({ callback }) => callback));
    engine.makeReadOnly();
    this.createdEngine = engine;
    return engine;
  }

  get libraryCount(): number {
    return this.libraries.size;
  }

  get functionCount(): number {
    return this.byName.size;
  }

  get bytes(): number {
    return this.libraryBytes + this.byName.size * FUNCTION_OVERHEAD_BYTES;
  }

  get machineBytes(): number {
    return this.createdEngine?.usedBytes ?? 0;
  }

  find(name: string): LibraryFunction | undefined {
    return this.byName.get(toLowerAscii(name));
  }

  all(): Iterable<Library> {
    return this.libraries.values();
  }

  sources(): readonly string[] {
    return [...this.libraries.values()].map(({ source }) => source);
  }

  /**
   * @param replaces whether the library may replace one of the same name
   * @param quotesName FUNCTION LOAD quotes the name in the error, FUNCTION RESTORE does not
   */
  add(source: string, replaces: boolean, quotesName = true): LoadOutcome {
    const metadata = readMetadata(source);
    if (metadata.kind === 'invalid') return refused(metadata.text);
    const existing = this.libraries.get(metadata.name);
    if (existing !== undefined && !replaces)
      return refused(`ERR Library ${quotesName ? `'${metadata.name}'` : metadata.name} already exists`);
    const library = loadLibrary(this.engine, this.host, source, metadata);
    if (typeof library === 'string') return refused(library);
    for (const [key, { name }] of library.functions) {
      const other = this.byName.get(key);
      if (other !== undefined && other.library !== existing) {
        return refused(`ERR Function ${name} already exists`);
      }
    }
    if (existing !== undefined) this.remove(existing);
    this.libraries.set(library.name, library);
    this.libraryBytes += library.memoryBytes;
    for (const [name, registered] of library.functions) this.byName.set(name, registered);
    return { kind: 'loaded', name: library.name };
  }

  delete(name: string): boolean {
    const library = this.libraries.get(name);
    if (library === undefined) return false;
    this.remove(library);
    return true;
  }

  clear(): void {
    this.libraries = new BytesMap();
    this.byName = new BytesMap();
    this.libraryBytes = 0;
    this.createdEngine = null;
  }

  /**
   * Loads all of the libraries or, after an error, none. Returns the text of the error, or null.
   * @param mayCompile whether there is memory for the code of the next source
   */
  restore(
    sources: readonly string[],
    policy: RestorePolicy,
    mayCompile: (source: string) => boolean = () => true,
  ): string | null {
    const previous = { libraries: this.libraries, byName: this.byName, libraryBytes: this.libraryBytes };
    if (policy === 'flush') this.libraryBytes = 0;
    this.libraries = policy === 'flush' ? new BytesMap() : new BytesMap(previous.libraries);
    this.byName = policy === 'flush' ? new BytesMap() : new BytesMap(previous.byName);
    for (const source of sources) {
      const outcome = mayCompile(source)
        ? this.add(source, policy === 'replace', false)
        : refused(DOES_NOT_FIT);
      if (outcome.kind === 'loaded') continue;
      this.libraries = previous.libraries;
      this.byName = previous.byName;
      this.libraryBytes = previous.libraryBytes;
      return outcome.text;
    }
    return null;
  }

  check(sources: readonly string[]): string | null {
    return new FunctionStore(this.host).restore(sources, 'flush');
  }

  private remove(library: Library): void {
    this.libraries.delete(library.name);
    this.libraryBytes -= library.memoryBytes;
    for (const name of library.functions.keys()) this.byName.delete(name);
  }
}

function refused(text: string): LoadOutcome {
  return { kind: 'refused', text };
}
