/** Keeps this member's copy of the layout, and takes part in the agreement on its next version. */
import type { Logger } from '../../base/log/logger.js';
import type { GroupView } from '../decisions/group-view.js';
import {
  acceptorsOf,
  decideConsensus,
  isLayoutQuorum,
  withNewVoters,
  withVoters,
} from '../decisions/shard-layout-consensus.js';
import {
  convergedLayout,
  drainingShards,
  type SustainedConditions,
} from '../decisions/shard-layout-convergence.js';
import { describeShard } from '../decisions/slot-recovery-plan.js';
import { hasNoSlots } from '../decisions/shard-move.js';
import type { MemberDirectory } from '../directory/member-directory.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import {
  isSameShard,
  isShardedLayout,
  shardedLayoutOf,
  shardName,
  type NamedShard,
  type Layout,
} from '../model/shard-layout.js';
import type { Group } from '../model/status-report.js';
import { hasReached, type ReconcileScheduler } from '../model/reconcile-scheduler.js';
import type { AdminCallback } from '../peers/protocol.js';
import { CHANGE_TIMEOUT_MS, PEER_TIMEOUT_MS, PROPAGATION_MS } from '../timeouts.js';

interface PendingChange {
  /** Returns the changed layout, the same object if it already has the change, or the reason for a refusal. */
  readonly apply: (groupView: GroupView, layout: Layout) => Layout | string;
  /** Without a quorum this member commits the change alone. */
  readonly isForced: boolean;
  readonly deadlineMs: number;
  readonly done: AdminCallback;
}

export class ShardLayoutController {
  private readonly conditionTimer: StatusConditionTimer<string>;
  private pending: PendingChange | null = null;
  private ballot = '';

  constructor(
    private readonly memberDirectory: MemberDirectory,
    private readonly log: Logger,
    private readonly schedule: ReconcileScheduler,
  ) {
    this.conditionTimer = new StatusConditionTimer(schedule);
  }

  /** Returns true if another member had a newer committed layout. */
  adopt({ group, others }: GroupView): boolean {
    const layouts = others.flatMap((report) => report.group?.layout ?? []);
    const newest = layouts.sort((a, b) => b.version - a.version).at(0);
    if (newest === undefined || newest.version <= (group.layout?.version ?? 0)) return false;
    this.commit(group, newest);
    return true;
  }

  /** Calls back when a committed layout has the change. */
  request(apply: PendingChange['apply'], done: AdminCallback, isForced = false): void {
    if (this.pending !== null) return done('another change of the layout is in progress; try again');
    this.pending = { apply, done, isForced, deadlineMs: this.schedule.monotonicMs() + CHANGE_TIMEOUT_MS };
    this.schedule.onEvent();
  }

  reconcile(groupView: GroupView, layout: Layout): void {
    const { memberDirectory, pending } = this;
    const { localMember, all, group } = groupView;
    if (pending !== null && hasReached(this.schedule, pending.deadlineMs))
      this.finish('most machines have not confirmed the change, which may still take effect; try again');
    if (memberDirectory.pending !== null || this.adopt(groupView)) return;
    const hasQuorum = isLayoutQuorum(layout, all);
    if (!hasQuorum && this.pending?.isForced === true) {
      const forced = this.requested(groupView, layout);
      if (forced !== null) return this.commit(group, forced);
    }
    if (!hasQuorum && localMember.layoutVote === undefined)
      this.finish('most machines do not answer or have new disks, so the layout was not changed; try again');
    const isCoordinator =
      localMember.name === acceptorsOf(layout).find((name) => groupView.reportOf(name)?.phase === 'running');
    const facts = this.sustainedConditions(groupView, layout);
    const wanted = hasQuorum
      ? (this.requested(groupView, layout) ??
        (isCoordinator ? automaticStep(groupView, layout, facts) : layout))
      : layout;
    const ballot = JSON.stringify(localMember.layoutVote?.promised ?? null);
    if (ballot !== this.ballot) this.conditionTimer.hasHeld('stalled', false, 0);
    this.ballot = ballot;
    const isStalled = this.conditionTimer.hasHeld(
      'stalled',
      hasQuorum && localMember.layoutVote !== undefined,
      PEER_TIMEOUT_MS,
    );
    const step = decideConsensus({
      self: localMember,
      committed: layout,
      reports: all,
      proposal: wanted === layout ? null : wanted,
      mayOutbid: isStalled && (isCoordinator || wanted !== layout),
    });
    if (step.kind === 'vote') memberDirectory.save({ layoutVote: step.vote }, () => undefined);
    if (step.kind === 'commit') this.commit(group, step.layout);
  }

  close(): void {
    this.finish('this member is stopping; try again');
  }

  private sustainedConditions(groupView: GroupView, layout: Layout): SustainedConditions {
    const draining = drainingShards(groupView, layout);
    const drained = layout.shards.filter((shard, index) => {
      const view = groupView.shards[index];
      const isDrained = draining.includes(shard) && hasNoSlots(groupView, view);
      return this.conditionTimer.hasHeld(describeShard(view), isDrained, PROPAGATION_MS);
    });
    const silent = (isShardedLayout(layout) ? layout.machines : []).filter((name) =>
      this.conditionTimer.hasHeld(name, groupView.reportOf(name) === undefined, PROPAGATION_MS),
    );
    return { drained, silent };
  }

  private requested(groupView: GroupView, layout: Layout): Layout | null {
    const next = this.pending?.apply(groupView, layout) ?? layout;
    if (typeof next !== 'string' && next !== layout) return withVoters(next, groupView.all);
    this.finish(typeof next === 'string' ? next : null);
    return null;
  }

  private finish(refusal: string | null): void {
    const { pending } = this;
    this.pending = null;
    pending?.done(refusal);
  }

  private commit(group: Group, layout: Layout): void {
    const lines = describeChanges(group.layout, layout);
    this.memberDirectory.save({ group: { ...group, layout }, layoutVote: undefined }, () => {
      for (const line of lines) this.log.notice(line);
    });
  }
}

/** Returns the same object if no step is due. */
function automaticStep(groupView: GroupView, layout: Layout, facts: SustainedConditions): Layout {
  const next = convergedLayout(groupView, layout, facts);
  return next === layout ? withNewVoters(layout, groupView.all) : withVoters(next, groupView.all);
}

function describeChanges(former: Layout | null, layout: Layout): string[] {
  const removed = (shardedLayoutOf({ layout: former })?.shards ?? []).filter(
    (shard) => !shardedLayoutOf({ layout })?.shards.some((each) => isSameShard(each, shard)),
  );
  const known = former === null ? [] : describeLayout(former);
  return [
    ...removed.map((shard) => `${shardName(shard)} has been removed.`),
    ...describeLayout(layout).filter((line) => !known.includes(line)),
  ];
}

function describeLayout(layout: Layout): string[] {
  if (isShardedLayout(layout)) return layout.shards.map(describePlacement);
  return [`The shards are: ${layout.shards.map(({ members }) => members.join(' ')).join('; ')}.`];
}

function describePlacement(shard: NamedShard): string {
  if (shard.isDraining === true) return `${shardName(shard)} will be removed when it has no slots.`;
  const move = shard.leaving === undefined ? '' : `, and is moving off ${shard.leaving}`;
  return `${shardName(shard)} runs on ${shard.members.toSorted().join(', ')}${move}.`;
}
