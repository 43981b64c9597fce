/**
 * The rule `newest-copy`: the last acknowledged value of each key remains in the source or the target, unless a fault has destroyed
 * it, or the operator has accepted a message that named that loss.
 */
import type { Deployments, SideName } from './deployments.js';
import { Violation } from './invariants.js';

const NAMES_LOSS = /lose (what|the writes that) only it has/;
/** What a fault writes into the closed target. */
export const CORRUPT_VALUE = 'corrupt';

export class NewestCopies {
  private readonly values = new Map<string, string>();

  constructor(private readonly deployments: Deployments) {}

  acknowledge(key: string, value: string): void {
    this.values.set(key, value);
  }

  check(): void {
    const { deployments } = this;
    this.forgetCorruptedKeys();
    const held = deployments.valuesAt([...deployments.running('source'), ...deployments.running('target')]);
    for (const [key, value] of this.values)
      if (held.get(key)?.includes(value) !== true)
        throw new Violation('newest-copy', `${key} was ${value}, and is only ${held.get(key)?.join()} now`);
  }

  /** Runs a fault, and forgets the writes that it has destroyed. A replica is about to get its master's data. */
  suffer(fault: () => void): void {
    this.check();
    fault();
    this.keepThoseOf('source', 'target');
  }

  /** The operator gives up the writes that only one side has. Without a message that names the loss, they stay owed. */
  accept(message: string, kept: SideName): void {
    if (NAMES_LOSS.test(message)) this.keepThoseOf(kept);
  }

  /** `--source-lost` returns to the former copy, so it gives up the values of a new one. @param former its keys */
  keepFormerCopy(former: ReadonlySet<string>): void {
    const held = this.deployments.valuesAt(this.deployments.masters('target'));
    for (const [key, value] of this.values)
      if (!former.has(key) || held.get(key)?.some((each) => each !== value) !== false)
        this.values.delete(key);
  }

  /**
   * Once a cutover without a verification has opened the target, a corrupted value is the current one. No step can tell it from a client's
   * write, so a rollback rightly copies it to the source.
   */
  private forgetCorruptedKeys(): void {
    const { deployments } = this;
    for (const [key, value] of deployments.dataAt(deployments.writable('target')))
      if (value === CORRUPT_VALUE) this.values.delete(key);
  }

  private keepThoseOf(...sides: readonly SideName[]): void {
    const held = this.deployments.valuesAt(sides.flatMap((side) => this.deployments.masters(side)));
    for (const [key, value] of this.values)
      if (held.get(key)?.includes(value) !== true) this.values.delete(key);
  }
}
