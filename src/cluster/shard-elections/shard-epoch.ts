/**
 * Raises the config epoch without votes, so that other nodes and clients prefer this leader's claims. The epoch is committed before it is
 * announced. So a replaced master cannot obtain one, and a shard's epochs grow with its terms.
 */
import { laterEpoch } from '../../failover/epoch.js';
import type { SlotMoveCommitWaiter } from '../slots/slot-move-commit-waiter.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { WorkScheduler } from '../work-scheduler.js';
import type { CommittedSlots } from './committed-slots.js';

export interface ShardEpochDependencies {
  readonly context: NodeContext;
  readonly committedSlots: CommittedSlots;
  readonly commitWaiter: SlotMoveCommitWaiter;
  readonly messenger: BusMessageSender;
  readonly scheduler: WorkScheduler;
}

export class ShardEpoch {
  private isWanted = false;
  private cancelCommit: (() => void) | null = null;

  constructor(private readonly dependencies: ShardEpochDependencies) {}

  get isRising(): boolean {
    return this.isWanted || this.cancelCommit !== null;
  }

  /**
   * Requests a higher epoch, unless one is being committed. If that one proves too low, the replies to its announcement cause another call.
   */
  raise(): void {
    this.isWanted = this.cancelCommit === null;
    this.dependencies.scheduler.wake();
  }

  cancel(): void {
    this.cancelCommit?.();
    this.cancelCommit = null;
    this.isWanted = false;
  }

  /** Called while this node leads and may write records. */
  runDue(): void {
    if (!this.isWanted) return;
    const { context, committedSlots, commitWaiter, messenger, scheduler } = this.dependencies;
    const { view, store, log } = context;
    const epoch = committedSlots.reserveNext(this.shardRank);
    this.isWanted = false;
    this.cancelCommit = commitWaiter.afterReplication(() => {
      this.cancelCommit = null;
      view.ledger.observe(epoch);
      view.myself.configEpoch = laterEpoch(view.myself.configEpoch, epoch);
      log.notice(`New configEpoch set to ${view.myself.configEpoch}`);
      store.saveBeforeSending();
      messenger.broadcastPong();
      scheduler.wake();
    });
  }

  /**
   * How many epochs this shard skips. The loss of a machine makes many shards elect together, and different counts avoid rounds of epoch
   * collisions.
   */
  private get shardRank(): number {
    const { nodes, myself } = this.dependencies.context.view;
    return [...nodes].filter(({ slots, shardId }) => slots.size > 0 && shardId < myself.shardId).length;
  }
}
