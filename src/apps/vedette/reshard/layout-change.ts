/**
 * Changes the layout of a group with `--shards`. The members start, move and remove servers, and this command moves the slots.
 * Each step is idempotent, so a second run continues an interrupted one.
 */
import { blockedMoveOf, overcommitReason } from '../../../member/decisions/memory-capacity.js';
import { GroupView } from '../../../member/decisions/group-view.js';
import { zonesIn } from '../../../member/decisions/cluster-shard-layout.js';
import { finishedLayout, requestedLayout } from '../../../member/decisions/shard-layout-requests.js';
import { ServeError } from '../../../member/model/errors.js';
import {
  hostsOf,
  isPlaced,
  isSameShard,
  shardCountOf,
  shardName,
  type NamedShard,
  type ShardedLayout,
} from '../../../member/model/shard-layout.js';
import { checkedList, shortName, type MemberName } from '../../../member/model/member-list.js';
import { newestLayoutIn, type Report } from '../../../member/model/status-report.js';
import { REPORT_EXPIRY_MS } from '../../../member/timeouts.js';
import { counted, enumerated } from '../../../base/text/format.js';
import {
  describeMove,
  DRY_RUN_RESULT,
  NO_SLOT_MOVES,
  type ReshardContext,
  type ReshardRequest,
} from './context.js';
import { plannedMemoryLimits } from './planned-memory-limits.js';
import { goalsOfShards } from './desired-shard-states.js';
import { FULL_SYNC_TIMEOUT_MS, RetryableError, retry } from './retry.js';
import type { ShardGoal, ShardState } from './shard-masters.js';
import { neededBytesAfter, planMoves, shortagesAfter, type Move, type ShardLoad } from './slot-plan.js';
import { memoryError, SlotReconciler } from './slot-reconciler.js';

interface Observation {
  readonly reports: readonly Report[];
  readonly groupView: GroupView;
  readonly layout: ShardedLayout;
}

export class LayoutChange {
  private readonly reconciler: SlotReconciler;
  /** The layout that this command has requested, once the members have committed it. */
  private committed: ShardedLayout | null = null;

  constructor(
    private readonly context: ReshardContext,
    private readonly request: ReshardRequest,
  ) {
    this.reconciler = new SlotReconciler(context, () => this.readGoals());
  }

  /** @throws ServeError */
  async run(): Promise<void> {
    const { context, request } = this;
    const observation = await retry(context, () => this.observe());
    const { reports, layout } = observation;
    const machines = this.machinesFor(observation);
    const isLeaving = (name: MemberName): boolean => !machines.includes(name);
    if (
      request.phase === 'before' &&
      !layout.shards.some((shard) => [...hostsOf(shard), ...shard.target].some(isLeaving))
    )
      return context.print('No server has to move.');
    const { shardCount = shardCountOf(layout) } = request;
    const goal = `${counted(shardCount, 'shard')} on ${counted(machines.length, 'machine')}`;
    if (layout.isChanging && request.shardCount === undefined && request.members === undefined)
      context.print(`Continuing the unfinished change to ${goal}.`);
    checkedList(machines, [], true, shardCount);
    const requested = requestedLayout(layout, { shardCount, machines }, zonesIn(reports));
    // The zone of an unreachable machine is unknown, so a repeated request keeps the existing placement.
    const isAnySilent = machines.some((name) => !reports.some((report) => report.name === name));
    const desired = isAnySilent && outlineOf(requested) === outlineOf(layout) ? layout : requested;
    const moves = await retry(context, () => this.checkedMoves(desired));
    for (const shard of desired.shards) describeChanges(shard, layout).forEach((line) => context.print(line));
    for (const move of moves) context.print(describeMove(move, request));
    if (moves.length === 0) context.print(NO_SLOT_MOVES);
    if (request.isDryRun) return context.print(DRY_RUN_RESULT);

    const subject = JSON.stringify({ shardCount, machines });
    this.committed = await retry(context, async () =>
      layoutIn([await context.commit('change-layout', subject)]),
    );
    // A shard that does not fit on its new machine yet moves there after its slots have left.
    await retry(context, () => this.expectPlaced(), FULL_SYNC_TIMEOUT_MS);
    await this.reconciler.run();
    const memoryDeadlineMs = context.platform.clock.monotonicMs() + REPORT_EXPIRY_MS;
    await retry(context, () => this.expectPlaced(memoryDeadlineMs), FULL_SYNC_TIMEOUT_MS);
    await retry(context, () => this.expectAll(({ isDraining }) => isDraining !== true, 'being removed'));
    await retry(context, async () => {
      // Checks the memory again, because the next step lowers the limits and clients have written since the first check.
      await this.checkedMoves((await this.observe()).layout);
      await context.commit('finish-layout');
    });
    context.print(`The group has ${goal}.`);
  }

