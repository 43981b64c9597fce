/**
 * No acknowledged write is lost that the promoted replica had: if the final master's history contains the write, its
 * dataset contains the key.
 *
 * Replication is asynchronous, so writes that never reached the promoted replica are lost by design. They are counted,
 * but they are no violation.
 */
import type { Scene } from '../run/scene.js';
import { finalMasters } from '../run/final-masters.js';

/** @param onLost gets the number of writes that were lost by design */
export function checkAcknowledgedWrites(scene: Scene, onLost: (count: number) => void): void {
  scene.on('settled', () => {
    const masters = finalMasters(scene);
    let lost = 0;
    for (const write of scene.writes.acknowledged) {
      if (masters.some(({ service }) => service.server.keyspace.databases[0].exists(write.key))) continue;
      lost++;
      for (const { member, service } of masters) {
        const { identity, offset } = service.replication.history;
        const present = { replid: identity.replid, offset };
        const past = scene.histories
          .placesOf(write)
          .filter((each) => scene.histories.includes(present, each));
        if (past.length === 0) continue;
        const place = past.reduce((a, b) => (b.offset > a.offset ? b : a));
        // Moving a slot deletes its keys at the source. migrated-keys.ts checks that the target has taken them.
        if (place.isRemoval) continue;
        const { flushes } = scene.histories;
        if (flushes.some((flush) => flush.offset > place.offset && scene.histories.includes(present, flush)))
          continue;
        const where = `${place.replid.slice(0, 8)}:${place.offset}`;
        scene.violate(
          'acknowledged-writes',
          `${write.key} at ${where} is in the history of ${member.name}, but not in its dataset`,
        );
      }
    }
    onLost(lost);
  });
}
