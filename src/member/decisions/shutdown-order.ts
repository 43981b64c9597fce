/**
 * Decides when a member that was asked to stop may do so. Pure.
 *
 * A Kubernetes rollout stops the next member even if another one is down. After a scale-down it stops the removed members and the last
 * remaining one simultaneously. So with `--stop-wait` the members take turns by themselves.
 */
import { majorityOf } from '../../failover/voting/vote-count.js';
import { hostsOf } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import { serverIn, type Report } from '../model/status-report.js';
import { HEARTBEAT_MS, REMOVED_STOP_DELAY_MS, ROLLOUT_GAP_MS, UNREADY_STOP_DELAY_MS } from '../timeouts.js';
import { GroupView } from './group-view.js';
import type { ShardView } from './shard-view.js';

export type StopDecision =
  | { readonly kind: 'wait'; readonly reason: string }
  /** The member stops when the decision has been the same for `afterMs`. */
  | { readonly kind: 'stop'; readonly afterMs: number };

/**
 * The member that a shutdown without `--stop-wait` waits for: one that is running but not ready yet, and will complete the majority. A
 * member that is down is never awaited, because it may never return.
 */
export function awaitedStartingMember(localMember: Report, others: readonly Report[]): MemberName | null {
  const startingMembers = quorumsOf(localMember, others, GroupView.of([localMember, ...others])).map(
    startingMemberIn,
  );
  return startingMembers.find((name) => name !== null) ?? null;
}

/** A member, with the state of its server in one shard. */
interface Voter extends Pick<Report, 'name' | 'phase' | 'list' | 'isLeaving' | 'isReady' | 'trouble'> {
  /** The server is ready and in sync. Readiness alone is not enough, because it lasts for some seconds after the master is lost. */
  readonly isHealthy: boolean;
}

/** The members that share a shard with one of the servers of the stopping member. */
interface Quorum {
  /** The members in the order of the member list. That order is the same for all shards, so no two members wait for each other. */
  readonly names: readonly MemberName[];
  readonly localMember: Voter;
  /** The other reachable members. They may be starting, and so be missing from the group view. */
  readonly others: readonly Voter[];
}

function quorumsOf(localMember: Report, others: readonly Report[], groupView: GroupView | null): Quorum[] {
  const quorumIn = (names: readonly MemberName[], shard?: ShardView): Quorum => {
    const voterOf = (report: Report): Voter => {
      const { name, phase, list, isLeaving } = report;
      const {
        isReady = false,
        view = null,
        trouble = report.trouble,
      } = serverIn(report, shard?.layoutEntry) ?? {};
      const isHealthy = isReady && (view === null || shard?.isInSync(name) !== false);
      return { name, phase, list, isLeaving, isReady, trouble, isHealthy };
    };
    return {
      names,
      localMember: voterOf(localMember),
      others: others.filter(({ name }) => names.includes(name)).map(voterOf),
    };
  };
  if (groupView === null || !localMember.list.isCluster)
    return [quorumIn(localMember.list.names, groupView?.shards[0])];
  return groupView.shards.flatMap((shard) => {
    const hosts = hostsOf(shard.layoutEntry ?? shard);
    const names = [...new Set([...localMember.list.names, ...(shard.layoutEntry ? hosts : [])])];
    return hosts.includes(localMember.name)
      ? quorumIn(
          names.filter((name) => hosts.includes(name)),
          shard,
        )
      : [];
  });
}

function startingMemberIn({ names, localMember, others }: Quorum): MemberName | null {
  const majority = majorityOf(names.length);
  const staying = others.filter(mayServeSoon);
  if (
    !localMember.isReady ||
    staying.length < majority ||
    staying.filter(({ isHealthy }) => isHealthy).length >= majority
  )
    return null;
  return staying.find(({ isHealthy }) => !isHealthy)?.name ?? null;
}

function mayServeSoon({ phase, isLeaving, isReady, trouble }: Voter): boolean {
  const needsOperator = !isReady && trouble !== undefined && trouble.isRepairable !== true;
  return phase !== 'stopping' && isLeaving !== true && !needsOperator;
}

