/** Waits for the outstanding replies of a link that is on hold or being closed. */
import type { Timer } from '../../base/platform/platform.js';
import { Kind } from '../commands/kinds.js';
import type { Conversation } from '../state/conversation.js';
import type { Leg } from './leg.js';

const STEP_MS = 50;
/** A server that the client is leaving has this long for each outstanding reply. */
const PATIENCE_MS = 1000;

export class Drain {
  private readonly timer: Timer;
  private head = -1;
  private progressAtMs = 0;

  constructor(
    private readonly conversation: Conversation,
    private readonly leg: Leg,
    private readonly isLeaving: boolean,
    private readonly client: { readonly isSlow: boolean; advance(): void },
  ) {
    this.timer = conversation.context.platform.timers.every(STEP_MS, () => {
      this.step();
      client.advance();
    });
  }

  /** Interrupts a blocking command, which would keep the client at the server, and abandons a server that does not respond. */
  step(): void {
    const { leg } = this;
    const { queue, context } = this.conversation;
    const { blockedKind } = leg.sender;
    const nowMs = context.platform.clock.monotonicMs();
    // The interrupt is repeated, because the command may not have reached the server yet.
    if (blockedKind === Kind.BlockingWrite) leg.interrupt();
    if (queue.head !== this.head || this.client.isSlow) {
      this.head = queue.head;
      this.progressAtMs = nowMs;
    }
    if (!this.isLeaving || leg.isDrained) return;
    const isOnlyReading =
      blockedKind !== null && blockedKind !== Kind.BlockingWrite && queue.head + 1 === queue.sent;
    const { isSilent, lateForMs } = leg.link.server;
    if (isOnlyReading || isSilent || lateForMs >= 0 || nowMs - this.progressAtMs > PATIENCE_MS)
      leg.link.giveUp('the client has left it');
  }

  cancel(): void {
    this.timer.cancel();
  }
}
