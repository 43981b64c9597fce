/** Lets one outgoing socket get its addresses from {@link DnsCache}. The socket keeps the host name, which TLS checks. */
import type { LookupFunction, Socket } from 'node:net';
import { movedError, type DnsCache } from '../dns-cache.js';
import { addressFamily } from '../ip-address.js';
import type { Resolution } from '../platform.js';

export class SocketDnsLookup {
  private socket: Socket | null = null;
  private resolution: Resolution | null = null;

  constructor(
    private readonly names: DnsCache,
    private readonly sourceAddress = '',
  ) {}

  /** The `lookup` option of the socket. Node calls it only for a name. */
  readonly lookup: LookupFunction = (name, { all }, callback) => {
    this.resolution = this.names.resolve(
      name,
      (error, addresses) => {
        const found = addresses.map((address) => ({ address, family: addressFamily(address) }));
        // A socket with a source address tries only one address, which must have its family.
        const first = found.find(({ family }) => family === addressFamily(this.sourceAddress)) ?? found[0];
        if (error !== null) callback(error, '');
        else if (all === true) callback(null, found);
        else callback(null, first.address, first.family);
      },
      () => {
        // Aborts the attempt, because nothing may respond at the old address, and a timeout would take minutes.
        if (this.socket?.connecting === true) this.socket.destroy(movedError(name));
      },
    );
  };

  /** Closing the socket cancels the wait for its address. */
  attach(socket: Socket): Socket {
    this.socket = socket;
    return socket.once('close', () => this.resolution?.cancel());
  }
}
