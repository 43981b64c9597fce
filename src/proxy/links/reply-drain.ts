/** Waits for the outstanding replies of a link that is on hold or being closed. */
import type { Timer } from '../../base/platform/platform.js';
import { Kind } from '../commands/kinds.js';
import type { ClientContext } from '../state/client-context.js';
import type { ActiveLink } from './active-link.js';

const STEP_MS = 50;
/** A server that the client is leaving has this long for each outstanding reply. */
const REPLY_TIMEOUT_MS = 1000;

export class ReplyDrain {
  private readonly timer: Timer;
  private head = -1;
  private progressAtMs = 0;
  /** Until when a client that leaves one side of a migration waits for its replies, because the other side knows no outcomes. */
  private readonly switchEndsAtMs: number;

  constructor(
    private readonly clientContext: ClientContext,
    private readonly activeLink: ActiveLink,
    private readonly isLeaving: boolean,
    private readonly client: { readonly isSlow: boolean; advance(): void },
  ) {
    const { forwarding, platform, settings } = clientContext.context;
    const isSwitching = forwarding?.isLeaving(activeLink.link.server) === true;
    this.switchEndsAtMs = isSwitching ? platform.clock.monotonicMs() + settings.maxWaitMs : -Infinity;
    this.timer = platform.timers.every(STEP_MS, () => {
      this.step();
      client.advance();
    });
  }

  /** Interrupts a blocking command, which would keep the client at the server, and abandons a server that does not respond. */
  step(): void {
    const { activeLink } = this;
    const { queue, context } = this.clientContext;
    const { blockedKind } = activeLink.sender;
    const nowMs = context.platform.clock.monotonicMs();
    // The interrupt is repeated, because the command may not have reached the server yet.
    if (blockedKind === Kind.BlockingWrite) activeLink.interrupt();
    const { server } = activeLink.link;
    const { forwarding } = context;
    // During a switch the client has nowhere else to go. Afterwards it waits unless the server's own side has replaced it.
    const isPatient =
      forwarding?.isHolding === true ||
      (nowMs < this.switchEndsAtMs &&
        (forwarding?.sideWith(server)?.verdictOn(server) ?? 'leave') !== 'leave');
    if (queue.head !== this.head || this.client.isSlow || isPatient) {
      this.head = queue.head;
      this.progressAtMs = nowMs;
    }
    if (!this.isLeaving || activeLink.isDrained) return;
    const isOnlyReading =
      blockedKind !== null && blockedKind !== Kind.BlockingWrite && queue.head + 1 === queue.sent;
    const { isSilent, lateForMs } = server;
    const isOverdue = isSilent || lateForMs >= 0 || nowMs - this.progressAtMs > REPLY_TIMEOUT_MS;
    if (isOnlyReading || (isOverdue && !isPatient)) activeLink.link.giveUp('the client has left it');
  }

  cancel(): void {
    this.timer.cancel();
  }
}
