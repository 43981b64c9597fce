/**
 * The connection on which a sentinel publishes its hellos at a server. It carries nothing else, because a server that has paused writes
 * holds a PUBLISH, and with it every later command of that connection.
 *
 * It is opened by the next hello, so it needs no timer. Its state is no evidence about the server.
 */
import type { CommandLink, CommandLinkOwner } from '../../client/command-link.js';
import { ReplyError } from '../../client/reply.js';

export class HelloConnection {
  #link: CommandLink | null = null;
  /** When the connection was opened, or got its last reply. */
  #progressMs = 0;

  /** @param open connects and logs in */
  constructor(
    private readonly clock: { monotonicMs(): number },
    private readonly open: (owner: CommandLinkOwner) => CommandLink,
  ) {}

  /** @param timeoutMs a connection without replies is replaced after this time, because its network path may be dead */
  publish(command: readonly string[], timeoutMs: number): void {
    const nowMs = this.clock.monotonicMs();
    if (this.#link !== null && this.#link.pendingCount > 0 && nowMs >= this.#progressMs + timeoutMs)
      this.close();
    if (this.#link === null) {
      this.#link = this.open({ onConnect: () => undefined, onClose: () => this.close() });
      this.#progressMs = nowMs;
    }
    this.#link.send(command, (reply) => {
      this.#progressMs = this.clock.monotonicMs();
      // The next connection repeats the login.
      if (reply instanceof ReplyError && reply.code === 'NOAUTH') this.close();
    });
  }

  close(): void {
    this.#link?.close();
    this.#link = null;
  }
}
