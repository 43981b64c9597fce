/** The steps of a load that concern the rest of the server: discarding the old dataset, and announcing the new one. */
import type { Persistence } from '../../persistence/persistence.js';
import type { Server } from '../../server/server.js';

/** The parts of the server that a load uses. */
export interface SnapshotLoadContext {
  readonly server: Server;
  readonly persistence: Persistence;
  /** Disconnects this server's own replicas and drops its backlog, because the dataset is about to be replaced. */
  readonly detachReplicas: () => void;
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
