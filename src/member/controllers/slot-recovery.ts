/** Applies decisions/slot-recovery-plan.ts to one node: carries out `accept-loss`, and reports the slots that no shard has. */
import type { SlotSet } from '../../cluster/view/slots.js';
import { MEMBER_COMMAND } from '../../instance/administration/member-protocol.js';
import { formatRanges, formatSlots, parseSlots } from '../../cluster/view/slot-ranges.js';
import type { ServerProcess } from '../components/server-process.js';
import { rangesTextOf } from '../components/server-state-query.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import {
  areAllSlotsServed,
  describeLostSlots,
  describeShard,
  dataStateOf,
  planRecovery,
  unclaimedSlots,
  undecidedShards,
} from '../decisions/slot-recovery-plan.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import type { MemberCondition } from '../model/status-conditions.js';
import type { Deadlines } from '../model/reconcile-scheduler.js';
import { REPORT_EXPIRY_MS } from '../timeouts.js';

type Done = (refusal: string | null) => void;

export class SlotRecovery {
  private readonly conditionTimer: StatusConditionTimer<'unclaimed'>;

  constructor(
    private readonly server: ServerProcess,
    deadlines: Deadlines,
  ) {
    this.conditionTimer = new StatusConditionTimer(deadlines);
  }

  /**
   * Reports slots that no shard has, but only after a delay: the reports of the two ends of a slot move are from different times, and a new
   * group claims its slots after its start.
   */
  reconcile({ groupView, shard, localServer }: LocalGroupView): MemberCondition[] {
    const isSuspect =
      shard.members.length > 0 && !areAllSlotsServed(groupView) && undecidedShards(groupView).length === 0;
    const unclaimed = isSuspect ? unclaimedSlots(groupView) : null;
    if (
      !this.conditionTimer.hasHeld('unclaimed', (unclaimed?.size ?? 0) > 0, REPORT_EXPIRY_MS) ||
      unclaimed === null
    )
      return [];
    const loss = describeLostSlots(unclaimed);
    if (dataStateOf(groupView, shard) === 'empty') {
      const empty = shard.servers.map(({ name }) => name).sort();
      return [
        {
          kind: 'lost-copies',
          text: `No data at ${empty.join(', ')}.`,
          detail: `No running server has slots ${formatSlots(unclaimed)}. If a disk with them still exists, start its member with it. To give up ${loss}, and then restore them from a backup:`,
          command: `vedette group accept-loss ${empty[0]}`,
          loss: { empty, newcomers: [], silent: [], best: null },
        },
      ];
    }
    if (groupView.shards.some((each) => dataStateOf(groupView, each) === 'empty' && each.servers.length > 0))
      return [];
    if (groupView.shards.find(({ master }) => master !== null)?.master !== localServer) return [];
    // One master reports the lost slots, because the machines that replace those of a lost shard run no server of it yet.
    const text = `No running server has slots ${formatSlots(unclaimed)}.`;
    const detail = `If a disk with them still exists, start its member with it. To give up ${loss}, and then restore them from a backup:`;
    return [{ kind: 'problem', text, detail, command: `vedette group accept-loss ${localServer.name}` }];
  }

  /**
   * Makes this server the master of its shard, with the data that it has.
   * @param accepted the slots whose loss was shown to the operator
   */
  promote({ groupView, shard, localServer }: LocalGroupView, accepted: string, done: Done): void {
    if (!localServer.hasData) return done('it has no data');
    const plan = planRecovery(groupView, shard, localServer);
    if (typeof plan === 'string') return done(plan);
    const unannounced = plan.lost.difference(parseSlots(accepted));
    if (unannounced.size > 0)
      return done(
        `that would also lose ${describeLostSlots(unannounced)}; run \`vedette group accept-loss\` again`,
      );
    this.server.sendCommand([MEMBER_COMMAND, 'PROMOTE', formatRanges(plan.slots)], done);
  }

  /** Makes this master the owner of slots that no shard has. */
  adopt(local: LocalGroupView, slots: SlotSet, done: Done): void {
    const refusalReason = this.refusalOfAdoption(local, slots);
    if (refusalReason === null) this.server.sendCommand([MEMBER_COMMAND, 'ADOPT', formatRanges(slots)], done);
    else done(refusalReason);
  }

  private refusalOfAdoption(
    { groupView, shard, localServer }: LocalGroupView,
    slots: SlotSet,
  ): string | null {
    const nodes = this.server.view?.nodes ?? [];
    const [undecided] = undecidedShards(groupView);
    if (undecided !== undefined) return `${describeShard(undecided)} has no master, and may have these slots`;
    if (dataStateOf(groupView, shard) === 'led' && shard.master !== localServer)
      return `${shard.leader?.name} is the master of its shard`;
    const unclaimed = unclaimedSlots(groupView);
    if (unclaimed === null || !slots.isSubsetOf(unclaimed))
      return 'a shard has some of these slots, or may have them';
    for (const { name, view } of groupView.servers) {
      if (view === null || view === localServer.view) continue;
      const node = nodes.find(({ id }) => id === view.node?.id);
      // The servers must have met, because this server's config epoch must exceed the epochs that the others know.
      if (node?.isConnected !== true) return `its server has not met that of ${name} yet`;
      // Checks CLUSTER NODES too, because a report can be older than a slot move.
      if (parseSlots(rangesTextOf(node)).intersection(slots).size > 0)
        return `the server of ${name} has some of these slots`;
    }
    return null;
  }
}
