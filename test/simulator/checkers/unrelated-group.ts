/**
 * A group that has got the address of a server is never touched: its master stays a master with all of its keys, and its replica
 * keeps following it. The rule does not apply if the sentinels run without their guards.
 *
 * There is one exception, at the address of the master (docs/guarantees.md, "A server gets the wrong master"). A sentinel that reaches no
 * server with the group's data cannot tell the unrelated master from its own after an empty restart, and takes it for that as Redis does.
 * The servers may then be reconfigured, but the master must still have its keys, in memory or in a saved file.
 */
import type { UnrelatedGroup } from '../faults/unrelated-groups.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';
import { savedFilesOf } from './kept-writes.js';

export function checkUnrelatedGroup(scene: Scene): void {
  if (scene.plan.unguarded === 'all') return;
  scene.on('unrelated-group', (group) => {
    scene.emit('counted', 'unrelated groups at reused addresses');
    const isMistakenForMaster = watchAdoption(scene, group);
    const check = (): void => {
      const problem = isMistakenForMaster() ? findDestruction(group) : findInterference(group);
      if (problem === null) return;
      scene.off('turn', check);
      scene.violate('unrelated-group', problem);
    };
    scene.on('turn', check);
  });
}

/** Tells whether a sentinel has taken the unrelated master into the group's history while it had no better server. */
function watchAdoption(scene: Scene, { master: unrelated }: UnrelatedGroup): () => boolean {
  /** The sentinels that have adopted it. Only the turn in which one does so can excuse that. */
  const adopters = new Set<string>();
  let isExcused = false;
  return () => {
    if (isExcused) return true;
    const runId = unrelated.dataService?.server.runId;
    for (const { name, sentinelService } of scene.world.members) {
      const master = sentinelService?.sentinel.masters.get(MASTER_NAME);
      if (master === undefined || runId === undefined || adopters.has(name)) continue;
      if (master.history.records.get(master.recordName)?.runId !== runId) continue;
      adopters.add(name);
      const reached = [...master.replicas.values()].filter(({ suspected, link }) => !suspected && link.isUp);
      const hasData = ({ address, dataService }: SimulatedMember): boolean =>
        (dataService?.server.keyspace.size ?? 0) > 0 && reached.some((each) => each.address.ip === address);
      isExcused ||= master.address.ip === unrelated.address && !scene.world.members.some(hasData);
    }
    if (isExcused) scene.emit('counted', 'unrelated masters taken for a restarted one');
    return isExcused;
  };
}

function findDestruction({ master, keys }: UnrelatedGroup): string | null {
  const database = master.dataService?.server.keyspace.databases[0];
  if (database === undefined || keys.every((key) => database.exists(key))) return null;
  const files = savedFilesOf(master).map((name) => master.fileText(`/${master.name}/${name}`) ?? '');
  const isSaved = files.some((text) => keys.every((key) => text.includes(key)));
  return isSaved ? null : `${master.name} has lost keys, and has not saved them`;
}

function findInterference({ master, replica, keys }: UnrelatedGroup): string | null {
  if (master.dataService === null || replica.dataService === null) return null;
  const { replication, server } = master.dataService;
  if (replication.asReplica !== null)
    return `${master.name} has become a replica of ${replication.asReplica.link.host}`;
  const followed = replica.dataService.replication.asReplica?.link.host;
  if (followed !== master.address) return `${replica.name} now follows ${followed ?? 'no master'}`;
  return server.keyspace.size < keys.length ? `${master.name} has lost keys` : null;
}
