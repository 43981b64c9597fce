/**
 * After a failed fsync the kernel may drop writes from its page cache at any time. So before it repairs such an AOF at startup, the server
 * gives up a durability claim that relies on that cache (failover/durable/durability-claim.ts). The former process may not have been able to
 * persist that.
 */
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import type { Server } from '../../engine/server/server.js';
import { withoutWrittenClaim } from '../../failover/durable/persistent-state.js';
import { GroupStateFile } from './group-state-file.js';

/** Returns the reason why the server must not start, or null. */
export function checkFailedSyncs(
  { config: { values }, platform: { disk } }: Pick<Server, 'config' | 'platform'>,
  { directory }: Aof,
): string | null {
  try {
    if (values.appendonly && directory.failedSyncs.list().length > 0)
      new GroupStateFile(disk, disk.absolutePath(values['durable-group-file'])).editSync(withoutWrittenClaim);
    return null;
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return `Can't repair the AOF: ${systemErrorText(error)}`;
  }
}
