/** Keeps the free space of the log's disk current for INFO. It asks in the background, because a disk may hang. */
import type { Server } from '../server/server.js';

const INTERVAL_MS = 2000;

export function followFreeSpace(server: Server, path: () => string): void {
  const { persistenceStatus: status, platform } = server;
  let dueAtMs = 0;
  server.cronTasks.push(() => {
    if (!status.aofEnabled || server.steadyNowMs < dueAtMs) return;
    dueAtMs = Infinity;
    platform.disk.freeBytes?.(path(), (bytes) => {
      status.aofDiskFreeBytes = bytes;
      dueAtMs = server.steadyNowMs + INTERVAL_MS;
    });
  });
}
