/** Keeps this member's copy of a sharded layout, and takes part in the agreement on its next version. */
import type { Logger } from '../../base/log/logger.js';
import type { GroupView } from '../decisions/group-view.js';
import { acceptorsOf, decideConsensus, isLayoutMajority } from '../decisions/layout-consensus.js';
import { convergedLayout } from '../decisions/layout-convergence.js';
import { hasNoSlots } from '../decisions/shard-move.js';
import type { Folder } from '../directory/folder.js';
import { ConditionTimer } from '../model/condition-timer.js';
import {
  isSameShard,
  shardedLayoutOf,
  shardName,
  type NamedShard,
  type ShardedLayout,
} from '../model/layout.js';
import { newestLayoutIn, type Group } from '../model/report.js';
import { hasReached, type Schedule } from '../model/schedule.js';
import type { AdminCallback } from '../peers/protocol.js';
import { CHANGE_TIMEOUT_MS, PEER_TIMEOUT_MS, PROPAGATION_MS } from '../times.js';

interface PendingChange {
  /** Returns the layout itself if it has the change, and a text if the change is refused. */
  readonly apply: (groupView: GroupView, layout: ShardedLayout) => ShardedLayout | string;
  /** Without a majority this member commits the change alone. */
  readonly isForced: boolean;
  readonly deadlineMs: number;
  readonly done: AdminCallback;
}

export class LayoutController {
  private readonly conditions: ConditionTimer<string>;
  private pending: PendingChange | null = null;
  private ballot = '';

  constructor(
    private readonly folder: Folder,
    private readonly log: Logger,
    private readonly schedule: Schedule,
  ) {
    this.conditions = new ConditionTimer(schedule);
  }

  /** Takes the newest committed layout of the others. Returns true if this member's own one is out of date. */
  adopt({ group, others }: GroupView): boolean {
    const newest = newestLayoutIn(others);
    if (newest === null || newest.version <= (group.layout?.version ?? 0)) return false;
    this.commit(group, newest);
    return true;
  }

  /** Calls back when a committed layout has the change. */
  request(apply: PendingChange['apply'], done: AdminCallback, isForced = false): void {
    if (this.pending !== null) return done('another change of the layout is in progress; try again');
    this.pending = { apply, done, isForced, deadlineMs: this.schedule.monotonicMs() + CHANGE_TIMEOUT_MS };
    this.schedule.onEvent();
  }

  reconcile(groupView: GroupView, layout: ShardedLayout): void {
    const { folder, pending } = this;
    const { own, all, group } = groupView;
    if (pending !== null && hasReached(this.schedule, pending.deadlineMs))
      this.finish('most machines have not confirmed the change, which may still take effect; try again');
    if (folder.pending !== null || this.adopt(groupView)) return;
    const hasMajority = isLayoutMajority(layout, all);
    if (!hasMajority && this.pending?.isForced === true) {
      const forced = this.requested(groupView, layout);
      if (forced !== null) return this.commit(group, forced);
    }
    if (!hasMajority && own.layoutVote === undefined)
      this.finish('most machines do not answer, so the layout was not changed; try again');
    const isCoordinator =
      own.name === acceptorsOf(layout).find((name) => groupView.reportOf(name)?.phase === 'running');
    const drained = layout.shards.filter((shard, index) =>
      this.conditions.hasHeld(
        shardName(shard),
        shard.isDraining === true && hasNoSlots(groupView, groupView.shards[index]),
        PROPAGATION_MS,
      ),
    );
    const silent = layout.machines.filter((name) =>
      this.conditions.hasHeld(name, groupView.reportOf(name) === undefined, PROPAGATION_MS),
    );
    const wanted = hasMajority
      ? (this.requested(groupView, layout) ??
        (isCoordinator ? convergedLayout(groupView, layout, { drained, silent }) : layout))
      : layout;
    const ballot = JSON.stringify(own.layoutVote?.promised ?? null);
    if (ballot !== this.ballot) this.conditions.hasHeld('stalled', false, 0);
    this.ballot = ballot;
    const isStalled = this.conditions.hasHeld(
      'stalled',
      hasMajority && own.layoutVote !== undefined,
      PEER_TIMEOUT_MS,
    );
    const step = decideConsensus({
      self: own.name,
      committed: layout,
      reports: all,
      proposal: wanted === layout ? null : wanted,
      mayOutbid: isStalled && (isCoordinator || wanted !== layout),
    });
    if (step.kind === 'vote') folder.save({ layoutVote: step.vote }, () => undefined);
    if (step.kind === 'commit') this.commit(group, step.layout);
  }

  close(): void {
    this.finish('this member is stopping; try again');
  }

  private requested(groupView: GroupView, layout: ShardedLayout): ShardedLayout | null {
    const next = this.pending?.apply(groupView, layout) ?? layout;
    if (typeof next !== 'string' && next !== layout) return next;
    this.finish(typeof next === 'string' ? next : null);
    return null;
  }

  private finish(refusal: string | null): void {
    const { pending } = this;
    this.pending = null;
    pending?.done(refusal);
  }

  private commit(group: Group, layout: ShardedLayout): void {
    const former = shardedLayoutOf(group)?.shards ?? [];
    const told = former.map(describeShard);
    const removed = former.filter((shard) => !layout.shards.some((each) => isSameShard(each, shard)));
    this.folder.save({ group: { ...group, layout }, layoutVote: undefined }, () => {
      for (const shard of removed) this.log.notice(`${shardName(shard)} has been removed.`);
      for (const line of layout.shards.map(describeShard)) if (!told.includes(line)) this.log.notice(line);
    });
  }
}

function describeShard(shard: NamedShard): string {
  if (shard.isDraining === true) return `${shardName(shard)} will be removed when it has no slots.`;
  const move = shard.leaving === undefined ? '' : `, and is moving off ${shard.leaving}`;
  return `${shardName(shard)} runs on ${shard.members.toSorted().join(', ')}${move}.`;
}
