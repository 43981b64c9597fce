/**
 * A server that has shut down in order starts again with exactly the dataset that it had, if it has a log or was to save a
 * snapshot. That holds whatever the server was doing when the order came.
 *
 * FORCE allows the final save to fail, so nothing is promised with it. Keys that expire are left out, because they may
 * expire in between.
 */
import type { DataService } from '../../launch/data-server.js';
import type { ShutdownOptions } from '../../server/shutdown.js';
import type { Scene } from '../run/scene.js';
import { digestOfLasting } from './dataset-digest.js';

interface Expectation {
  readonly digest: string;
  /** Whether the dataset is in the log. Otherwise it is in the snapshot file. */
  readonly isLogged: boolean;
}

export function checkCleanShutdown(scene: Scene): void {
  /** By member: the options of its latest shutdown. */
  const orders = new Map<string, ShutdownOptions>();
  const expected = new Map<string, Expectation>();
  scene.on('composed', ({ name, dataService }) => {
    dataService?.server.shutdown.addParticipant({ report: (options) => void orders.set(name, options) });
  });
  scene.on('ending', ({ name, dataService }, how) => {
    expected.delete(name);
    const options = orders.get(name);
    if (how !== 'shutdown' || dataService === null || options === undefined) return;
    if (!keepsDataset(dataService, options)) return;
    const { keyspace, config } = dataService.server;
    expected.set(name, { digest: digestOfLasting(keyspace.databases), isLogged: config.values.appendonly });
  });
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

function keepsDataset({ server }: DataService, { force, save }: ShutdownOptions): boolean {
  const { config, persistenceStatus } = server;
  if (force || persistenceStatus.loading !== null) return false;
  // As in Redis, a log that cannot be written does not stop a shutdown.
  if (config.values.appendonly) return persistenceStatus.aofLastWriteOk;
  return save === 'save' || (save === 'default' && config.values.save.length > 0);
}
