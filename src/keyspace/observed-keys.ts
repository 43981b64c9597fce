/**
 * The keys that somebody watches, waits for, tracks or holds, in any database. They are known by their hashes, so a command
 * learns without a string that nobody observes its key. Keys that do not exist can be observed too.
 */
import { hashKey, type HashSeed } from './store/key-hash.js';

export class ObservedKeys {
  /** The number of observations for each hash. */
  private readonly counts = new Map<number, number>();

  constructor(private readonly hashSeed: HashSeed) {}

  /** Each call needs its own call of {@link remove}. */
  add(key: string): void {
    const hash = hashKey(key, this.hashSeed);
    this.counts.set(hash, (this.counts.get(hash) ?? 0) + 1);
  }

  remove(key: string): void {
    const hash = hashKey(key, this.hashSeed);
    const count = this.counts.get(hash);
    if (count === undefined) throw new Error('observed keys: the key is not observed');
    if (count === 1) this.counts.delete(hash);
    else this.counts.set(hash, count - 1);
  }

  /** False if no key with this hash is observed. */
  mayInclude(hash: number): boolean {
    return this.counts.size > 0 && this.counts.has(hash);
  }
}
