/** Stands between a proxy and its server, and resets the links of clients after given numbers of bytes. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export interface Break {
  readonly direction: 'commands' | 'replies';
  /** Counted from the last break. */
  afterBytes: number;
}

export class BreakingRelay {
  /** The breaks that have not happened yet. */
  breaks: Break[] = [];
  private readonly listener = createServer((socket) => this.accept(socket));

  constructor(private readonly serverPort: number) {}

  /** Returns the port. */
  async listen(): Promise<number> {
    await once(this.listener.listen(0, '127.0.0.1'), 'listening');
    return (this.listener.address() as AddressInfo).port;
  }

  close(): void {
    this.listener.close();
  }

  private accept(proxy: Socket): void {
    const server = connect(this.serverPort, '127.0.0.1');
    let isOwn: boolean | null = null;
    let isBroken = false;
    const pass = (direction: Break['direction'], to: Socket, chunk: Buffer): void => {
      if (isBroken) return;
      // The proxy's own connections ask for the role at once.
      isOwn ??= chunk.includes('ROLE');
      const next = isOwn ? undefined : this.breaks.at(0);
      if (next?.direction !== direction) return void to.write(chunk);
      to.write(chunk.subarray(0, next.afterBytes));
      next.afterBytes -= chunk.length;
      if (next.afterBytes >= 0) return;
      this.breaks.shift();
      isBroken = true;
      // The server executes all that it has got before the proxy learns of the break.
      server.end();
    };
    server.setNoDelay(true).on('data', (chunk: Buffer) => pass('replies', proxy, chunk));
    proxy.setNoDelay(true).on('data', (chunk: Buffer) => pass('commands', server, chunk));
    server.on('close', () => (isBroken && !proxy.destroyed ? proxy.resetAndDestroy() : proxy.end()));
    proxy.on('close', () => server.destroy());
    for (const socket of [proxy, server]) socket.on('error', () => socket.destroy());
  }
}
