/** Keeps the free space of the AOF's disk current for INFO. It polls in the background, because a disk may hang. */
import type { Server } from '../server/server.js';

const INTERVAL_MS = 2000;
const IDLE_INTERVAL_MS = 10_000;

export function followFreeSpace(server: Server, path: () => string): void {
  const { persistenceStatus: status, platform } = server;
  let readAtMs = -Infinity;
  server.cronTasks.push(() => {
    const intervalMs = server.cronTimer.isIdle ? IDLE_INTERVAL_MS : INTERVAL_MS;
    if (!status.aofEnabled || server.steadyNowMs < readAtMs + intervalMs) return;
    readAtMs = Infinity;
    platform.disk.freeBytes?.(path(), (bytes) => {
      status.aofDiskFreeBytes = bytes;
      readAtMs = server.steadyNowMs;
    });
  });
}
