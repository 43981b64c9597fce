/** Checks whether ports are free. */
import type { Platform } from '../../../base/platform/platform.js';

export const LAST_PORT = 65_535;

/** Whether a server can listen on this port now. */
export function isPortFree(
  platform: Pick<Platform, 'network'>,
  host: string,
  port: number,
): Promise<boolean> {
  return new Promise((resolve) => {
    platform.network.listen(
      { host, port },
      {},
      (connection) => connection.destroy(),
      (_error, listener) => {
        listener?.close();
        resolve(listener !== null);
      },
    );
  });
}
