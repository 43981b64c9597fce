/**
 * Watches a verified master through one connection. Reports once when the master disconnects, hangs or changes its
 * role.
 */
import type { Timer } from '../base/platform/platform.js';
import { formatAddress, type HostAndPort } from './address.js';
import type { ClientConnection, ClientPlatform } from './connection.js';
import { ClientError } from './errors.js';
import { roleError } from './master-check.js';
import type { Reply } from './reply.js';

export interface LivenessPing {
  readonly intervalMs: number;
  readonly deadlineMs: number;
}

export class MasterWatch {
  private readonly ping: Timer | null;
  private isClosed = false;

  /**
   * @param connection to a server that has just confirmed the role of a master
   * @param livenessPing when absent, a master that hangs without closing TCP is not noticed
   * @param onLost called at most once, and never after {@link close}
   */
  constructor(
    platform: ClientPlatform,
    private readonly address: HostAndPort,
    private readonly connection: ClientConnection,
    livenessPing: LivenessPing | undefined,
    private readonly onLost: (reason: Error) => void,
    private readonly onRole: (reply: Reply) => void,
  ) {
    const closed = new ClientError('CLOSED', `${formatAddress(address)} closed the connection`);
    connection.once('close', (error) => this.lose(error ?? closed));
    this.ping =
      livenessPing === undefined
        ? null
        : platform.timers.every(livenessPing.intervalMs, () =>
            connection.ask(['PING'], () => undefined, livenessPing.deadlineMs),
          );
  }

  /**
   * Checks the role again, because a master that an operator made a replica may leave the connection open. There is
   * no timeout: see `livenessPing`.
   */
  recheckRole(): void {
    if (this.connection.hasQuestions) return;
    this.connection.ask(['ROLE'], (error, reply) => {
      if (error !== null) return;
      this.onRole(reply);
      const problem = roleError(this.address, reply);
      // An error reply such as BUSY or LOADING does not tell the role.
      if (problem instanceof ClientError) this.lose(problem);
    });
  }

  close(): void {
    this.isClosed = true;
    this.ping?.cancel();
    this.connection.close();
  }

  private lose(reason: Error): void {
    if (this.isClosed) return;
    this.close();
    this.onLost(reason);
  }
}
