/** The steps of a load that concern the rest of the server: discarding the old dataset, and announcing the new one. */
import type { Keyspace } from '../../data/keyspace/keyspace.js';
import { expectGrowth } from '../../data/keyspace/store/block-allocator.js';
import type { KeyspaceLoader } from '../../engine/persistence/loading/keyspace-loader.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import { ProgressTracker } from '../../engine/server/progress-tracker.js';
import type { Server } from '../../engine/server/server.js';

export interface SnapshotLoadContext {
  readonly server: Server;
  readonly persistence: Persistence;
  /** Also drops the backlog. Called before the dataset is replaced. */
  readonly detachReplicas: () => void;
}

/**
 * The error for a snapshot that arrives after the final work of a shutdown has begun. It is not loaded, because the saved files would not
 * match the dataset.
 */
export const SHUTTING_DOWN =
  'MASTER <-> REPLICA sync: The snapshot is not loaded, because this server shuts down';

export function newTransferProgress({ platform, log }: Server): ProgressTracker {
  return new ProgressTracker(platform.clock, log, 'MASTER <-> REPLICA sync: Receiving the keys');
}

/** A second dataset, into which a snapshot is loaded while it arrives. */
export class StagingDataset {
  readonly loader: KeyspaceLoader;
  private readonly built: Keyspace;

  constructor(private readonly context: SnapshotLoadContext) {
    this.built = context.server.keyspace.emptyCopy();
    this.loader = context.persistence.loading.newLoader(this.built, false);
    expectGrowth(Infinity);
  }

  /** Makes the staged dataset the server's dataset. */
  install(): void {
    const { server, persistence } = this.context;
    expectGrowth(0);
    persistence.loading.recordResult(this.loader);
    server.keyspace.databases.forEach((database, index) => {
      const { table } = database;
      database.replaceTable(this.built.databases[index].table);
      server.keyspace.discard(table);
    });
    server.keyspace.loadedFields = this.built.loadedFields;
  }

  /** Frees the memory of an incomplete dataset. */
  discard(): void {
    expectGrowth(0);
    for (const { table } of this.built.databases) this.context.server.keyspace.discard(table);
  }
}

/** Empties the dataset. The caller has a complete snapshot that has passed its check. The files stay as they are. */
export function discardDataset({ server, persistence, detachReplicas }: SnapshotLoadContext): void {
  persistence.saving.abort('a replica is about to load the snapshot of its master');
  // The log is closed first, so that it ends with the position of the old dataset.
  persistence.aof.suspend();
  detachReplicas();
  if (server.keyspace.size > 0) persistence.datasetLoss.begin();
  server.log.notice('MASTER <-> REPLICA sync: Flushing old data');
  for (const database of server.keyspace.databases) database.flush();
  server.tracking.flushed();
}

/** The new dataset and its functions are in place: notifies clients that watch keys or are blocked on keys. */
export function announceDataset({ server, persistence }: SnapshotLoadContext): void {
  for (const database of server.keyspace.databases) {
    database.replaceTable(database.table);
    server.blocking.databaseReplaced(database);
  }
  // The log is opened again when the offset in the master's stream is known.
  persistence.aof.suspend();
  persistence.datasetLoss.end();
  server.keyspace.dirty++;
  server.blocking.serveReadyKeys();
}
