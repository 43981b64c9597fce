/**
 * Moves the servers of one shard to its target machines. Pure.
 *
 * **Problem.** A shard keeps taking writes while its servers move, and any machine can fail or return at any step. No member
 * remembers a move, so each step follows from the committed layout and the latest reports.
 *
 * **Invariant.** A server leaves the layout only when it cannot have the last copy of a write: a committed record lacks its vote,
 * or the shard has neither slots nor data. A shard has at most one server more than its three members.
 *
 * **Algorithm.** One server moves at a time, and each arrow is a version of the layout or a change in the reports:
 *
 *     waiting -> copying -> caught-up -> waiting or placed
 *                   |
 *                   +-> reverting -> copying
 *
 * In `waiting` and `copying`, a member that is lost and has no vote is replaced directly, because there is nothing to keep.
 */
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { isPlaced, type NamedShard } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import { hasSlots } from '../model/status-report.js';
import { shortageForMove } from './memory-capacity.js';
import type { GroupView } from './group-view.js';
import type { ShardView } from './shard-view.js';

export type MoveState =
  /** The members are the target. */
  | 'placed'
  /** No server is moving. The next move begins when the shard is healthy, and a target machine can receive it. */
  | 'waiting'
  /** A successor has become a member. The replaced server keeps running as `leaving`. */
  | 'copying'
  /** All members are in sync and vote, and `leaving` does not. It is removed. */
  | 'caught-up'
  /** A new target has `leaving` again. It swaps places with a surplus member, so no server starts or stops. */
  | 'reverting';

/** The shard's servers may be gone, so the masters of the other shards must account for all slots. */
export function hasNoSlots({ shards }: GroupView, shard: ShardView): boolean {
  const others = shards.filter((other) => other !== shard && other.isWritable);
  return (
    others.reduce((sum, { slotCount }) => sum + slotCount, 0) === SLOT_COUNT && !shard.servers.some(hasSlots)
  );
}

export class ShardMove {
  /** The members that the target lacks. */
  private readonly surplus: readonly MemberName[];

  constructor(
    private readonly groupView: GroupView,
    private readonly shard: NamedShard,
    private readonly view: ShardView,
  ) {
    this.surplus = shard.members.filter((name) => !shard.target.includes(name));
  }

  get state(): MoveState {
    const { shard, view } = this;
    const { members, target, leaving } = shard;
    if (leaving === undefined) return isPlaced(shard) ? 'placed' : 'waiting';
    if (target.includes(leaving) && this.surplus.length > 0) return 'reverting';
    const isSettled = (name: MemberName): boolean =>
      this.isLost(name) || (view.isInSync(name) && view.hasVote(name) === true);
    return view.isWritable && this.isDispensable(leaving) && members.every(isSettled)
      ? 'caught-up'
      : 'copying';
  }

  /**
   * The shard's entry in the next version of the layout.
   * @param receivers the machines that are copying a shard. Each copies one at a time, so a new one is added.
   */
  next(receivers: Set<MemberName>): NamedShard {
    const { shard, view, surplus, state } = this;
    switch (state) {
      case 'placed':
        return shard;
      case 'caught-up':
        return { ...shard, leaving: undefined };
      case 'reverting': {
        const former = surplus.find((name) => !view.isInSync(name)) ?? surplus[0];
        return this.replace(former, shard.leaving, former);
      }
      case 'waiting':
      case 'copying': {
        // Only the order differs, which chooses the preferred master.
        if (surplus.length === 0) return { ...shard, members: shard.target };
        const lost = surplus.find((name) => this.isLost(name) && this.isDispensable(name));
        if (lost !== undefined) return this.replace(lost, this.reserveSuccessor(receivers), shard.leaving);
        const former = state === 'waiting' ? this.nextToLeave() : undefined;
        return former === undefined ? shard : this.replace(former, this.reserveSuccessor(receivers), former);
      }
    }
  }

  /** A lost or lagging server goes first, and the master last. Undefined unless the other members are in sync. */
  private nextToLeave(): MemberName | undefined {
    const { shard, view, surplus } = this;
    const lagging = surplus.find((name) => !view.isInSync(name));
    const isHealthy = shard.members.every(
      (name) => name === lagging || this.isLost(name) || view.isInSync(name),
    );
    if (!view.isWritable || !isHealthy) return undefined;
    const replica = surplus.find((name) => name !== view.master?.name);
    return surplus.find((name) => this.isLost(name)) ?? lagging ?? replica ?? surplus[0];
  }

  private reserveSuccessor(receivers: Set<MemberName>): MemberName | undefined {
    const { groupView, shard, view } = this;
    const successor = shard.target.find(
      (name) =>
        !shard.members.includes(name) &&
        !receivers.has(name) &&
        groupView.reportOf(name)?.phase === 'running' &&
        shortageForMove(groupView, view, name) === null,
    );
    if (successor !== undefined) receivers.add(successor);
    return successor;
  }

  /** Returns the shard unchanged if there is no successor. */
  private replace(former: MemberName, successor: MemberName | undefined, leaving?: MemberName): NamedShard {
    const { shard } = this;
    if (successor === undefined) return shard;
    return { ...shard, members: shard.members.map((name) => (name === former ? successor : name)), leaving };
  }

  private isLost(name: MemberName): boolean {
    return this.surplus.includes(name) && this.groupView.reportOf(name) === undefined;
  }

  private isDispensable(name: MemberName): boolean {
    const { groupView, view } = this;
    return view.hasVote(name) === false || (view.master?.hasData !== true && hasNoSlots(groupView, view));
  }
}
