/**
 * A restarted server loads at least the position that its AOF has reported as synced, despite power failures and failed fsyncs. A member of
 * `vedette serve` finds its files corrupt only if a fault or an operator has changed them.
 *
 * The rule is checked for each server, because the other servers of the group would hide what one has lost.
 */
import type { Scene } from '../run/scene.js';

const CORRUPTION = /Bad file format|Checksum mismatch|lost synced writes|is not the last file/;

export function checkSyncedLog(scene: Scene): void {
  const syncedOffsets = new Map<string, number>();
  let areFilesChanged = false;
  scene.on('composed', ({ name, dataService }) => {
    const aof = dataService?.persistence.aof;
    aof?.durableListeners.push(() => {
      // The next log may begin with another history.
      if (!aof.isComplete) syncedOffsets.delete(name);
      else if (aof.syncedMark !== null) syncedOffsets.set(name, aof.syncedMark.offset);
    });
  });
  scene.on('files-lost', (name, which) => which === 'all' && syncedOffsets.delete(name));
  // The rules `returned-data` and `durable-writes` check a server that rewinds its AOF.
  scene.on('rewinding', ({ name }) => syncedOffsets.delete(name));
  scene.on('started', ({ name, dataService }) => {
    const synced = syncedOffsets.get(name);
    const loaded = dataService?.persistence.aof.lastLoadedPosition?.offset;
    syncedOffsets.delete(name);
    if (synced === undefined || loaded === undefined) return;
    scene.emit('counted', 'starts that were compared with the synced position');
    if (loaded < synced)
      scene.violate(
        'synced-log',
        `${name} has loaded its log up to ${loaded}, but had synced it up to ${synced}`,
      );
  });
  scene.on('fault-begins', ({ kind }) => (areFilesChanged ||= kind === 'damage'));
  scene.on('start-failed', ({ name, host }, problem) => {
    if (areFilesChanged || scene.machinesWithStorageFaults.has(host.name)) return;
    // Other servers stay down, which `recovery` reports.
    if (scene.machines !== null && CORRUPTION.test(problem))
      scene.violate('synced-log', `${name} cannot load files that nobody has changed: ${problem}`);
  });
}
