/**
 * Prevents the system from using the members' ports for outgoing connections of any program while no member listens
 * there. It is for ports that a user has chosen.
 *
 * Linux never assigns a port to which a socket was bound explicitly. A server can still listen there if that socket
 * is connected and both sockets have SO_REUSEADDR, which libuv and Redis set. So one connection from each port is
 * enough. Other systems use ports from 49152 on for outgoing connections, so there is nothing to do there.
 */
import { IGNORING_HANDLER } from '../../../base/platform/ignoring-handler.js';
import type { Connection, Listener, Platform } from '../../../base/platform/platform.js';
import { tryListen } from './port-availability.js';

const HOST = '127.0.0.1';

export class HeldPorts {
  private readonly connections: Connection[] = [];
  private listener: Listener | null = null;

  constructor(private readonly platform: Pick<Platform, 'network' | 'processes'>) {}

  /** Resolves with the ports that other programs use. */
  async hold(ports: readonly number[]): Promise<number[]> {
    if (!this.platform.processes.operatingSystem.startsWith('Linux')) return [];
    const target = await this.listenOnOtherPort(ports);
    const held = await Promise.all(ports.map((port) => this.connectFrom(port, target)));
    return ports.filter((_, index) => !held[index]);
  }

  release(): void {
    // A reset leaves no port in TIME_WAIT.
    for (const connection of this.connections.splice(0)) connection.reset();
    this.listener?.close();
    this.listener = null;
  }

  /** Listens on a free port that is none of these. The kernel chooses the port, so it may take several attempts. */
  private async listenOnOtherPort(ports: readonly number[]): Promise<number> {
    const ignore = (connection: Connection): void => void (connection.handler = IGNORING_HANDLER);
    const refused: Listener[] = [];
    for (;;) {
      const { error, listener } = await tryListen(this.platform.network, { host: HOST, port: 0 }, ignore);
      if (listener === null) throw error!;
      const { address } = listener;
      if ('port' in address && !ports.includes(address.port)) {
        this.listener = listener;
        for (const other of refused) other.close();
        return address.port;
      }
      refused.push(listener);
    }
  }

  private connectFrom(sourcePort: number, port: number): Promise<boolean> {
    return new Promise((resolve) => {
      const connection = this.platform.network.connect(
        { host: HOST, port },
        { sourceAddress: HOST, sourcePort },
        { ...IGNORING_HANDLER, onConnect: () => resolve(true), onClose: () => resolve(false) },
      );
      this.connections.push(connection);
    });
  }
}
