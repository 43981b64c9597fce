/**
 * Makes the connections of clients to servers. At a server that shares links they are virtual connections on one real one
 * (src/base/multiplexing/). At any other server each is a socket.
 */
import type { Connection, ConnectionHandler } from '../../base/platform/platform.js';
import { MultiplexedLink } from './multiplexed-link.js';
import type { ServerIncarnation, MonitoredServer } from './monitored-server.js';

export class LinkPool {
  /** For each server process, the shared link that carries new connections. */
  private readonly newest = new WeakMap<ServerIncarnation, MultiplexedLink>();
  private readonly links = new Set<MultiplexedLink>();

  /** @param clientName the address that the server shows for this connection */
  connect(
    server: MonitoredServer,
    clientName: string,
    handler: ConnectionHandler,
  ): { readonly connection: Connection; readonly carrier: MultiplexedLink | null } {
    const { context } = server;
    let link = this.newest.get(server.incarnation);
    if (!server.sharesLinks || link?.isRefused === true) {
      const connection = context.platform.network.connect(server.address, { writesDirectly: true }, handler);
      return { connection, carrier: null };
    }
    if (link?.acceptsConnections !== true) {
      link = new MultiplexedLink(context, server);
      this.newest.set(server.incarnation, link);
      this.links.add(link);
    }
    return { connection: link.open(clientName, handler), carrier: link };
  }

  /** Called each second. */
  tick(): void {
    for (const link of this.links) {
      link.tick();
      if (link.isClosed) this.links.delete(link);
    }
  }

  close(): void {
    for (const link of this.links) link.close('the proxy has stopped');
    this.links.clear();
  }
}
