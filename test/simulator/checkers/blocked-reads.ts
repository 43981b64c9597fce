/**
 * A client of the proxy that is blocked in XREAD gets the first entry that is added, or an error. It never gets an entry from before its
 * command. Only a read that overlaps an excused loss of writes is exempt.
 */
import type { Scene } from '../run/scene.js';
import { OLD_ID, type BlockedRead } from '../workload/blocked-reader.js';

export function checkBlockedReads(scene: Scene): void {
  const reads: BlockedRead[] = [];
  scene.on('blocked-read', (read) => reads.push(read));
  scene.on('settled', () => {
    const isExcused = scene.lossWindows.excusePredicate('blocked reads');
    for (const { args, awaitedId, id } of reads.filter((read) => !isExcused(read))) {
      if (!(id > OLD_ID && id <= (awaitedId ?? id)))
        return scene.violate(
          'blocked-reads',
          `${args.join(' ')} got entry ${id} instead of ${awaitedId ?? 'a new one'}`,
        );
    }
  });
}
