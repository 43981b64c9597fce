/** The proxy's end of a further connection of a shared link (base/multiplexing/subflow.ts). The link works without it until it has joined. */
import type { Connection, ConnectionHandler } from '../../base/platform/platform.js';
import type { SharedLink } from '../../base/multiplexing/shared-link.js';
import type { Subflow } from '../../base/multiplexing/subflow.js';
import { InputThrottle, type InputOwner } from '../input-throttle.js';
import { LinkHandshake } from './link-handshake.js';
import type { MonitoredServer, ServerContext } from './monitored-server.js';

/** An attempt to join that has not succeeded after this many ticks is abandoned, and another one may begin. */
const ATTEMPT_TICKS = 5;

export class MultiplexedLinkSubflow implements ConnectionHandler, InputOwner {
  private readonly connection: Connection;
  private readonly input: InputThrottle;
  private handshake: LinkHandshake | null = null;
  private subflow: Subflow | null = null;
  /** The seconds since the last frame, or since the attempt began. */
  private ticks = 0;

  /** @param name the name of the shared link */
  constructor(
    private readonly context: ServerContext,
    private readonly server: MonitoredServer,
    private readonly link: SharedLink,
    private readonly name: string,
    readonly index: number,
  ) {
    this.connection = context.platform.network.connect(server.address, { writesDirectly: true }, this);
    this.input = new InputThrottle(context.linkInputs, this.connection, this);
  }

  /** The server answers a probe each second, so this grows only if the connection is dead. */
  get silentTicks(): number {
    return this.subflow === null ? 0 : this.ticks;
  }

  get hasFailed(): boolean {
    return this.subflow === null && this.ticks > ATTEMPT_TICKS;
  }

  /** Called each second. */
  tick(): void {
    this.ticks++;
    if (this.subflow !== null) this.link.probe(this.subflow);
  }

  close(): void {
    this.handshake = null;
    this.connection.destroy();
  }

  onConnect(): void {
    const command = ['SESSION', 'JOIN', this.name, String(this.index)];
    this.handshake = new LinkHandshake(this.context, this.connection, command, (refusal) =>
      this.onResponse(refusal),
    );
  }

  onData(chunk: Buffer): void {
    if (this.subflow === null) return this.handshake?.read(chunk);
    this.ticks = 0;
    this.input.push(chunk);
  }

  onInput(chunk: Buffer): void {
    if (this.subflow !== null) this.link.onData(chunk, this.subflow);
  }

  onDrain(): void {
    if (this.subflow !== null) this.link.onDrain();
  }

  onEnd(): void {
    this.onClose(null);
  }

  onClose(error: Error | null): void {
    this.input.flush();
    if (this.subflow !== null) this.link.onSubflowEnded(this.subflow, error);
  }

  private onResponse(refusal: string | null): void {
    if (refusal !== null) {
      this.context.log.verbose(
        `${this.server.name} refuses an additional connection for large values: ${refusal}`,
      );
      return this.close();
    }
    this.ticks = 0;
    this.subflow = this.link.join(this.index, this.connection);
    // Send a probe, because the server adds the connection to the link at its first frame.
    if (this.subflow !== null) this.link.probe(this.subflow);
  }
}
