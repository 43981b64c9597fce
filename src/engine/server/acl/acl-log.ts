/** ACL LOG: denied commands, newest first. Repetitions within a minute are counted in one entry. */

export type DenialReason = 'auth' | 'command' | 'database' | 'key' | 'channel';

/** The source of the denied command. */
export type DenialContext = 'toplevel' | 'multi' | 'lua' | 'module';

export interface AclLogEvent {
  readonly reason: DenialReason;
  readonly context: DenialContext;
  /** The denied command, key or channel; for `auth` the command that tried to authenticate. */
  readonly object: string;
  readonly username: string;
  /** The client's line in CLIENT LIST. */
  readonly clientInfo: string;
}

export interface AclLogEntry extends AclLogEvent {
  readonly id: number;
  readonly count: number;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
}

/** Redis's ACL_LOG_GROUPING_MAX_TIME_DELTA. */
const GROUPING_MS = 60_000;
/** A new event is compared with this number of newest entries. */
const GROUPING_DEPTH = 10;

export class AclLog {
  private entries: AclLogEntry[] = [];
  private nextId = 0;

  /**
   * Adds an event, or counts it in a recent entry for the same denial. Removes the oldest entries beyond
   * `maxLength`.
   */
  add(event: AclLogEvent, nowMs: number, maxLength: number): void {
    const index = this.entries
      .slice(0, GROUPING_DEPTH)
      .findIndex((entry) => isSameDenial(entry, event) && Math.abs(nowMs - entry.updatedAtMs) <= GROUPING_MS);
    const [earlier] = index === -1 ? [] : this.entries.splice(index, 1);
    this.entries.unshift({
      ...event,
      id: earlier?.id ?? this.nextId++,
      count: (earlier?.count ?? 0) + 1,
      createdAtMs: earlier?.createdAtMs ?? nowMs,
      updatedAtMs: nowMs,
    });
    if (this.entries.length > maxLength) this.entries.length = maxLength;
  }

  latest(count: number): readonly AclLogEntry[] {
    return this.entries.slice(0, count);
  }

  reset(): void {
    this.entries = [];
  }
}

function isSameDenial(entry: AclLogEntry, event: AclLogEvent): boolean {
  return (
    entry.reason === event.reason &&
    entry.context === event.context &&
    entry.object === event.object &&
    entry.username === event.username
  );
}
