/** The scripts that servers have accepted through this proxy. A new master gets them, so that EVALSHA goes on working. */
import type { Platform } from '../base/platform/platform.js';
import { BytesSet } from '../base/resp/bytes-map.js';
import { LOAD_EVICTABLE } from '../base/resp/well-known-names.js';

const MAX_TOTAL_BYTES = 16 * 1024 * 1024;
/** The limit for remembered EVAL scripts, so that an application that generates a script for each call cannot delay a failover. */
const MAX_EVALUATED_SCRIPTS = 500;
const MAX_LOADED_SCRIPTS = 5000;
const MAX_FOUND_SCRIPTS = 100;
/** The total size of EVAL scripts that are preloaded into a server which never evicts loaded scripts. */
const MAX_PINNED_BYTES = 4 * 1024 * 1024;

export class ScriptStore {
  additions = 0;
  /** Counts the scripts that were added by SCRIPT LOAD. */
  loads = 0;
  /** The script sources, oldest first. Those of EVAL are kept separately, so that they cannot evict those of SCRIPT LOAD. */
  private readonly loaded = new BytesSet();
  private readonly evaluated = new BytesSet();
  private totalBytes = 0;
  /** The sources of EVAL that were sent to a server which cannot evict them. */
  private readonly pinned = new BytesSet();
  private pinnedBytes = 0;
  /** Caches the results of {@link find}, because one refusal affects many calls of the same script. */
  private readonly found = new Map<string, string>();

  get sources(): readonly string[] {
    return [...this.loaded, ...this.evaluated];
  }

  /** The command that gives a server a known script, with the lifetime that its client has asked for. */
  loadCommand(source: string): string[] {
    return ['SCRIPT', this.loaded.has(source) ? 'LOAD' : LOAD_EVICTABLE, source];
  }

  /** The given sources that may be loaded into a server that never evicts them. {@link recordPinned} uses up the allowance. */
  pinnable(sources: readonly string[]): string[] {
    let { pinnedBytes } = this;
    let count = this.pinned.size;
    return sources.filter((source) => {
      if (this.loaded.has(source) || this.pinned.has(source)) return true;
      if (count >= MAX_EVALUATED_SCRIPTS || pinnedBytes + source.length > MAX_PINNED_BYTES) return false;
      pinnedBytes += source.length;
      count++;
      return true;
    });
  }

  recordPinned(sources: readonly string[]): void {
    for (const source of sources) {
      if (this.loaded.has(source) || this.pinned.has(source)) continue;
      this.pinned.add(source);
      this.pinnedBytes += source.length;
    }
  }

  /** The sources of SCRIPT LOAD that came after {@link loads} had this value. */
  loadedSince(loads: number): readonly string[] {
    return loads === this.loads ? [] : [...this.loaded].slice(loads - this.loads);
  }

  find(digest: string, hash: Platform['hash']): string | null {
    const { found } = this;
    const source =
      found.get(digest) ?? this.sources.find((each) => hash.sha1(each).toString('hex') === digest);
    if (found.size >= MAX_FOUND_SCRIPTS) found.clear();
    if (source !== undefined) found.set(digest, source);
    return source ?? null;
  }

  add(source: string, origin: 'SCRIPT LOAD' | 'EVAL'): void {
    const { loaded, evaluated } = this;
    if (loaded.has(source) || source.length > MAX_TOTAL_BYTES) return;
    if (!evaluated.delete(source)) {
      this.totalBytes += source.length;
      this.additions++;
    }
    if (origin === 'SCRIPT LOAD') this.loads++;
    (origin === 'EVAL' ? evaluated : loaded).add(source);
    this.shrink(evaluated, MAX_EVALUATED_SCRIPTS);
    this.shrink(loaded, MAX_LOADED_SCRIPTS);
  }

  clear(): void {
    this.loaded.clear();
    this.evaluated.clear();
    this.found.clear();
    this.pinned.clear();
    this.totalBytes = this.pinnedBytes = 0;
  }

  private shrink(sources: BytesSet, maxCount: number): void {
    for (const source of sources) {
      if (sources.size <= maxCount && this.totalBytes <= MAX_TOTAL_BYTES) return;
      sources.delete(source);
      this.totalBytes -= source.length;
    }
  }
}
