/** Filters repeated failures: a set of reasons is reported once, until it changes. */
export class RepeatedFailureFilter {
  private last = '';

  /** @param refusals in any order */
  isNew(refusals: readonly { readonly error: Error }[]): boolean {
    const reasons = refusals
      .map(({ error }) => error.message)
      .sort()
      .join();
    const isNew = reasons !== this.last;
    this.last = reasons;
    return isNew;
  }

  /** After a success the same reasons are reported again. */
  clear(): void {
    this.last = '';
  }
}
