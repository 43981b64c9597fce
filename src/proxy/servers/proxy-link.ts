/** The proxy's end of a shared link: logs in, asks the server for frames, and decides when the link is written and when it ends. */
import type { Connection, ConnectionHandler } from '../../platform/platform.js';
import { encodeCommands } from '../../resp/command-writer.js';
import { SharedLink, type SharedLinkOwner } from '../../sharing/shared-link.js';
import type { ProxyContext } from '../context.js';
import type { WatchedServer } from './watched-server.js';

/** The kernel probes a silent link after two seconds, and gives it up ten seconds later. That also keeps it known to firewalls. */
export const KEEP_ALIVE_SECONDS = 6;
/** A link without clients is kept this long for the next one. */
const IDLE_TICKS = 5;
/** A link is taken for dead with one of its connections if it has been silent this long itself. */
const SILENT_TICKS = 2;
/** A connection is silent for longer than this before it is taken for dead. */
const MOVING_TICKS = 3;
/** After a refusal, for example by a full server, clients get sockets of their own for this long. */
const REFUSAL_MS = 5000;
/** A write costs both sides more than several commands, and before a cluster each link gets only a part of a turn. */
const MOST_BATCH_TURNS = 4;
const FULL_BATCH_BYTES = 16 * 1024;
const LONGEST_ANSWER_BYTES = 4096;
const NAME_DIGITS = 32;
const OK = '+OK';

export class ProxyLink implements ConnectionHandler, SharedLinkOwner {
  readonly onOpened = null;
  private readonly name: string;
  private readonly link: SharedLink;
  private readonly connection: Connection;
  /** The replies to the login and to SESSION SHARE so far; null when frames have begun. */
  private answers: string | null = '';
  private answerCount = 0;
  /** The password that is tried if the server refuses the first one. */
  private formerPassword: string | undefined;
  private refusedAtMs = -Infinity;
  private isRetired = false;
  private idleTicks = 0;
  private silentTicks = 0;
  private stillTicks = Infinity;
  /** The turns for which the present batch has waited, and its size at the end of the last one. */
  private waitedTurns = 0;
  private batchBytes = 0;
  /** A batch that grows waits for the commands that have arrived meanwhile. The loop does not sleep for that. */
  private readonly endTurn = (): void => {
    const { length } = this.link.writer;
    if (length > this.batchBytes && length < FULL_BATCH_BYTES && ++this.waitedTurns < MOST_BATCH_TURNS) {
      this.batchBytes = length;
      return this.onOutput();
    }
    this.waitedTurns = this.batchBytes = 0;
    this.link.flush();
  };

  constructor(
    private readonly context: ProxyContext,
    private readonly server: WatchedServer,
  ) {
    const { platform, memory } = context;
    this.name = platform.random.hex(NAME_DIGITS);
    this.connection = platform.network.connect(server.address, { writesDirectly: true }, this);
    this.link = new SharedLink(this.connection, platform, memory, this);
  }

  get isClosed(): boolean {
    return this.link.isClosed;
  }

  get takesConnections(): boolean {
    return !this.isRetired && !this.link.isClosed && !this.link.isExhausted;
  }

  /** Whether bytes have crossed the link in the last seconds. */
  get isMoving(): boolean {
    return this.stillTicks <= MOVING_TICKS;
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
   * A connection on this link has been silent without a reason. Its client must not get another one here. A link that still brings
   * replies may only be slow, so it stays for the other clients.
   */
  suspect(): void {
    this.isRetired = true;
    if (this.silentTicks >= SILENT_TICKS) this.close('the link is dead');
  }

  /** The server has said that it has received further bytes. */
  noteArrival(): void {
    this.stillTicks = 0;
  }

  /** Called each second. */
  tick(): void {
    this.silentTicks++;
    this.stillTicks++;
    this.idleTicks = this.link.size === 0 ? this.idleTicks + 1 : 0;
    if (this.idleTicks > (this.isRetired ? 0 : IDLE_TICKS)) this.close('the link has no clients');
  }

  close(reason: string): void {
    this.link.flush();
    this.link.close(new Error(reason));
  }

  onOutput(): void {
    this.context.platform.timers.endOfTurn(this.endTurn);
  }

  onLinkClosed(problem: string | null): void {
    if (this.answers === null) this.server.unshare(this.name);
    if (problem !== null)
      this.context.log.warning(`Closing the shared link to ${this.server.name}: ${problem}`);
  }

  onConnect(): void {
    const { password, formerPassword } = this.context.credentials;
    this.connection.setKeepAlive(KEEP_ALIVE_SECONDS);
    this.formerPassword = formerPassword;
    this.askForFrames(password);
  }

  onData(chunk: Buffer): void {
    this.silentTicks = this.stillTicks = 0;
    if (this.answers === null) this.link.onData(chunk);
    else this.readAnswers(this.answers + chunk.latin1Slice());
  }

  onDrain(): void {
    this.link.onDrain();
  }

  onEnd(): void {
    this.onClose(null);
  }

  onClose(error: Error | null): void {
    // A server that takes no further connection sends one error, whatever it was asked.
    if (this.answers?.startsWith('-') === true && !this.isClosed) this.refuse(this.answers.trim());
    else this.link.onClose(error);
  }

  /** No frame is sent before the answer, because a server that refuses would execute the clients' bytes with the proxy's login. */
  private askForFrames(password: string | undefined): void {
    const { username } = this.context.credentials;
    const login =
      password === undefined ? [] : [['AUTH', ...(username === undefined ? [] : [username]), password]];
    this.answers = '';
    this.answerCount = login.length + 1;
    // A name can lead to another server than it did for the proxy's own connection.
    const { runId } = this.server;
    const share = ['SESSION', 'SHARE', '1', this.name, ...(runId === null ? [] : [runId])];
    this.connection.write(encodeCommands([...login, share]));
  }

  private readAnswers(text: string): void {
    const { formerPassword } = this;
    const lines = text.split('\r\n');
    const answer = lines[this.answerCount - 1];
    this.answers = text;
    if (lines.length <= this.answerCount) {
      if (text.length > LONGEST_ANSWER_BYTES) this.refuse('its answer is too long');
    } else if (answer === OK) {
      this.answers = null;
      this.link.start();
    } else if (lines[0] !== OK && formerPassword !== undefined) {
      this.formerPassword = undefined;
      this.askForFrames(formerPassword);
    } else {
      this.refuse(answer);
    }
  }

  private refuse(reason: string): void {
    const { platform, log } = this.context;
    this.refusedAtMs = platform.clock.monotonicMs();
    log.notice(`${this.server.name} refuses a shared link, so new clients get links of their own: ${reason}`);
    this.close(reason);
  }
}
