/** Reads the free space of a disk while that is wanted. It polls in the background, because a disk may hang. */
import type { Server } from '../server/server.js';

const INTERVAL_MS = 2000;
const IDLE_INTERVAL_MS = 10_000;

export function followFreeSpace(
  server: Pick<Server, 'cronTasks' | 'cronTimer' | 'platform' | 'steadyNowMs'>,
  path: () => string,
  isWanted: () => boolean,
  onRead: (freeBytes: number | null) => void,
): void {
  let readAtMs = -Infinity;
  server.cronTasks.push(() => {
    const intervalMs = server.cronTimer.isIdle ? IDLE_INTERVAL_MS : INTERVAL_MS;
    if (!isWanted() || server.steadyNowMs < readAtMs + intervalMs) return;
    readAtMs = Infinity;
    server.platform.disk.freeBytes?.(path(), (bytes) => {
      onRead(bytes);
      readAtMs = server.steadyNowMs;
    });
  });
}
