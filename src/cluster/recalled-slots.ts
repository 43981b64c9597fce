/**
 * Slots that this master had before it crashed, and that its nodes.conf does not have yet. An operator who moves a slot
 * tells all masters about the new owner, so the others know it. They see that the restarted master does not claim the
 * slot, and send it an UPDATE about itself. (Redis ignores such an UPDATE, and sends none.)
 */
import type { Bus } from './bus/bus.js';
import type { MessageBody, MessageHeader } from './bus/message.js';
import type { Messenger } from './messenger.js';
import type { NodeContext } from './node-context.js';
import type { KnownNode } from './view/node.js';
import { SlotSet } from './view/slots.js';

/** A restarted master does not serve before the end of this time. Later it has no reason to take slots back. */
const AFTER_START_MS = 2000;

export class RecalledSlots {
  private endMs = -Infinity;

  constructor(
    private readonly context: NodeContext,
    private readonly bus: Bus,
    private readonly messenger: Messenger,
  ) {}

  /** This node joins the cluster again. */
  start(): void {
    this.endMs = this.context.nowMs + AFTER_START_MS;
  }

  /** An operator takes slots from this node. */
  end(): void {
    this.endMs = -Infinity;
  }

  /** Reminds a master of its slots if it has just started, does not serve, and claims fewer than it has in this node's view. */
  remind(master: KnownNode, header: MessageHeader): void {
    const { context, bus } = this;
    const linkedMs = bus.linkTo(master)?.createdAtMs ?? -Infinity;
    // Later it may have lost the slots in another way, and would get an UPDATE for each of its messages.
    if (context.nowMs - linkedMs > AFTER_START_MS) return;
    if (header.isServing || header.configEpoch !== master.configEpoch) return;
    if (!master.slots.isSubsetOf(new SlotSet(header.slots))) this.messenger.remind(master);
  }

  /** Another node tells this one which slots it has. Returns whether there are slots to take back. */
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
    store.saveBinding();
    this.messenger.broadcastPong();
    return true;
  }
}
