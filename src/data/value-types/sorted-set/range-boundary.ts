/** A boundary in the order of a sorted set, which is by score and then by member. Searches count the members before it. */
import { compareRanges } from '../../../base/resp/buffer-operations.js';

class Boundary {
  /** NaN if only members are compared. All scores of the set must then be equal. */
  score = NaN;
  /** Whether members that compare equal are before the boundary. */
  followsEqual = false;
  /** Null if only scores are compared. */
  bytes: Buffer | null = null;
  private start = 0;
  private end = 0;

  atScore(score: number, followsEqual: boolean): this {
    return this.at(score, null, 0, 0, followsEqual);
  }

  at(score: number, bytes: Buffer | null, start: number, end: number, followsEqual = false): this {
    this.score = score;
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.followsEqual = followsEqual;
    return this;
  }

  /** Drops the reference to the member, so that its buffer does not stay in memory. */
  clear(): void {
    this.bytes = null;
  }

  /** Whether a member is before the boundary, if its score is neither less nor greater than {@link score}. */
  follows(bytes: Buffer, start: number, end: number): boolean {
    const difference =
      this.bytes === null ? 0 : compareRanges(bytes, start, end, this.bytes, this.start, this.end);
    return difference === 0 ? this.followsEqual : difference < 0;
  }
}

export type { Boundary };

/** The boundary of the running search, which clears it at its end. */
export const searched = new Boundary();
