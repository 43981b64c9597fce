/**
 * No acknowledged write is lost that the promoted replica had: if the final master's history contains the write, its
 * dataset contains the key.
 *
 * Each other missing write is counted by its excuse. durable-writes.ts judges whether a durable group may lose it.
 */
import type { Excuse } from '../run/loss-windows.js';
import type { Scene } from '../run/scene.js';
import { finalMasters } from '../run/final-masters.js';
import type { Write } from '../workload/write-ledger.js';

export function checkAcknowledgedWrites(scene: Scene): void {
  scene.on('settled', () => {
    const masters = finalMasters(scene);
    for (const write of scene.writes.acknowledged) {
      if (masters.some(({ service }) => service.server.keyspace.databases[0].exists(write.key))) continue;
      let isFlushed = false;
      for (const { member, service } of masters) {
        const { identity, offset } = service.replication.history;
        const present = { replid: identity.replid, offset };
        const past = scene.histories
          .keyPositionsOf(write)
          .filter((each) => scene.histories.includes(present, each));
        if (past.length === 0) continue;
        const keyPosition = past.reduce((a, b) => (b.offset > a.offset ? b : a));
        // Moving a slot deletes its keys at the source. migrated-keys.ts checks that the target has imported them.
        if (keyPosition.isRemoval) continue;
        const { flushes } = scene.histories;
        isFlushed = flushes.some(
          (flush) => flush.offset > keyPosition.offset && scene.histories.includes(present, flush),
        );
        if (isFlushed) continue;
        const where = `${keyPosition.replid.slice(0, 8)}:${keyPosition.offset}`;
        scene.violate(
          'acknowledged-writes',
          `${write.key} at ${where} is in the history of ${member.name}, but not in its dataset`,
        );
      }
      scene.emit(
        'counted',
        isFlushed ? 'writes deleted by FLUSHALL' : `writes lost: ${excuseOf(scene, write) ?? 'no excuse'}`,
      );
    }
  });
}

function excuseOf({ plan, machines, mode, losses }: Scene, write: Write): Excuse | null {
  if (machines !== null) return machines.excuseOf(write);
  if ((plan.durability?.acknowledgements ?? 0) === 0) return 'asynchronous replication';
  if (mode.areGuaranteesSuspended || mode.unguaranteed.has(write)) return 'durable mode was off';
  return losses?.isToleranceExceeded === true ? 'more failures than tolerated' : null;
}
