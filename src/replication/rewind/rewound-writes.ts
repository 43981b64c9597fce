/**
 * Saves the writes that a rewind truncates to a file, because it may be their last copy.
 *
 * Most failovers under load leave unacknowledged writes, so those files have a bounded retention. A file with acknowledged writes is the
 * result of an incident, and stays until the operator deletes it.
 */
import { removeOldTails } from '../../engine/persistence/rescued-files/rescued-files.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import type { AofTail } from '../../engine/persistence/aof/aof-tail.js';
import type { Server } from '../../engine/server/server.js';
import type { RewindPoints, PositionMark } from '../../failover/durable/rewind-points.js';

export interface DroppedWrites {
  readonly tail: AofTail;
  /** The last position before the dropped writes. */
  readonly after: PositionMark;
  /** The position mark that follows the first dropped write; null if the AOF ends before it. */
  readonly first: PositionMark | null;
}

/** @param done gets the reason why the AOF must not be truncated, or null */
export function saveRewoundWrites(
  server: Server,
  { directory, watermark }: Aof,
  offer: RewindPoints,
  { tail, after, first }: DroppedWrites,
  done: (errorText: string | null) => void,
): void {
  const loss = offer.hasAcceptedLossSince(after)
    ? "The group has accepted the loss of this server's last writes, which may have been acknowledged."
    : offer.lacksAcknowledged(first, watermark.acknowledged)
      ? 'The master lacks writes that this server had acknowledged to clients.'
      : null;
  const name = `${loss === null ? 'rewound' : 'lost'}-writes-${offer.fields.term.number}-${after.offset}.aof`;
  const path = directory.inDataDirectory(name);
  tail.copyTo(path, (errorText) => {
    const cause = loss ?? 'The rewind drops writes that are not known to be acknowledged.';
    const fate = errorText === null ? `They are kept in ${path}.` : `They cannot be kept in ${errorText}.`;
    server.log.warning(`${cause} ${fate}`);
    if (errorText === null) removeOldTails(server, directory.inDataDirectory(''), name);
    done(loss === null ? null : errorText);
  });
}