  private machinesFor({ groupView, layout }: Observation): readonly MemberName[] {
    const { members, phase, shardCount } = this.request;
    const { list } = groupView;
    // A machine that was drained stays empty when only the number of shards changes, and when a change continues.
    if (members === undefined && (shardCount !== undefined || layout.isChanging)) return layout.machines;
    if (members === undefined) {
      // One member's list may be outdated or wrong, so it alone never drains a running machine.
      const isAgreed = groupView.agreementOn(list) !== null;
      const running = layout.machines.filter((name) => !isAgreed && groupView.reportOf(name) !== undefined);
      return [...new Set([...list.names, ...running])];
    }
    if (phase === 'before') return members.filter((name) => list.names.includes(name));
    const unknown = members.find((name) => !list.names.includes(name));
    if (unknown === undefined) return members;
    throw new ServeError('REFUSED', `${unknown} is not a member. Add it to the list of each member first.`);
  }

  /** @throws RetryableError, ServeError */
  private async observe(): Promise<Observation> {
    const reports = await this.context.readReports();
    const layout = layoutIn(reports);
    const groupView = GroupView.of(reports);
    if (groupView === null) throw new RetryableError('the group has not formed yet');
    const { committed } = this;
    if (committed !== null && layout.version < committed.version)
      throw new RetryableError('the members that answer do not have the new layout');
    if (committed !== null && outlineOf(layout) !== outlineOf(committed))
      throw new ServeError('REFUSED', 'stopped, because the layout was changed again meanwhile');
    return { reports, groupView, layout };
  }

  private async readGoals(): Promise<ShardGoal[]> {
    return goalsOfShards((await this.observe()).reports, this.committed === null);
  }

  /** @throws RetryableError; ServeError if the data would not fit in the desired layout */
  private async checkedMoves(desired: ShardedLayout): Promise<Move[]> {
    const { groupView, layout } = await this.observe();
    const limits = plannedMemoryLimits(groupView, finishedLayout(desired));
    const shards = await this.reconciler.readFitting((present) => {
      const loads = loadsIn(desired, present);
      return shortagesAfter(loads, planMoves(loads), limits);
    });
    const loads = loadsIn(desired, shards);
    const moves = planMoves(loads);
    const crowded = overcommitReason(groupView, layout, desired, (number) => {
      const load = loads[desired.shards.findIndex((shard) => shard.number === number)];
      return neededBytesAfter(load, moves, limits.get(load.name)?.limitBytes ?? load.limitBytes);
    });
    if (crowded !== null)
      throw new ServeError('REFUSED', `stopped, because ${crowded}. Choose fewer shards, or more machines.`);
    return moves;
  }

  /**
   * @param memoryDeadlineMs after this time, a shard that waits for memory is an error. Without a deadline such a shard is not awaited.
   * @throws RetryableError, ServeError
   */
  private async expectPlaced(memoryDeadlineMs?: number): Promise<void> {
    const { groupView } = await this.observe();
    const blocked = groupView.shards.flatMap((shard) => blockedMoveOf(groupView, shard) ?? []);
    if (blocked.length > 0 && this.context.platform.clock.monotonicMs() >= (memoryDeadlineMs ?? Infinity))
      throw memoryError(
        blocked.map(
          ({ named, machine, shortage }) =>
            `${shardName(named)} cannot move to ${shortName(machine)}: ${shortage}`,
        ),
      );
    const mayWait = (shard: NamedShard): boolean =>
      memoryDeadlineMs === undefined && blocked.some(({ named }) => isSameShard(named, shard));
    await this.expectAll(
      (shard) => shard.isDraining === true || isPlaced(shard) || mayWait(shard),
      'moving to other machines',
    );
  }

  private async expectAll(isDone: (shard: NamedShard) => boolean, activity: string): Promise<void> {
    const late = (await this.observe()).layout.shards.filter((shard) => !isDone(shard));
    if (late.length > 0)
      throw new RetryableError(`the servers of ${enumerated(late.map(shardName))} are ${activity}`);
  }
}

function layoutIn(reports: readonly Report[]): ShardedLayout {
  const layout = newestLayoutIn(reports);
  if (layout === null) throw new RetryableError('the group has not formed yet');
  return layout;
}

function outlineOf(layout: ShardedLayout): string {
  return `${shardCountOf(layout)} ${layout.machines.toSorted().join()}`;
}

/** Shards that do not run yet are empty. */
function loadsIn({ shards }: ShardedLayout, present: readonly ShardState[]): ShardLoad[] {
  return shards.map((shard) => {
    const name = shardName(shard);
    const load = present.find((each) => each.name === name) ?? { ...present[0], slotBytes: new Map() };
    return { ...load, name, isDraining: shard.isDraining === true };
  });
}

function describeChanges(shard: NamedShard, before: ShardedLayout): string[] {
  const [name, { members, target }] = [shardName(shard), shard];
  const without = (names: readonly MemberName[], others: readonly MemberName[]): string =>
    enumerated(names.filter((each) => !others.includes(each)).map(shortName));
  if (shard.isDraining === true) return [`${name}: remove`];
  if (!before.shards.some((each) => isSameShard(each, shard)))
    return [`${name}: add on ${without(target, [])}`];
  const added = without(target, members);
  return added === '' ? [] : [`${name}: move from ${without(members, target)} to ${added}`];
}
