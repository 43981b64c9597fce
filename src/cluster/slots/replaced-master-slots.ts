/**
 * Claims the slots that are left with a replaced master of this durable shard. A replica that was away can have all data and win an
 * election before the bus has informed it of its master's latest slots. The shard then has two masters, of which only one can lead the
 * group.
 *
 * So the successor claims those slots too. A node with an outdated view may list slots that the shard has given away, so the successor
 * first pings all other masters, and skips the slots that any of them claims.
 */
import { hasAddress, localAddressesOf } from '../../failover/durable/addresses.js';
import type { DurableGroup } from '../../replication/group/durable-group.js';
import type { MessageHeader } from '../bus/message.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { KnownNode } from '../view/node.js';
import { replicationPortOf } from '../view/ports.js';
import { formatRanges } from '../view/slot-ranges.js';
import { SlotSet } from '../view/slots.js';

interface ClaimCheck {
  readonly slots: SlotSet;
  /** The nodes that have sent their slot claims since the check started. */
  readonly responders: Set<KnownNode>;
}

export class ReplacedMasterSlots {
  /** The pending checks, by the node that listed the slots. */
  private readonly checks = new Map<KnownNode, ClaimCheck>();

  constructor(
    private readonly context: NodeContext,
    private readonly messenger: BusMessageSender,
    private readonly group: DurableGroup,
  ) {}

  /** Called after the claims of the header were applied. */
  handle(sender: KnownNode, header: MessageHeader): void {
    const { checks } = this;
    for (const { responders } of checks.values()) responders.add(sender);
    const slots = this.followsReplacedMaster(sender, header)
      ? this.freeAmong(new SlotSet(header.slots))
      : null;
    const check = checks.get(sender);
    if (slots === null || slots.size === 0) {
      checks.delete(sender);
    } else if (check === undefined || !slots.isSubsetOf(check.slots)) {
      checks.set(sender, { slots, responders: new Set() });
      for (const master of this.otherMasters) this.messenger.ping(master);
    } else if (this.otherMasters.every((master) => check.responders.has(master))) {
      checks.clear();
      this.claim(slots);
    }
  }

  /** Whether the sender is a replaced master of this node's group, or still its replica. */
  private followsReplacedMaster(sender: KnownNode, { configEpoch }: MessageHeader): boolean {
    const { view } = this.context;
    const { myself } = view;
    const master = sender.isMaster ? sender : sender.master;
    if (!myself.isMaster || master === myself || master?.shardId !== myself.shardId) return false;
    if (!this.group.isEnabled || configEpoch >= myself.configEpoch) return false;
    // Also compare addresses, because masters that have run without durable mode can share a shard id and have different data.
    const members = this.group.record?.members ?? [];
    const addresses = [...members, ...localAddressesOf(members)];
    const port = replicationPortOf(sender, view);
    return [sender.host, sender.hostname].some(
      (host) => host !== '' && hasAddress(addresses, { host, port }),
    );
  }

  /** The given slots that neither this node nor another shard claims. */
  private freeAmong(slots: SlotSet): SlotSet {
    const { view } = this.context;
    const { myself } = view;
    const free = new SlotSet();
    for (const [owner, share] of view.byOwner(slots.difference(myself.slots).difference(view.givenAway)))
      free.addAll(
        owner === null || owner.shardId === myself.shardId ? share : share.intersection(view.unclaimed),
      );
    return free;
  }

  private get otherMasters(): KnownNode[] {
    const { nodes, myself } = this.context.view;
    return [...nodes].filter(
      (node) => node.isMaster && node.shardId !== myself.shardId && (node.slots.size > 0 || node.isUsable),
    );
  }

  private claim(slots: SlotSet): void {
    const { view, store, log } = this.context;
    log.notice(`Claiming slots ${formatRanges(slots)}, which the former master of this shard also owned.`);
    for (const slot of slots) view.importingFrom.delete(slot);
    view.setOwnerOfAll(slots, view.myself);
    store.saveBeforeSending();
    this.messenger.broadcastPong();
  }
}
