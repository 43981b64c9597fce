/**
 * A master that is killed restores every write that it had acknowledged from its log. With `appendfsync always` this
 * holds after a power failure, too, as soon as the server has confirmed that setting or a write under it.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { Write } from '../workload/write-ledger.js';
import type { Ending, Scene } from '../run/scene.js';

export function checkRecovery(scene: Scene): void {
  const expected = new Map<string, { readonly writes: readonly Write[]; readonly isSynced: boolean }>();
  const isSwitching = watchSwitches(scene);
  scene.on('ending', (member, how) => {
    const service = member.dataService;
    if (how === 'power-loss' && expected.get(member.name)?.isSynced === false) expected.delete(member.name);
    // A process that ended before it had loaded its data has changed no file.
    if (service === null || service.server.persistenceStatus.loading !== null) return;
    const isSynced = isAofDurable(service, 'power-loss') && !isSwitching(member.name);
    const isEarly = how === 'power-loss' && isSwitching(member.name);
    const isGuaranteed = service.replication.isMaster && isAofDurable(service, how) && !isEarly;
    const writes = isGuaranteed ? acknowledgedBy(scene, member.name, service) : [];
    expected.set(member.name, { writes, isSynced });
  });
  scene.on('files-lost', (name) => expected.delete(name));
  // The rules `returned-data` and `durable-writes` check a server that rewinds its AOF.
  scene.on('rewinding', ({ name }) => expected.delete(name));
  scene.on('started', (member) => {
    const writes = expected.get(member.name)?.writes ?? [];
    expected.delete(member.name);
    const server = member.dataService?.server;
    // The log may have been switched on without CONFIG REWRITE.
    if (server?.config.values.appendonly !== true) return;
    const { keyspace } = server;
    const missing = writes.filter(({ key }) => !keyspace.databases[0].exists(key));
    if (missing.length === 0) return;
    const text = `${member.name} restarted without ${missing.length} of ${writes.length} acknowledged writes, first ${missing[0].key}`;
    scene.violate('recovery', text);
  });
}

/** Tells whether a server has had another `appendfsync`, and has confirmed nothing under `always` since. */
function watchSwitches(scene: Scene): (server: string) => boolean {
  const unsyncedUntilMs = new Map<string, number>();
  scene.on('composed', ({ name }) => unsyncedUntilMs.delete(name));
  scene.on('turn', ({ name }, { server }) => {
    if (server.config.values.appendfsync !== 'always') unsyncedUntilMs.set(name, scene.nowMs);
  });
  scene.on('setting-changed', (server, { name, value }) => {
    if (name === 'appendfsync' && value === 'always') unsyncedUntilMs.delete(server);
  });
  scene.on('acknowledged', ({ server, sentMs }) => {
    if (sentMs > (unsyncedUntilMs.get(server) ?? Infinity)) unsyncedUntilMs.delete(server);
  });
  return (server) => unsyncedUntilMs.has(server);
}

/** Whether the AOF was complete when the process ended, and survives this kind of termination. */
function isAofDurable({ persistence, server }: DataService, how: Ending): boolean {
  const { aof } = persistence;
  if (how === 'replacement' || !aof.hasSynced(0) || !server.persistenceStatus.aofLastWriteOk) return false;
  if (server.config.values.appendfsync === 'always') return true;
  // While an fsync is slow, `everysec` holds back up to two seconds of writes, as Redis does. The system does not have
  // these acknowledged writes yet.
  return how !== 'power-loss' && aof.bufferedBytes === 0;
}

function acknowledgedBy(scene: Scene, name: string, { server }: DataService): Write[] {
  return scene.writes.acknowledged.filter(
    (write) => write.server === name && server.keyspace.databases[0].exists(write.key),
  );
}
