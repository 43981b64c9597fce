/** Callers that wait for the same result. */
export class ResultWaiters<T> {
  private waiting: { resolve(value: T): void; reject(error: Error): void }[] = [];

  get isEmpty(): boolean {
    return this.waiting.length === 0;
  }

  wait(): Promise<T> {
    return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
  }

  resolve(value: T): void {
    for (const { resolve } of this.take()) resolve(value);
  }

  reject(error: Error): void {
    for (const { reject } of this.take()) reject(error);
  }

  /** Later callers wait for the next result. */
  private take() {
    const { waiting } = this;
    this.waiting = [];
    return waiting;
  }
}
