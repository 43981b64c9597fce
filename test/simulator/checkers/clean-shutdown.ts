/**
 * After a graceful shutdown a server restarts with exactly the dataset that it had, if it has an AOF or was to save a snapshot. This holds
 * whatever the server was doing when the shutdown was requested.
 *
 * FORCE allows the final save to fail, so it guarantees nothing. Keys with a TTL are ignored, because they may expire in between.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { ShutdownOptions } from '../../../src/engine/server/shutdown.js';
import type { Scene } from '../run/scene.js';
import { digestOfLasting } from './dataset-digest.js';

interface ShutdownRequest extends ShutdownOptions {
  /** Whether the server has been a replica without a link since the final work began. It may have been a master at first. */
  wasSynchronizing: boolean;
  /** The settings when the shutdown's final work began. A change during that work has no effect on it. */
  readonly hadSavePoints: boolean;
  readonly hadLog: boolean;
}

interface Expectation {
  readonly digest: string;
  /** Whether the dataset is in the log. Otherwise it is in the snapshot file. */
  readonly isLogged: boolean;
}

export function checkCleanShutdown(scene: Scene): void {
  /** By member: its latest shutdown. */
  const shutdownRequests = new Map<string, ShutdownRequest>();
  const expected = new Map<string, Expectation>();
  scene.on('composed', ({ name, dataService }) => {
    if (dataService === null) return;
    const report = (options: ShutdownOptions): void => {
      const { save, appendonly } = dataService.server.config.values;
      const wasSynchronizing = dataService.replication.asReplica?.link.isUp === false;
      shutdownRequests.set(name, {
        ...options,
        wasSynchronizing,
        hadSavePoints: save.length > 0,
        hadLog: appendonly,
      });
    };
    dataService.server.shutdown.addParticipant({ report });
  });
  scene.on('turn', ({ name }, { replication }) => {
    const shutdownRequest = shutdownRequests.get(name);
    if (shutdownRequest !== undefined && replication.asReplica?.link.isUp === false)
      shutdownRequest.wasSynchronizing = true;
  });
  scene.on('ending', ({ name, dataService }, how) => {
    expected.delete(name);
    const shutdownRequest = shutdownRequests.get(name);
    if (how !== 'shutdown' || dataService === null || shutdownRequest === undefined) return;
    if (!keepsDataset(dataService, shutdownRequest)) return;
    const { keyspace, config } = dataService.server;
    expected.set(name, { digest: digestOfLasting(keyspace.databases), isLogged: config.values.appendonly });
  });
  scene.on('files-lost', (name, which) => which === 'all' && expected.delete(name));
  // The rules `returned-data` and `durable-writes` check a server that rewinds its AOF.
  scene.on('rewinding', ({ name }) => expected.delete(name));
  scene.on('started', ({ name, dataService }) => {
    const expectation = expected.get(name);
    expected.delete(name);
    if (expectation === undefined || dataService === null) return;
    const { keyspace, config } = dataService.server;
    // A setting that was changed without CONFIG REWRITE makes the server load the other file.
    if (config.values.appendonly !== expectation.isLogged) return;
    if (digestOfLasting(keyspace.databases) === expectation.digest) return;
    const file = expectation.isLogged ? 'log' : 'snapshot';
    scene.violate('clean-shutdown', `${name} restored another dataset from its ${file} than it had`);
  });
}

function keepsDataset(
  { server, persistence }: DataService,
  { force, save, wasSynchronizing, hadSavePoints, hadLog }: ShutdownRequest,
): boolean {
  const { config, persistenceStatus } = server;
  if (force || persistenceStatus.loading !== null || config.values.appendonly !== hadLog) return false;
  // A snapshot that arrives during the last fsync comes too late. The former AOF stays, as if the server had exited immediately.
  if (wasSynchronizing && config.values.appendonly && !persistence.aof.isComplete) return false;
  // As in Redis, a log that cannot be written does not stop a shutdown.
  if (config.values.appendonly) return persistenceStatus.aofLastWriteOk;
  return save === 'save' || (save === 'default' && hadSavePoints);
}
