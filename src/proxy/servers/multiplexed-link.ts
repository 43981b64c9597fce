/** The proxy's end of a shared link: logs in, asks the server for frames, and decides when the link is written and when it ends. */
import type { Connection, ConnectionHandler } from '../../base/platform/platform.js';
import { FRAME_VERSION } from '../../base/multiplexing/frames.js';
import { SharedLink, type SharedLinkOwner } from '../../base/multiplexing/shared-link.js';
import { SUBFLOW_COUNT } from '../../base/multiplexing/subflow.js';
import { InputThrottle, type InputOwner } from '../input-throttle.js';
import { LinkHandshake } from './link-handshake.js';
import { MultiplexedLinkSubflow } from './multiplexed-link-subflow.js';
import type { MonitoredServer, ServerContext } from './monitored-server.js';

/** A link without clients is kept this long for the next one. */
const IDLE_TICKS = 5;
/** When one of its virtual connections is found dead, the link is considered dead too if it has been silent this long. */
const SILENT_TICKS = 2;
/** A link counts as making progress for this long, which is less than the silence after which a connection is considered dead. */
const MOVING_TICKS = 3;
/** After a refusal, for example by a full server, clients get sockets of their own for this long. */
const REFUSAL_MS = 5000;
/**
 * A batch may wait this many turns. A write costs both sides more than several commands, and in a cluster each link gets only part of a
 * turn's commands.
 */
const MAX_BATCH_TURNS = 4;
const NAME_DIGITS = 32;
/** A read is handled in pieces of this size, because each of its short frames may cost a write to a client. */
const PIECE_BYTES = 64 * 1024;

export class MultiplexedLink implements ConnectionHandler, InputOwner, SharedLinkOwner {
  readonly onOpened = null;
  private readonly name: string;
  private readonly link: SharedLink;
  private readonly connection: Connection;
  private readonly input: InputThrottle;
  private readonly subflows: MultiplexedLinkSubflow[] = [];
  private handshake: LinkHandshake | null = null;
  private hasFrames = false;
  private refusedAtMs = -Infinity;
  private isRetired = false;
  private idleTicks = 0;
  private silentTicks = 0;
  /** The seconds since the server has last said that it has received further bytes. */
  private stillTicks = Infinity;
  /** The turns for which the current batch has waited, and its size at the end of the last one. */
  private waitedTurns = 0;
  private batchBytes = 0;
  /** A growing batch waits for the commands that have arrived meanwhile. The event loop does not sleep for that. */
  private readonly endTurn = (isEarly = false): void => {
    const { length } = this.link.first.writer;
    if (
      !isEarly &&
      length > this.batchBytes &&
      length < this.context.knobs.proxyBatchBytes &&
      ++this.waitedTurns < MAX_BATCH_TURNS
    ) {
      this.batchBytes = length;
      return this.onOutput();
    }
    this.waitedTurns = this.batchBytes = 0;
    this.link.flush();
    this.server.onOutput();
    this.addSubflows();
  };

  constructor(
    private readonly context: ServerContext,
    private readonly server: MonitoredServer,
  ) {
    const { platform, memory } = context;
    this.name = platform.random.hex(NAME_DIGITS);
    this.connection = platform.network.connect(server.address, { writesDirectly: true }, this);
    this.input = new InputThrottle(context.linkInputs, this.connection, this);
    this.link = new SharedLink(this.connection, platform, memory, this);
  }

  get isClosed(): boolean {
    return this.link.isClosed;
  }

  get acceptsConnections(): boolean {
    return !this.isRetired && !this.link.isClosed && !this.link.isExhausted;
  }

  /** Whether bytes have crossed the link in the last seconds. */
  get isMoving(): boolean {
    return this.stillTicks <= MOVING_TICKS || (this.hasFrames && this.maxSilenceTicks <= MOVING_TICKS);
  }

  /** Whether the server has refused this link a moment ago. */
  get isRefused(): boolean {
    return this.context.platform.clock.monotonicMs() - this.refusedAtMs < REFUSAL_MS;
  }

