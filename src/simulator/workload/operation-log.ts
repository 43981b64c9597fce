/** Every operation that clients have sent on shared keys, by key. checkers/linearizable.ts judges them. */
import type { KeyKind, Operation } from '../linearizability/operation.js';

const PREFIXES: Readonly<Record<KeyKind, string>> = { register: 'r:', list: 'l:' };

export interface KeyLog {
  readonly key: string;
  readonly kind: KeyKind;
  readonly operations: Operation[];
}

export class OperationLog {
  private readonly byKey = new Map<string, KeyLog>();
  private nextValue = 1;
  /** How often the clients have taken new keys. */
  generation = 0;

  get keys(): IterableIterator<KeyLog> {
    return this.byKey.values();
  }

  /** @param tag a hash tag behind the name, for clusters */
  key(kind: KeyKind, number: number, tag: string): KeyLog {
    const key = `${PREFIXES[kind]}${'+'.repeat(this.generation)}${number}${tag}`;
    let log = this.byKey.get(key);
    if (log === undefined) {
      log = { key, kind, operations: [] };
      this.byKey.set(key, log);
    }
    return log;
  }

  /** Forgets the operations so far. Later ones use other keys. */
  takeNewKeys(): void {
    this.byKey.clear();
    this.generation++;
  }

  /** A value that no other operation writes, and that is no part of another one. */
  takeValue(): string {
    return `v${this.nextValue++};`;
  }
}
