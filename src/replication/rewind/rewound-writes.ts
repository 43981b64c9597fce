/**
 * Saves the writes that a rewind truncates to a file, because it may be their last copy.
 *
 * Most failovers under load leave unacknowledged writes, so those files have a bounded retention. A file with acknowledged writes is the
 * result of an incident, and stays until the operator deletes it.
 */
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import type { AofTail } from '../../engine/persistence/aof/aof-tail.js';
import type { Server } from '../../engine/server/server.js';
import type { RewindPoints, PositionMark } from '../../failover/durable/rewind-points.js';

const MAX_REWOUND_FILES = 10;
const MAX_REWOUND_BYTES = 256 * 1024 * 1024;
const ROUTINE_FILE = /^rewound-writes-(\d+)-\d+\.aof$/;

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
    if (errorText === null) removeOldFiles(server, directory.inDataDirectory(''), name);
    done(loss === null ? null : errorText);
  });
}

/** Outside a durable group there are no terms, so the files are numbered. */
export function nextRewoundWritesName(names: readonly string[], offset: number): string {
  const last = names.reduce((max, name) => Math.max(max, Number(ROUTINE_FILE.exec(name)?.[1] ?? 0)), 0);
  return `rewound-writes-${last + 1}-${offset}.aof`;
}

export function removeOldFiles({ platform: { disk }, log }: Server, directory: string, newest: string): void {
  const ageRank = (name: string): number =>
    name === newest ? -Infinity : -Number(ROUTINE_FILE.exec(name)?.[1]);
  try {
    const names = disk.listDirectorySync(directory).filter((name) => ROUTINE_FILE.test(name));
    let totalBytes = 0;
    for (const [index, name] of names.sort((a, b) => ageRank(a) - ageRank(b)).entries()) {
      totalBytes += disk.statusSync(directory + name)?.sizeBytes ?? 0;
      if (index > 0 && (index >= MAX_REWOUND_FILES || totalBytes > MAX_REWOUND_BYTES))
        disk.unlinkSync(directory + name);
    }
  } catch (error) {
    if (!isSystemError(error)) throw error;
    log.warning(`Cannot remove old rewound-writes files: ${systemErrorText(error)}`);
  }
}
