/**
 * The record that shows whether the AOF or the snapshot is newer: its format, and what it proves. Pure.
 *
 * It names a snapshot by its content, because copies and restores change the times of files. So any other snapshot, such as a backup that
 * an operator has put in place, is never taken for the older file.
 */

/** Stands for the snapshot file while a save may replace it. */
export const ANY_SNAPSHOT = '*';
/** The id of a snapshot file that does not exist. */
export const MISSING = 'missing';
export const NONE = '-';

export interface FileOrderRecord {
  /**
   * `on`: the AOF gets the writes. `off`: the dataset has gone on from the AOF without it. `unloaded`: a master has accepted writes without
   * having loaded the AOF.
   */
  readonly aof: 'on' | 'off' | 'unloaded';
  /** The id of the snapshot that has no write which the AOF lacks, {@link ANY_SNAPSHOT} or {@link NONE}. */
  readonly olderSnapshot: string;
  /** Where the AOF ended when a newer snapshot was saved, or {@link NONE}. Another program may continue the AOF without updating the record. */
  readonly aofEnd: string;
}

/** `diverged`: each file may have writes that the other lacks. */
export type NewerFile = 'aof' | 'snapshot' | 'diverged' | 'unknown';

export function newerFile(record: FileOrderRecord, snapshotId: string, aofEnd: string): NewerFile {
  const isOlder = record.olderSnapshot === ANY_SNAPSHOT || record.olderSnapshot === snapshotId;
  if (snapshotId === MISSING && !isOlder) return record.aof === 'on' ? 'aof' : 'unknown';
  switch (record.aof) {
    case 'on':
      return isOlder ? 'aof' : 'unknown';
    case 'off':
      if (isOlder) return 'aof';
      return record.aofEnd === NONE || record.aofEnd === aofEnd ? 'snapshot' : 'diverged';
    case 'unloaded':
      return isOlder ? 'unknown' : 'diverged';
  }
}

export function formatRecord({ aof, olderSnapshot, aofEnd }: FileOrderRecord): string {
  return `aof ${aof}\nolder-snapshot ${olderSnapshot}\naof-end ${aofEnd}\n`;
}

/** Returns null for an incomplete record, which a power failure can leave. */
export function parseRecord(text: string): FileOrderRecord | null {
  const match = /^aof (on|off|unloaded)\nolder-snapshot (\S+)\naof-end (\S+)\n/.exec(text);
  if (match === null) return null;
  const [, aof, olderSnapshot, aofEnd] = match;
  return { aof: aof as FileOrderRecord['aof'], olderSnapshot, aofEnd };
}
