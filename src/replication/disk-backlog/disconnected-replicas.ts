/** The disconnected replicas that may come back for a partial resynchronization. Pure. */

interface Absence {
  /** The replica has at most this offset. */
  readonly offset: number;
  readonly sinceMs: number;
}

/** The number is limited, because the clients that request the stream choose their own names. */
const MAX_ABSENCES = 256;

export class DisconnectedReplicas {
  private readonly byName = new Map<string, Absence>();

  /** An absence that is already recorded stays as it is. */
  begin(name: string, offset: number, nowMs: number): void {
    if (!this.byName.has(name) && this.byName.size < MAX_ABSENCES)
      this.byName.set(name, { offset, sinceMs: nowMs });
  }

  endIf(isOver: (name: string, sinceMs: number) => boolean): void {
    for (const [name, { sinceMs }] of this.byName) if (isOver(name, sinceMs)) this.byName.delete(name);
  }

  /** Whether the stream after an offset may be enough for one of the replicas. */
  mayResumeFrom(firstOffset: number): boolean {
    return [...this.byName.values()].some(({ offset }) => offset >= firstOffset);
  }
}
