/** Detects the replies to one link's writes that no session counts. It works on command numbers, and inspects no reply. */

const NONE = -1;

export class WritesWithoutSession {
  /** The first and the last write whose replies have not been noticed. The first may be too early. */
  private first = NONE;
  private last = NONE;

  onSent(number: number): void {
    if (this.first === NONE) this.first = number;
    this.last = number;
  }

  /**
   * Whether a write has received its reply since the last call.
   * @param head the first command without a reply
   */
  takeAcknowledged(head: number): boolean {
    if (this.first === NONE || this.first >= head) return false;
    this.first = this.last < head ? NONE : head;
    return true;
  }
}
