/**
 * The keys that a client watches, blocks on or tracks, or that are held, in any database. They are stored by hash, so a command learns
 * without building a string that nobody observes its key. Keys that do not exist can be observed too.
 */
import { HashIndex } from './store/hash-index.js';
import { hashKey, type HashSeed } from './store/key-hash.js';

export class ClientObservedKeys {
  /** One reference for each observation. A Map would leave garbage among V8's old objects at every few changes. */
  private readonly index = new HashIndex();
  private count = 0;

  constructor(private readonly hashSeed: HashSeed) {}

  /** Each call must be matched by a call of {@link remove}. */
  add(key: string, hash = hashKey(key, this.hashSeed)): void {
    const mark = markOf(hash);
    this.index.insert(mark, mark);
    this.count++;
  }

  remove(key: string, hash = hashKey(key, this.hashSeed)): void {
    const mark = markOf(hash);
    this.index.remove(mark, mark);
    this.count--;
  }

  /** False if no key with this hash is observed. */
  mayInclude(hash: number): boolean {
    return this.count > 0 && this.index.find(markOf(hash), -1) !== -1;
  }

  relocate(): void {
    this.index.relocate();
  }
}

/** A nonzero form of the hash, which serves as both the hash and the reference in the index. */
function markOf(hash: number): number {
  return hash | 1;
}