  open(clientName: string, handler: ConnectionHandler): Connection {
    this.idleTicks = 0;
    return this.link.open(clientName, handler);
  }

  /**
   * Called when a connection on this link has been silent without a reason. Its client must not get another one here. A link that still
   * delivers replies may only be slow, so it stays for the other clients.
   */
  suspect(): void {
    this.isRetired = true;
    this.server.onOutput();
    if (this.maxSilenceTicks >= SILENT_TICKS) this.close('the link is dead');
  }

  /** The server has confirmed the receipt of further bytes. */
  onProgressReported(): void {
    this.stillTicks = 0;
  }

  /** Called each second. */
  tick(): void {
    this.silentTicks++;
    this.stillTicks++;
    this.link.forgetLongData();
    for (const [at, subflow] of this.isClosed ? [] : this.subflows.entries()) {
      subflow.tick();
      if (!subflow.hasFailed) continue;
      subflow.close();
      this.subflows[at] = new MultiplexedLinkSubflow(
        this.context,
        this.server,
        this.link,
        this.name,
        subflow.index,
      );
    }
    this.idleTicks = this.link.size === 0 ? this.idleTicks + 1 : 0;
    if (this.idleTicks > (this.isRetired ? 0 : IDLE_TICKS)) this.close('the link has no clients');
  }

  close(reason: string): void {
    this.link.flush();
    this.link.close(new Error(reason));
  }

  onOutput(): void {
    this.context.platform.timers.endOfTurn(this.endTurn, true);
  }

  onLinkClosed(problem: string | null): void {
    for (const subflow of this.subflows) subflow.close();
    if (this.hasFrames) this.server.unshare(this.name);
    if (problem !== null)
      this.context.log.warning(`Closing the shared link to ${this.server.name}: ${problem}`);
  }

  onConnect(): void {
    // A host name can resolve to another server than it did for the control connection.
    const { runId } = this.server;
    const share = ['SESSION', 'SHARE', String(FRAME_VERSION), this.name, ...(runId === null ? [] : [runId])];
    this.handshake = new LinkHandshake(this.context, this.connection, share, (refusal) => {
      if (refusal !== null) return this.refuse(refusal);
      this.handshake = null;
      this.hasFrames = true;
      this.link.start();
    });
  }

  onData(chunk: Buffer): void {
    this.silentTicks = 0;
    this.server.onInput();
    if (!this.hasFrames) return this.handshake?.read(chunk);
    if (chunk.length <= PIECE_BYTES) return this.input.push(chunk);
    for (let at = 0; at < chunk.length; at += PIECE_BYTES)
      this.input.push(chunk.subarray(at, at + PIECE_BYTES));
  }

  onInput(chunk: Buffer): void {
    this.link.onData(chunk);
    this.addSubflows();
  }

  onDrain(): void {
    this.link.onDrain();
  }

  onEnd(): void {
    this.onClose(null);
  }

  onClose(error: Error | null): void {
    this.input.flush();
    const refusal = this.handshake?.firstError ?? null;
    if (refusal !== null && !this.isClosed) this.refuse(refusal);
    else this.link.onSubflowEnded(this.link.first, error);
  }

  /** A reply may come on any of the link's connections, so the link is as silent as the most silent one. */
  private get maxSilenceTicks(): number {
    return this.subflows.reduce((max, { silentTicks }) => Math.max(max, silentTicks), this.silentTicks);
  }

  private addSubflows(): void {
    const { context, server, link, name } = this;
    if (this.subflows.length > 0 || link.longDataBytes < context.knobs.linkBusyBytes || link.isClosed) return;
    for (let index = 1; index < SUBFLOW_COUNT; index++)
      this.subflows.push(new MultiplexedLinkSubflow(context, server, link, name, index));
  }

  private refuse(reason: string): void {
    const { platform, log } = this.context;
    this.refusedAtMs = platform.clock.monotonicMs();
    log.notice(`${this.server.name} refuses a shared link, so new clients get links of their own: ${reason}`);
    this.close(reason);
  }
}
