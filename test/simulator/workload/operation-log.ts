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
  /** Keys that were given up, with the time from which their writes may have been lost. */
  private readonly closed: { readonly log: KeyLog; readonly atMs: number }[] = [];
  private nextValue = 1;
  /** How often the clients have taken new keys. */
  generation = 0;

  get keys(): IterableIterator<KeyLog> {
    return this.byKey.values();
  }

  /** The keys of {@link closeKeys}, with what was known at that time. */
  get closedKeys(): KeyLog[] {
    return this.closed.map(({ log, atMs }) => ({
      ...log,
      operations: log.operations.map((operation) =>
        operation.outcome === 'done' && operation.endMs > atMs ? asUnknown(operation) : operation,
      ),
    }));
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
  rotateKeys(): void {
    this.byKey.clear();
    this.generation++;
  }

  /** Writes may be lost now. The operations so far stay to be judged, and later ones use other keys. */
  closeKeys(atMs: number): void {
    for (const log of this.byKey.values()) this.closed.push({ log, atMs });
    this.rotateKeys();
  }

  /** A value that no other operation writes, and that is no part of another one. */
  nextUniqueValue(): string {
    return `v${this.nextValue++};`;
  }
}

function asUnknown(operation: Operation): Operation {
  const unknown = { ...operation, outcome: 'unknown', endMs: Infinity } as const;
  return unknown.kind === 'append' ? { ...unknown, length: null } : unknown;
}
