/**
 * Finds out whether a server speaks TLS, because the wrong choice has no error of its own: Redis does not answer a TLS
 * client on a plain port, and closes the connection of a plain client on a TLS port. For programs that a person uses,
 * which may open one more connection to explain a failure.
 */
import type { Address, Connection, ConnectionHandler, ConnectOptions } from '../base/platform/platform.js';
import type { ClientPlatform } from './connection.js';

const LIMIT_MS = 500;
const PING = Buffer.from('PING\r\n');
const ERROR_OR_STATUS = /^[-+]/;

/**
 * Opens a connection of the given kind.
 * @param callback called once: whether the server answered in this protocol
 */
export function speaksProtocol(
  protocol: 'plain' | 'TLS',
  { network, timers }: ClientPlatform,
  address: Address,
  callback: (isSupported: boolean) => void,
): void {
  let isOver = false;
  const finish = (isSupported: boolean): void => {
    if (isOver) return;
    isOver = true;
    timer.cancel();
    connection.destroy();
    callback(isSupported);
  };
  const timer = timers.after(LIMIT_MS, () => finish(false));
  const options: ConnectOptions = protocol === 'TLS' ? { tls: { verification: 'none' } } : {};
  const handler: ConnectionHandler = {
    onConnect: () => {
      if (protocol === 'TLS') finish(true);
      else connection.write(PING);
    },
    onData: (chunk) => finish(ERROR_OR_STATUS.test(chunk.latin1Slice(0, 1))),
    onDrain: () => undefined,
    onEnd: () => finish(false),
    onClose: () => finish(false),
  };
  const connection: Connection = network.connect(address, options, handler);
}
