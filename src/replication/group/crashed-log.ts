/**
 * Gives up a claim (failover/durable/log-claim.ts) that the files of a crashed server cannot keep. It runs before their repair, which removes
 * the evidence.
 *
 * After a failed fsync the kernel may drop writes from its cache at any time, and the former process may not have been able to save that.
 * A corrupt journal may have had the only copy of synced writes.
 */
import { isSystemError } from '../../base/platform/system-errors.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import { presentSegments } from '../../engine/persistence/aof/journal/files.js';
import { isCorruptJournal } from '../../engine/persistence/aof/journal/records.js';
import { describeRecoveryError } from '../../engine/persistence/aof/recovery/log-recovery.js';
import type { Server } from '../../engine/server/server.js';
import { withoutClaim, withoutWrittenClaim } from '../../failover/durable/persistent-state.js';
import { GroupFile } from './group-file.js';

/** Returns the reason why the server must not start, or null. */
export function checkCrashedLog(
  { config: { values }, platform: { disk } }: Server,
  { directory }: Aof,
): string | null {
  if (!values.appendonly) return null;
  const file = new GroupFile(disk, disk.absolutePath(values['durable-group-file']));
  try {
    const segments = presentSegments(disk, directory.manifestPath);
    const isDurable = values['min-replicas-to-acknowledge'] > 0;
    if (isDurable && isCorruptJournal(segments.map((path) => disk.readFileSync(path))))
      file.editSync(withoutClaim);
    else if (directory.failedSyncs.list().length > 0) file.editSync(withoutWrittenClaim);
    return null;
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return describeRecoveryError(error);
  }
}
