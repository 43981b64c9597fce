/**
 * The commands that were waiting for a server when it was lost. If their client has closed its side, they go to no other server, because it
 * has probably given up, and has resent them on a new connection or reported a failure.
 *
 * A fire-and-forget client looks the same, so its commands still run after a switchover, and on a new link to the same server.
 *
 * A half-closed client still gets the replies to the commands that have run.
 */
import { refusalOf } from '../commands/retryable-errors.js';
import type { ActiveLink } from '../links/active-link.js';
import type { ServerIncarnation } from '../servers/monitored-server.js';
import type { CommandQueue } from '../state/command-queue.js';

export class StrandedCommands {
  private readonly end: number;

  private constructor(
    private readonly queue: CommandQueue,
    private readonly incarnation: ServerIncarnation,
  ) {
    this.end = queue.tail;
  }

  /** Called when a link ends. Returns null if no command is waiting, or if the link was closed gracefully. */
  static on(
    { link, isDrained }: ActiveLink,
    isPreparing: boolean,
    queue: CommandQueue,
  ): StrandedCommands | null {
    const { report, isSilent } = link.server;
    const refusal = link.reader.refused?.replies.get(queue.head);
    const isDemoted =
      report?.role === 'replica' || (refusal !== undefined && refusalOf(refusal) === 'demoted');
    // The first write of a link is not sent before its session is open.
    const owesReply = isPreparing || !isDrained || link.writer.nextInternalRequest !== null;
    const isLost = !isDemoted && (owesReply || isSilent || report === null);
    return isLost && !queue.isEmpty ? new StrandedCommands(queue, link.incarnation) : null;
  }

  get haveReplies(): boolean {
    return this.queue.head >= this.end;
  }

  /** Whether this link would carry a stranded command to another server. */
  wouldMoveWith({ link }: ActiveLink): boolean {
    return link.incarnation !== this.incarnation && this.queue.sent < this.end;
  }
}
