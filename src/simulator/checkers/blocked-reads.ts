/**
 * A client of the proxy that is blocked in XREAD gets the first entry that is added, or an error. It never gets an entry from before its
 * command. That holds while the servers keep all acknowledged writes.
 */
import type { Scene } from '../run/scene.js';
import { OLD_ID } from '../workload/blocked-reader.js';
import { keepsAllWrites } from './each-command-once.js';

export function checkBlockedReads(scene: Scene): void {
  let problem: string | null = null;
  scene.on('blocked-read', ({ args, awaitedId, id }) => {
    scene.emit('counted', 'blocked reads through the proxy');
    if (!(id > OLD_ID && id <= (awaitedId ?? id)))
      problem ??= `${args.join(' ')} got entry ${id} instead of ${awaitedId ?? 'a new one'}`;
  });
  scene.on('settled', () => {
    if (problem !== null && keepsAllWrites(scene)) scene.violate('blocked-reads', problem);
  });
}
