/** Knows the right content of each key. Every write has a key of its own, so a lost, repeated or misreported write shows in the data. */

/** The manual promises that a command with one of these errors has not run. */
const NOT_EXECUTED = /^(TRYAGAIN The command was not|MASTERDOWN|STALLED|EXECABORT|OOM)/;
const LARGE_BYTES = 20_000;
const KEPT_LARGE_BYTES = 150e6;
const BATCH_KEYS = 500;

export function valueOf({ key, sizeBytes, amount }) {
  return amount === undefined ? Buffer.alloc(sizeBytes, key) : Buffer.from(String(amount));
}

export class Ledger {
  /** Wrong replies and wrong data. */
  violations = [];
  /** Counts the errors by their text. */
  errors = {};
  checkedReplies = 0;
  checkedKeys = 0;
  small = [];
  large = [];

  noteError({ message }) {
    this.errors[message] = (this.errors[message] ?? 0) + 1;
  }

  /** @param error null if the write was acknowledged */
  add(write, error) {
    const entry = { ...write, mayExist: !NOT_EXECUTED.test(error?.message ?? ''), mustExist: error === null };
    (write.sizeBytes > LARGE_BYTES ? this.large : this.small).push(entry);
  }

  /** Verifies and deletes the oldest large values, so that the dataset stays bounded. */
  async prune(redis) {
    while (this.large.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > KEPT_LARGE_BYTES) {
      const entry = this.large.shift();
      await this.verify(redis, entry);
      await redis.del(entry.key);
    }
  }

  async verifyAll(redis) {
    for (const entry of this.large) await this.verify(redis, entry);
    for (let at = 0; at < this.small.length; at += BATCH_KEYS)
      await Promise.all(this.small.slice(at, at + BATCH_KEYS).map((entry) => this.verify(redis, entry)));
  }

  async verify(redis, entry) {
    const value = await redis.getBuffer(entry.key);
    this.checkedKeys++;
    if (value === null ? entry.mustExist : !entry.mayExist || !value.equals(valueOf(entry)))
      this.violations.push(`${JSON.stringify(entry)} has ${value?.length ?? 'no'} bytes`);
  }
}
