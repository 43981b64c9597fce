/** Lets one of a machine's servers at a time do work that needs much of its disk, memory or network. Pure. */
export class HeavyWorkQueue<Holder> {
  private queue: readonly Holder[] = [];
  private sinceMs = 0;

  /** @param limitMs a holder that has not finished after this time goes to the back of the queue */
  constructor(private readonly limitMs: number) {}

  get holder(): Holder | undefined {
    return this.queue.at(0);
  }

  /** @param candidates all servers that wait for the turn or hold it */
  update(candidates: readonly Holder[], nowMs: number): void {
    const { holder } = this;
    const queue = [...new Set([...this.queue, ...candidates])].filter((each) => candidates.includes(each));
    const isOverdue = queue.length > 1 && queue[0] === holder && nowMs - this.sinceMs >= this.limitMs;
    this.queue = isOverdue ? [...queue.slice(1), queue[0]] : queue;
    if (this.holder !== holder) this.sinceMs = nowMs;
  }
}