/** @param others the reports of the other reachable members */
export function decideStop(localMember: Report, others: readonly Report[]): StopDecision {
  const groupView = GroupView.of([localMember, ...others]);
  const decision = latestDecision(quorumsOf(localMember, others, groupView));
  const isDue = decision.kind === 'stop' && decision.afterMs === HEARTBEAT_MS;
  const precedingMaster = isDue && groupView !== null ? precedingMasterIn(groupView) : undefined;
  return precedingMaster === undefined
    ? decision
    : { kind: 'wait', reason: `Waiting to stop until ${precedingMaster.name} has finished its switchover.` };
}

function latestDecision(quorums: readonly Quorum[]): StopDecision {
  const delayMsOf = (each: StopDecision): number => (each.kind === 'wait' ? Infinity : each.afterMs);
  return quorums
    .map(decisionIn)
    .reduce((a, b) => (delayMsOf(b) > delayMsOf(a) ? b : a), { kind: 'stop', afterMs: 0 });
}

/**
 * With `--cluster`: the master of another shard that should stop before this master. A rollout stops one member of each shard
 * simultaneously. Their elections would abort each other, and a node that waits for its election has already paused its writes.
 */
function precedingMasterIn(groupView: GroupView): Report | undefined {
  const { localMember, all, shards } = groupView;
  const isMaster = ({ name }: Report): boolean =>
    shards.some(
      ({ layoutEntry, master, slotCount }) =>
        layoutEntry === undefined && master?.name === name && slotCount > 0,
    );
  const isAboutToStop = (other: Report): boolean => {
    const decision = latestDecision(
      quorumsOf(
        other,
        all.filter((each) => each !== other),
        groupView,
      ),
    );
    return other.isLeaving === true && decision.kind === 'stop' && decision.afterMs <= HEARTBEAT_MS;
  };
  const goesFirst = (other: Report): boolean =>
    other.phase === 'stopping' || (other.name < localMember.name && isAboutToStop(other));
  return isMaster(localMember) ? groupView.others.filter(isMaster).find(goesFirst) : undefined;
}

function decisionIn({ names, localMember, others: responding }: Quorum): StopDecision {
  const running = responding.filter(({ phase }) => phase === 'running');
  const areAllStopping = responding.length > 0 && running.every(({ isLeaving }) => isLeaving === true);
  // A group of fewer than three members can never spare one, so waiting would not help.
  if (localMember.phase !== 'running' || names.length < 3 || areAllStopping)
    return { kind: 'stop', afterMs: 0 };
  // A member that is not ready, or reaches no peer, waits only briefly, in case a busy machine has caused that state.
  if (!localMember.isReady || responding.length === 0)
    return { kind: 'stop', afterMs: UNREADY_STOP_DELAY_MS };

  const stays = (name: MemberName): boolean =>
    running.some((other) => other.name === name && other.isHealthy && other.isLeaving !== true);
  const index = names.indexOf(localMember.name);
  const earlier = names.slice(0, index).find((name) => !stays(name));
  // Members later in the list count as available even if they were asked to stop, because they wait for this member.
  const unready = names
    .slice(index + 1)
    .filter((name) => !running.some((other) => other.name === name && other.isHealthy));
  const lacksMajority = names.length - 1 - unready.length < majorityOf(names.length);
  const awaited = earlier ?? (lacksMajority ? unready[0] : undefined);
  if (awaited !== undefined) return { kind: 'wait', reason: `Waiting to stop until ${awaited} is ready.` };

  // A removed member waits longer, because the members that still have the old list count on it. It retires when all have the new list.
  const isRemoved = running.some(({ list }) => !list.names.includes(localMember.name));
  // A group of more than three members may be shrinking, so the member waits for further stop requests of this rollout.
  return {
    kind: 'stop',
    afterMs: isRemoved ? REMOVED_STOP_DELAY_MS : names.length > 3 ? ROLLOUT_GAP_MS : HEARTBEAT_MS,
  };
}
