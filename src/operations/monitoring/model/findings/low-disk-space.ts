/** Warns of a disk that has no room for the next rewrite of the AOF, or for a copy of the master's data. */
import { formatBytes } from '../../../../base/text/format.js';
import { numberIn, type Fields } from '../../../../client/printable-text.js';
import { serversOf, type Rule } from './rule.js';
import { advice } from '../advice/step.js';

export const smallDisks: Rule = function* ({ groups }) {
  for (const group of groups) {
    for (const { address, response } of serversOf(group)) {
      const info = response?.info;
      const freeBytes = numberIn(info, 'aof_disk_free_bytes');
      const neededBytes = neededBytesOf(info, group.master.response?.info);
      if (freeBytes === null || freeBytes >= neededBytes) continue;
      yield {
        code: 'small-disk',
        severity: 'advice',
        title: 'A disk has too little space for an AOF rewrite or a full resynchronization',
        members: [address],
        reason: `It has ${formatBytes(freeBytes)} free, and may need ${formatBytes(neededBytes)}. A server with a full disk accepts no writes.`,
        commands: [advice('Enlarge that disk, or remove other files from it.')],
      };
    }
  }
};

/** The log grows until its rewrite, and the old files stay until the new snapshot is complete. */
function neededBytesOf(info: Fields | undefined, master: Fields | undefined): number {
  const own = (field: string): number => numberIn(info, field) ?? 0;
  const growthBytes = Math.max(0, own('aof_next_rewrite_size') - own('aof_current_size'));
  const snapshotBytes = Math.max(snapshotBytesOf(info), snapshotBytesOf(master));
  const writtenBytes =
    own('aof_rewrite_in_progress') === 1
      ? (snapshotBytes * own('current_fork_perc')) / 100
      : own('master_sync_read_bytes');
  return growthBytes + Math.max(0, snapshotBytes - writtenBytes);
}

/** A snapshot is seldom larger than the data in memory, or than the log that has made them. */
function snapshotBytesOf(info: Fields | undefined): number {
  return Math.min(numberIn(info, 'used_memory') ?? 0, numberIn(info, 'aof_current_size') ?? Infinity);
}
