/** What persistence needs from replication (server/port-table.ts). */
import type { AofBacklog } from './aof/aof-backlog.js';
import type { AcknowledgedWrite } from './aof/fsync-watermark.js';
import type { AofFile } from './aof/manifest.js';
import type { StreamPosition } from './snapshot/snapshot-frame.js';

export interface StreamPort {
  /** Null when no replica could resume from the present dataset. */
  position(): StreamPosition | null;
  /** The position for a snapshot that replaces this server's own files. It can exist while the stream has none. */
  filePosition(): StreamPosition | null;
  /** Null unless this server leads a durable group. */
  lastAcknowledgedWrite(): AcknowledgedWrite | null;
  /** The replaced increments of the AOF that replicas may still need. */
  keptIncrements(): readonly AofFile[];
  readonly backlog: AofBacklog | null;
}

export interface PersistencePorts {
  replication: StreamPort;
}

export const ABSENT_PORTS: PersistencePorts = {
  replication: {
    position: () => null,
    filePosition: () => null,
    lastAcknowledgedWrite: () => null,
    keptIncrements: () => [],
    backlog: null,
  },
};
