/** A snapshot that a replica has received can be the base of its new AOF, so that the dataset is written only once. */
import { DEFAULT_RDB_VERSION } from '../../../data/rdb/format.js';
import type { Server } from '../../server/server.js';
import type { SnapshotFacts } from '../loading/keyspace-loader.js';
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import { configuredBackLengths, UnwritableData } from '../snapshot/rdb-version-choice.js';
import type { Snapshots } from '../snapshots.js';
import type { TemporaryFile } from '../temporary-files.js';

/** A durable file with exactly the current dataset. Its owner removes it in this turn, unless it has been renamed. */
export interface ReceivedSnapshot {
  readonly file: TemporaryFile;
  readonly facts: SnapshotFacts;
  readonly version: number;
}

/**
 * Whether the snapshot names this replication position. A restart takes the position from the base, but some masters store none there, or a
 * different one than they announce.
 */
export function namesPosition({ facts }: ReceivedSnapshot, position: StreamPosition | null): boolean {
  return (
    position !== null &&
    facts.replication?.id === position.replid &&
    facts.replication.offset === position.offset
  );
}

/** Whether the settings require files in another format, for example so that an older Redis can load them. */
export function needsConversion(
  { version }: ReceivedSnapshot,
  { config }: Pick<Server, 'config'>,
  snapshots: Snapshots,
): boolean {
  const wanted = snapshots.fileVersion;
  if (wanted instanceof UnwritableData) return false;
  return (
    !config.values['aof-use-rdb-preamble'] ||
    configuredBackLengths(config) !== 'long' ||
    (version > DEFAULT_RDB_VERSION && version !== wanted)
  );
}
