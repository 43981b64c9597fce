/**
 * Recovers slots that this master owned before a crash but had not yet saved in nodes.conf. An operator who moves a slot informs all
 * masters of the new owner. When they see that the restarted master does not claim the slot, they send it an UPDATE about itself. (Redis
 * ignores such an UPDATE, and sends none.)
 */
import type { Bus } from '../bus/bus.js';
import type { MessageBody, MessageHeader } from '../bus/message.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { KnownNode } from '../view/node.js';
import { SlotSet } from '../view/slots.js';

/** A restarted master does not serve clients for this long, and accepts recovered slots only during that time. */
const RECOVERY_WINDOW_MS = 2000;

export class SlotRecovery {
  private endMs = -Infinity;

  constructor(
    private readonly context: NodeContext,
    private readonly bus: Bus,
    private readonly messenger: BusMessageSender,
  ) {}

  /** Opens the recovery window when this node rejoins the cluster. */
  start(): void {
    this.endMs = this.context.nowMs + RECOVERY_WINDOW_MS;
  }

  /** Closes the recovery window, because an operator is removing slots from this node. */
  end(): void {
    this.endMs = -Infinity;
  }

  /** Reminds a master of its slots if it has just started, does not serve, and claims fewer than it has in this node's view. */
  remind(master: KnownNode, header: MessageHeader): void {
    const { context, bus } = this;
    const linkedMs = bus.linkTo(master)?.createdAtMs ?? -Infinity;
    // Remind only a newly connected master. Later it may have lost the slots in another way, and would get an UPDATE for each message.
    if (context.nowMs - linkedMs > RECOVERY_WINDOW_MS) return;
    if (header.isServing || header.configEpoch !== master.configEpoch) return;
    if (!master.slots.isSubsetOf(new SlotSet(header.slots))) this.messenger.sendSlotReminder(master);
  }

  /** Handles an UPDATE about this node's own slots. Returns whether it has recovered any. */
  accept(update: MessageBody & { type: 'update' }): boolean {
    const { view, store, log, nowMs } = this.context;
    const { myself } = view;
    if (nowMs > this.endMs || !myself.isMaster || update.configEpoch !== myself.configEpoch) return false;
    let count = 0;
    for (const slot of new SlotSet(update.slots).difference(myself.slots)) {
      const owner = view.ownerOf(slot);
      if (owner !== null && owner.configEpoch >= myself.configEpoch && !view.unclaimed.has(slot)) continue;
      view.importingFrom.delete(slot);
      view.setOwner(slot, myself);
      count++;
    }
    if (count === 0) return false;
    log.notice(`Reclaiming ${count} slots that this node owned before its restart.`);
    store.saveBeforeSending();
    this.messenger.broadcastPong();
    return true;
  }
}
