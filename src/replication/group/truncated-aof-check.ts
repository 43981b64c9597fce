/**
 * Compares the AOF with its watermark before it is loaded at startup. A server of a durable group that has lost synced writes gives up its
 * durability claim (failover/durable/durability-claim.ts), and so starts as recovering. Any other master has the only copy of the data, and does
 * not start.
 */
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import { ManifestError } from '../../engine/persistence/aof/manifest.js';
import { usesWatermark } from '../../engine/persistence/aof/fsync-watermark-recorder.js';
import { hasOnlyCopy } from '../../engine/persistence/last-data-copy-check.js';
import type { Server } from '../../engine/server/server.js';
import { withoutClaim } from '../../failover/durable/persistent-state.js';
import { GroupStateFile } from './group-state-file.js';

const ACCEPT_ADVICE = 'To continue without them, run vedette-check-aof --accept-edits <filename.manifest>';

/**
 * Removes the durability claim from the group file, so that the server starts as recovering.
 * @throws the system's error
 */
export function giveUpClaim({ config, platform: { disk } }: Server): void {
  new GroupStateFile(disk, disk.absolutePath(config.values['durable-group-file'])).editSync(withoutClaim);
}

/** Returns the reason why the server must not start, or null. */
export function checkLogLength(server: Server, { directory, watermark }: Aof): string | null {
  if (!usesWatermark(server)) return null;
  const { disk } = server.platform;
  try {
    directory.load();
    watermark.acknowledged = directory.watermark.read()?.acknowledged ?? null;
    const loss = directory.watermark.findLoss(directory.manifest);
    if (loss === null) return null;
    const isOnlyCopy = hasOnlyCopy(server);
    // A disk that has lost writes can look like a restored copy, so a member leaves that decision to its operator.
    const { repairsFiles } = server.ports.administration.policy;
    const isRestoredCopy = loss.isRestoredCopy && !repairsFiles;
    if (isOnlyCopy ? !loss.isAccepted && !isRestoredCopy : loss.isGap)
      return repairsFiles ? loss.text : `${loss.text}. ${ACCEPT_ADVICE}`;
    // The watermark is deleted last, so that a crash in between does not erase the evidence.
    giveUpClaim(server);
    disk.unlinkSync(directory.watermark.path);
    if (isOnlyCopy && isRestoredCopy) {
      server.log.warning(
        'The AOF is a restored copy of a running server. It lacks the writes after the time of that copy.',
      );
      return null;
    }
    const result = isOnlyCopy
      ? 'An operator has accepted that'
      : "This server's data are treated as incomplete until it has caught up";
    server.log.warning(`${loss.text}. ${result}.`);
    return null;
  } catch (error) {
    if (error instanceof ManifestError) return error.report.join('\n');
    if (isSystemError(error)) return systemErrorText(error);
    throw error;
  }
}
