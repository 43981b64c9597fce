/** Gives this node's shard the slots that its member has chosen after a loss of data (member/decisions/slot-recovery-plan.ts). */
import type { ClusterActions } from '../cluster-actions.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { OpenSlots } from '../open-slots/open-slots.js';
import type { SlotOwnership } from '../slots/slot-ownership.js';
import type { StateMonitor } from '../failure-detection/state-monitor.js';
import { formatRanges } from '../view/slot-ranges.js';
import type { SlotSet } from '../view/slots.js';
import type { SlotClaimConflicts } from './slot-claim-conflicts.js';

export interface ForcedSlotsDependencies {
  readonly context: NodeContext;
  readonly actions: ClusterActions;
  readonly claimConflicts: SlotClaimConflicts;
  readonly ownership: SlotOwnership;
  readonly openSlots: OpenSlots;
  readonly messenger: BusMessageSender;
  readonly state: StateMonitor;
}

export class ForcedSlotAssignment {
  constructor(private readonly dependencies: ForcedSlotsDependencies) {}

  /** Like `CLUSTER FAILOVER TAKEOVER ACCEPT-LOSS`, with exactly these slots. Returns why that is impossible, or null. */
  promote(slots: SlotSet): string | null {
    const { context, actions, claimConflicts } = this.dependencies;
    const { view } = context;
    const master = view.myMaster;
    if (master === null) return 'this replica does not know its master';
    view.setOwnerOfAll(master.slots.difference(slots), null);
    view.setOwnerOfAll(slots, master);
    // No dispute is needed, because the member has already compared the claims of all shards.
    claimConflicts.clear();
    actions.failOver('takeover', true);
    context.store.saveBeforeSending();
    return null;
  }

  /** Assigns to this master slots whose data no shard has. Returns why that is impossible, or null. */
  adopt(slots: SlotSet): string | null {
    const { context, ownership, openSlots, messenger, state } = this.dependencies;
    const { view, store, log } = context;
    if (!view.myself.isMaster) return 'this server is a replica';
    log.warning(`Taking slots ${formatRanges(slots)}, whose data are lost (user request).`);
    view.setOwnerOfAll(slots, view.myself);
    openSlots.record();
    // Raise the epoch, because the other nodes still assign these slots to a dead master.
    ownership.raiseEpoch();
    state.update();
    store.saveBeforeSending();
    messenger.broadcastPong();
    return null;
  }
}
