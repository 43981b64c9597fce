/**
 * Keeps two processes from using one nodes.conf. Both would be the same node and could vote twice.
 *
 * Redis uses flock(2), which Node does not have. A local socket beside the file does the same: the system frees it
 * when the process dies, and a second process that can connect to it knows that the file is in use. Without such
 * sockets, or if the path is too long for one, there is no lock; the log says so. On Windows the platform makes a named pipe
 * of the path.
 */
import type { Logger } from '../../base/log/logger.js';
import type { ConnectionHandler, Listener, Network } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';

export class NodesLock {
  private listener: Listener | null = null;
  private readonly socketPath: string;

  constructor(
    private readonly network: Network,
    private readonly path: string,
    private readonly log: Logger,
  ) {
    this.socketPath = `${path}.lock`;
  }

  /** @param done gets null, or the line for the log if another process uses the file */
  acquire(done: (error: string | null) => void): void {
    let isLocked = false;
    const handler: ConnectionHandler = {
      onConnect: () => {
        isLocked = true;
        connection.destroy();
      },
      onData: () => undefined,
      onDrain: () => undefined,
      onEnd: () => undefined,
      onClose: () => {
        if (!isLocked) this.listen(done);
        else {
          done(
            `Sorry, the cluster configuration file ${this.path} is already used by a different Redis Cluster node. ` +
              'Please make sure that different nodes use different cluster configuration files.',
          );
        }
      },
    };
    const connection = this.network.connect({ path: this.socketPath }, {}, handler);
  }

  release(): void {
    this.listener?.close();
    this.listener = null;
  }

  private listen(done: (error: string | null) => void): void {
    this.network.listen(
      { path: this.socketPath },
      {},
      (incoming) => incoming.destroy(),
      (error, listener) => {
        this.listener = listener;
        if (listener === null) {
          this.log.warning(`The cluster configuration file cannot be locked: ${systemErrorText(error)}`);
        }
        done(null);
      },
    );
  }
}
