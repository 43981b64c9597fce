/** What the guards of asynchronous and of durable replicas share. */
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import type { Server } from '../../engine/server/server.js';
import type { DiskBacklog } from '../disk-backlog/disk-backlog.js';
import type { History } from '../stream/history.js';
import type { Replicas } from '../master/replicas.js';
import type { HeardSentinel } from '../switchover/sentinel-announcements.js';

/** The backoff after a failed save. */
export const SAVE_RETRY_MS = 5000;

export interface GuardContext {
  readonly server: Server;
  readonly persistence: Persistence;
  readonly history: History;
  readonly diskBacklog: DiskBacklog;
  readonly replicas: Replicas;
  /** The position of an AOF that the server has not loaded; null if its dataset is in memory. */
  readonly unloadedPosition: () => Partial<StreamPosition> | null;
  readonly sentinels: () => readonly HeardSentinel[];
  /** The dataset is that of a shard which this cluster node has left. */
  readonly hasOtherShardData: () => boolean;
  readonly isDurable: () => boolean;
  /** This replica has begun to refuse its master. */
  readonly onRefused: () => void;
  /** The link to the master may connect again. */
  readonly onIdle: () => void;
  /** Abandons the handshake or transfer that runs. */
  readonly reconnect: () => void;
}

/** Why a replica does not synchronize. */
export interface Blockage {
  readonly kind: 'lost-history' | 'cannot-save';
  readonly reason: string;
}
