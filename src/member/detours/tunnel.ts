/**
 * A member's end of a proxy's detour. A connection to the peer port begins with the line `TUNNEL password host:port`, and all
 * further bytes are copied to and from that server. There is no reply: a refusal closes the connection.
 *
 * A proxy that logs in as an ACL user adds that name as a further word, and sends both in hexadecimal.
 */
import { formatAddress, parseAddress, type HostAndPort } from '../../client/address.js';
import type { Connection, ConnectionHandler, Network } from '../../base/platform/platform.js';
import { INTERNAL_USER_PREFIX } from '../../instance/administration/member-protocol.js';
import type { UserLogin } from '../model/internal-users.js';

const KEYWORD = 'TUNNEL';
const MAX_HEADER_BYTES = 2048;
/** A tunnel has no heartbeat of its own, so TCP has to notice a proxy or server that has lost power. */
const KEEPALIVE_SECONDS = 15;

export function tunnelHeader({ username, password }: UserLogin, server: HostAndPort): Buffer {
  const hex = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('hex');
  const address = formatAddress(server);
  const args = username.startsWith(INTERNAL_USER_PREFIX)
    ? [password, address]
    : [hex(password), address, hex(username)];
  return Buffer.from(`${KEYWORD} ${args.join(' ')}\r\n`, 'latin1');
}

/** Apart from the TUNNEL line, all requests at the peer port are RESP arrays. */
export function beginsTunnel(firstChunk: Buffer): boolean {
  return firstChunk[0] === KEYWORD.charCodeAt(0);
}

export interface TunnelOwner {
  /** @param login the password of the members' proxies, or the login of an ACL user */
  admits(login: string | UserLogin, server: HostAndPort): boolean;
  onConnected(server: HostAndPort): void;
  onClosed(): void;
}

export class Tunnel implements ConnectionHandler {
  private server: Connection | null = null;
  /** The input before the server is connected; null afterwards. */
  private pendingInput: Buffer | null = Buffer.alloc(0);

  constructor(
    private readonly network: Network,
    private readonly proxy: Connection,
    private readonly owner: TunnelOwner,
  ) {}

  onConnect(): void {}

  onData(chunk: Buffer): void {
    if (this.pendingInput !== null) {
      this.pendingInput = Buffer.concat([this.pendingInput, chunk]);
      if (this.server === null) this.readHeader(this.pendingInput);
    } else if (this.server !== null) {
      copy(chunk, this.proxy, this.server);
    }
  }

  onDrain(): void {
    this.server?.resume();
  }

  onEnd(): void {
    this.proxy.destroy();
  }

  onClose(): void {
    this.server?.destroy();
    this.owner.onClosed();
  }

  private readHeader(input: Buffer): void {
    const { proxy } = this;
    const end = input.subarray(0, MAX_HEADER_BYTES).indexOf('\r\n');
    if (end < 0) return input.length < MAX_HEADER_BYTES ? undefined : proxy.destroy();
    const [keyword, password = '', target = '', username = ''] = input.latin1Slice(0, end).split(' ');
    const address = parseAddress(target);
    const bytes = (hex: string): string => Buffer.from(hex, 'hex').latin1Slice();
    const login = username === '' ? password : { username: bytes(username), password: bytes(password) };
    if (keyword !== KEYWORD || address === null || !this.owner.admits(login, address)) return proxy.destroy();
    this.pendingInput = input.subarray(end + 2);
    proxy.pause();
    const server: Connection = this.network.connect(
      address,
      { writesDirectly: true },
      {
        onConnect: () => this.begin(server, address),
        onData: (chunk) => copy(chunk, server, proxy),
        onDrain: () => proxy.resume(),
        onEnd: () => server.destroy(),
        onClose: () => proxy.end(),
      },
    );
    this.server = server;
  }

  private begin(server: Connection, address: HostAndPort): void {
    const { proxy, pendingInput } = this;
    this.pendingInput = null;
    for (const each of [proxy, server]) each.setKeepAlive(KEEPALIVE_SECONDS);
    proxy.resume();
    if (pendingInput !== null) copy(pendingInput, proxy, server);
    this.owner.onConnected(address);
  }
}

function copy(chunk: Buffer, from: Connection, to: Connection): void {
  const written = to.tryWrite?.(chunk, chunk.length) ?? 0;
  if (written < chunk.length) to.write(Buffer.from(chunk.subarray(written)));
  if (to.bufferedBytes > 0) from.pause();
}
