/** Checks whether ports are free. */
import { addressFamily, isLoopbackHost, isWildcard } from '../../../base/platform/ip-address.js';
import type { Address, Connection, Listener, Network, Platform } from '../../../base/platform/platform.js';

export const LAST_PORT = 65_535;
/** A local connection is accepted or refused immediately, unless a firewall drops it. */
const PROBE_TIMEOUT_MS = 500;
/** macOS listens on these for AirPlay, which does not need loopback. 7000 is also the usual first port of a cluster. */
const AIRPLAY_PORTS = [5000, 7000];

export type PortPlatform = Pick<Platform, 'network' | 'timers' | 'processes'>;

/** Resolves to the listener or to the error. By default, the listener closes each connection that it accepts. */
export function tryListen(
  network: Network,
  address: Address,
  onConnection = (connection: Connection): void => connection.destroy(),
): Promise<{ readonly error: NodeJS.ErrnoException | null; readonly listener: Listener | null }> {
  return new Promise((resolve) =>
    network.listen(address, {}, onConnection, (error, listener) => resolve({ error, listener })),
  );
}

/** Whether a server can listen on this port now, without taking the clients of another one. */
export async function isPortFree(platform: PortPlatform, host: string, port: number): Promise<boolean> {
  const { listener } = await tryListen(platform.network, { host, port });
  listener?.close();
  return listener !== null && !(await hasListener(platform, host, port));
}

/**
 * Whether another process accepts connections at a local address. macOS and Windows let one process listen on 127.0.0.1 while
 * another one, such as Docker, has the same port on 0.0.0.0. So a successful bind does not prove that a port is unused.
 */
export function hasListener(
  { network, timers, processes: { operatingSystem } }: PortPlatform,
  bindHost: string,
  port: number,
): Promise<boolean> {
  const loopback = addressFamily(bindHost) === 6 ? '::1' : '127.0.0.1';
  const host = isWildcard(bindHost) ? loopback : bindHost;
  // On Linux a service mesh, or the machine that holds a floating address, may accept the connection.
  if (port === 0 || (operatingSystem.startsWith('Linux') && !isLoopbackHost(host)))
    return Promise.resolve(false);
  const mayBeAirPlay = operatingSystem.startsWith('Darwin') && AIRPLAY_PORTS.includes(port);
  return new Promise((resolve) => {
    let isFound = false;
    const finish = (result: boolean): void => {
      isFound = result;
      connection.destroy();
    };
    const timeout = timers.after(PROBE_TIMEOUT_MS, () => finish(false));
    const connection = network.connect(
      { host, port },
      {},
      {
        onConnect() {
          if (mayBeAirPlay) connection.write(Buffer.from('PING\r\n'));
          // A connection to an unused ephemeral port can reach itself.
          else finish(connection.localPort !== port);
        },
        onData: (bytes) => finish(/^[+-]/.test(bytes.latin1Slice(0, 1))),
        onDrain: () => undefined,
        onEnd: () => finish(false),
        onClose() {
          timeout.cancel();
          resolve(isFound);
        },
      },
    );
  });
}
