/** The scripts that servers have accepted through this proxy. A new master gets them, so that EVALSHA goes on working. */
import { BytesSet } from '../resp/bytes-map.js';

const MAX_TOTAL_BYTES = 16 * 1024 * 1024;
/** A program that makes a new script for each call must not delay a failover. */
const MAX_EVALUATED_SCRIPTS = 500;
const MAX_LOADED_SCRIPTS = 5000;

export class ScriptStore {
  /** Sources, oldest first. Those of EVAL are apart, so that they cannot push out those of SCRIPT LOAD. */
  private readonly loaded = new BytesSet();
  private readonly evaluated = new BytesSet();
  private totalBytes = 0;

  get sources(): readonly string[] {
    return [...this.loaded, ...this.evaluated];
  }

  add(source: string, origin: 'SCRIPT LOAD' | 'EVAL'): void {
    const { loaded, evaluated } = this;
    if (loaded.has(source) || source.length > MAX_TOTAL_BYTES) return;
    if (!evaluated.delete(source)) this.totalBytes += source.length;
    (origin === 'EVAL' ? evaluated : loaded).add(source);
    this.shrink(evaluated, MAX_EVALUATED_SCRIPTS);
    this.shrink(loaded, MAX_LOADED_SCRIPTS);
  }

  clear(): void {
    this.loaded.clear();
    this.evaluated.clear();
    this.totalBytes = 0;
  }

  private shrink(sources: BytesSet, maxCount: number): void {
    for (const source of sources) {
      if (sources.size <= maxCount && this.totalBytes <= MAX_TOTAL_BYTES) return;
      sources.delete(source);
      this.totalBytes -= source.length;
    }
  }
}
