/** The rules of a random migration. They read the servers' memory, and know only what the clients and the faults have done. */
import type { Deployments } from './deployments.js';

export type Rule =
  'one-writable-side' | 'complete-copy' | 'newest-copy' | 'true-verification' | 'true-refusal' | 'way-out';

export class Violation extends Error {
  constructor(
    readonly rule: Rule,
    text: string,
  ) {
    super(`${rule}: ${text}`);
  }
}

export class Invariants {
  /** The acknowledged keys that no fault has destroyed. One side must have them all. */
  owed = new Set<string>();
  /** Those that a complete copy has had. The target must keep them until the operator deletes the copy. */
  secured = new Set<string>();
  /** From the first claim of the target until an abort. */
  isMigrating = false;
  /** An abort is opening the target, which then belongs to no migration. */
  isAborting = false;
  private readonly otherData: string;

  /** @param areWritersStopped the operator keeps writers from the source, so it gets no fence */
  constructor(
    private readonly deployments: Deployments,
    private readonly areWritersStopped: boolean,
  ) {
    this.otherData = this.describeOther();
  }

  checkWriters(): void {
    const { deployments } = this;
    if (this.isAborting) return;
    const writable = deployments.writable('target');
    if (writable.length === 0)
      this.isMigrating ||= deployments.owners('target').length > 0 && this.isClosed();
    if (!this.isMigrating || this.areWritersStopped || writable.length === 0) return;
    const unfenced = deployments.unfenced();
    if (unfenced.length > 0)
      throw new Violation(
        'one-writable-side',
        `${writable.join()} accept writes, and ${unfenced.join()} have no fence`,
      );
  }

  checkData(): void {
    if (this.describeOther() !== this.otherData)
      throw new Violation('complete-copy', 'the unrelated server has changed');
    if (this.owed.size === 0) return;
    const [source, target] = [this.deployments.keysOf('source'), this.deployments.keysOf('target')];
    const [notInSource, notInTarget] = [missing(this.owed, source), missing(this.owed, target)];
    if (notInSource.length > 0 && notInTarget.length > 0)
      throw new Violation(
        'complete-copy',
        `the source lacks ${notInSource[0]}, and the target ${notInTarget[0]}`,
      );
    this.expectKeys('the target has lost', this.secured, target);
  }

  expectKeys(subject: string, wanted: Iterable<string>, found: { has(key: string): boolean }): void {
    const keys = missing(wanted, found);
    if (keys.length > 0)
      throw new Violation('complete-copy', `${subject} ${keys.length} keys, such as ${keys[0]}`);
  }

  /** Returns the check for a verification that begins now and finds no difference. It covers the keys that stay unchanged. */
  beginVerification(): () => void {
    const { deployments } = this;
    const read = () =>
      (['source', 'target'] as const).map((side) => deployments.dataAt(deployments.masters(side)));
    const [source, target] = read();
    return () => {
      const [laterSource, laterTarget] = read();
      for (const [key, value] of source)
        if (laterSource.get(key) === value && target.get(key) !== value && laterTarget.get(key) !== value)
          throw new Violation(
            'true-verification',
            `${key} is ${value}, but ${laterTarget.get(key)} in the target`,
          );
    };
  }

  /**
   * The reason for which an abort keeps the copy must be true. The operator has given it the right source.
   * @param isHistoryBroken the source has restarted or moved slots, so its history may no longer show that it has the copy's writes
   */
  checkRefusalOfAbort(message: string, isHistoryBroken: boolean): void {
    const { deployments } = this;
    const isTrue = message.includes("The source's data cannot be checked")
      ? deployments.running('source').length < deployments.names.source.length ||
        (/\b(ASK|TRYAGAIN) /.test(message) && deployments.hasOpenSlot('source'))
      : message.includes('writes that only the target has') && isHistoryBroken;
    if (!isTrue) throw new Violation('true-refusal', message);
  }

  /** A fault or the operator has destroyed all keys but these. */
  keepOnly(keys: ReadonlySet<string>): void {
    this.owed = new Set([...this.owed].filter((key) => keys.has(key)));
    this.secured = new Set([...this.secured].filter((key) => keys.has(key)));
  }

  private isClosed(): boolean {
    const { deployments } = this;
    return deployments.owners('target').every((name) => deployments.world.service(name).server.isMigrating);
  }

  private describeOther(): string {
    return JSON.stringify([
      [...this.deployments.dataAt(['other'])].sort(),
      this.deployments.writable('other'),
    ]);
  }
}

export function missing(wanted: Iterable<string>, found: { has(key: string): boolean }): string[] {
  return [...wanted].filter((key) => !found.has(key));
}
