/**
 * A process that starts after its predecessor was killed restores from the log exactly the same dataset: no command is
 * missing, executed twice or executed differently. This holds for masters and replicas.
 *
 * The rule applies only if the log was complete and the system had all of it. Keys that expire are left out, because
 * they may expire in between.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { Scene } from '../run/scene.js';
import { digestOfLasting } from './dataset-digest.js';

export function checkRecoveryFromLog(scene: Scene): void {
  /** By member: the dataset of its last process. */
  const expected = new Map<string, { readonly digest: string; readonly isSynced: boolean }>();
  scene.on('ending', ({ name, dataService }, how) => {
    if (how === 'power-loss' && expected.get(name)?.isSynced === false) expected.delete(name);
    // A process that ended before it had loaded its data has changed no file.
    if (dataService === null || dataService.server.persistenceStatus.loading !== null) return;
    expected.delete(name);
    if (how === 'kill' && isLogged(dataService)) {
      const { keyspace, aofPosition } = dataService.server;
      const isSynced = dataService.persistence.aof.hasSynced(aofPosition);
      expected.set(name, { digest: digestOfLasting(keyspace.databases), isSynced });
    }
  });
  scene.on('files-lost', (name) => expected.delete(name));
  // The rules `returned-data` and `durable-writes` check a server that rewinds its AOF.
  scene.on('rewinding', ({ name }) => expected.delete(name));
  scene.on('started', ({ name, dataService }) => {
    const digest = expected.get(name)?.digest;
    // The log may have been switched on without CONFIG REWRITE.
    if (!expected.delete(name) || dataService?.server.config.values.appendonly !== true) return;
    if (digestOfLasting(dataService.server.keyspace.databases) === digest) return;
    scene.violate('recovery', `${name} restored another dataset from its log than it had`);
  });
}

function isLogged({ persistence: { aof }, server }: DataService): boolean {
  return aof.hasSynced(0) && aof.bufferedBytes === 0 && server.persistenceStatus.aofLastWriteOk;
}
