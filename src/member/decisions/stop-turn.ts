/**
 * Decides when a member that was asked to stop may do so. Pure.
 *
 * A Kubernetes rollout stops the next member even if another one is down. After a scale-down it stops the removed members and the last
 * remaining one simultaneously. So with `--stop-wait` the members take turns by themselves.
 */
import { majorityOf } from '../../failover/vote-count.js';
import { hostsOf } from '../model/layout.js';
import type { MemberName } from '../model/member-list.js';
import { serverIn, type Report } from '../model/report.js';
import { HEARTBEAT_MS, REMOVED_STOP_DELAY_MS, ROLLOUT_GAP_MS, UNREADY_STOP_DELAY_MS } from '../times.js';
import { GroupView } from './group-view.js';
import type { ShardView } from './shard-view.js';

export type StopTurn =
  | { readonly kind: 'wait'; readonly reason: string }
  /** The member stops if this has been the decision for `afterMs`. */
  | { readonly kind: 'stop'; readonly afterMs: number };

/**
 * The member that a shutdown without `--stop-wait` waits for: one that is running but not ready yet, and will complete the majority. A
 * member that is down is never awaited, because it may never return.
 */
export function awaitedStarter(own: Report, others: readonly Report[]): MemberName | null {
  const starters = quorumsOf(own, others, GroupView.of([own, ...others])).map(starterIn);
  return starters.find((name) => name !== null) ?? null;
}

/** A member, with the state of its server in one shard. */
interface Voter extends Pick<Report, 'name' | 'phase' | 'list' | 'isLeaving' | 'isReady' | 'trouble'> {
  /** The server is ready and in sync. Readiness alone is not enough, because it lasts for some seconds after the master is lost. */
  readonly isSound: boolean;
}

/** The members that share a shard with one of the servers of the stopping member. */
interface Quorum {
  /** The members in the order of the member list. That order is the same for all shards, so no two members wait for each other. */
  readonly names: readonly MemberName[];
  readonly own: Voter;
  /** The other reachable members. They may be starting, and so be missing from the group view. */
  readonly others: readonly Voter[];
}

function quorumsOf(own: Report, others: readonly Report[], groupView: GroupView | null): Quorum[] {
  const quorumIn = (names: readonly MemberName[], shard?: ShardView): Quorum => {
    const voterOf = (report: Report): Voter => {
      const { name, phase, list, isLeaving } = report;
      const { isReady = false, view = null, trouble = report.trouble } = serverIn(report, shard?.named) ?? {};
      const isSound = isReady && (view === null || shard?.isInSync(name) !== false);
      return { name, phase, list, isLeaving, isReady, trouble, isSound };
    };
    return {
      names,
      own: voterOf(own),
      others: others.filter(({ name }) => names.includes(name)).map(voterOf),
    };
  };
  if (groupView === null || !own.list.isCluster) return [quorumIn(own.list.names, groupView?.shards[0])];
  return groupView.shards.flatMap((shard) => {
    const hosts = hostsOf(shard.named ?? shard);
    const names = [...new Set([...own.list.names, ...(shard.named ? hosts : [])])];
    return hosts.includes(own.name)
      ? quorumIn(
          names.filter((name) => hosts.includes(name)),
          shard,
        )
      : [];
  });
}

function starterIn({ names, own, others }: Quorum): MemberName | null {
  const majority = majorityOf(names.length);
  const staying = others.filter(mayServeSoon);
  if (
    !own.isReady ||
    staying.length < majority ||
    staying.filter(({ isSound }) => isSound).length >= majority
  )
    return null;
  return staying.find(({ isSound }) => !isSound)?.name ?? null;
}

function mayServeSoon({ phase, isLeaving, isReady, trouble }: Voter): boolean {
  const needsOperator = !isReady && trouble !== undefined && trouble.isRepairable !== true;
  return phase !== 'stopping' && isLeaving !== true && !needsOperator;
}

/** @param others the reports of the other reachable members */
export function decideStopTurn(own: Report, others: readonly Report[]): StopTurn {
  const groupView = GroupView.of([own, ...others]);
  const turn = latestTurn(quorumsOf(own, others, groupView));
  const isDue = turn.kind === 'stop' && turn.afterMs === HEARTBEAT_MS;
  const rival = isDue && groupView !== null ? rivalIn(groupView) : undefined;
  return rival === undefined
    ? turn
    : { kind: 'wait', reason: `Waiting to stop until ${rival.name} has finished its switchover.` };
}

function latestTurn(quorums: readonly Quorum[]): StopTurn {
  const delayMsOf = (each: StopTurn): number => (each.kind === 'wait' ? Infinity : each.afterMs);
  return quorums
    .map(turnIn)
    .reduce((a, b) => (delayMsOf(b) > delayMsOf(a) ? b : a), { kind: 'stop', afterMs: 0 });
}

/**
 * With `--cluster`: the master of another shard that should stop before this master. A rollout stops one member of each shard
 * simultaneously. Their elections would abort each other, and a node that waits for its election has already paused its writes.
 */
function rivalIn(groupView: GroupView): Report | undefined {
  const { own, all, shards } = groupView;
  const isMaster = ({ name }: Report): boolean =>
    shards.some(
      ({ named, master, slotCount }) => named === undefined && master?.name === name && slotCount > 0,
    );
  const isAboutToStop = (other: Report): boolean => {
    const turn = latestTurn(
      quorumsOf(
        other,
        all.filter((each) => each !== other),
        groupView,
      ),
    );
    return other.isLeaving === true && turn.kind === 'stop' && turn.afterMs <= HEARTBEAT_MS;
  };
  const goesFirst = (other: Report): boolean =>
    other.phase === 'stopping' || (other.name < own.name && isAboutToStop(other));
  return isMaster(own) ? groupView.others.filter(isMaster).find(goesFirst) : undefined;
}

function turnIn({ names, own, others: answering }: Quorum): StopTurn {
  const running = answering.filter(({ phase }) => phase === 'running');
  const endsWithAll = answering.length > 0 && running.every(({ isLeaving }) => isLeaving === true);
  // A group of fewer than three members can never spare one, so waiting would not help.
  if (own.phase !== 'running' || names.length < 3 || endsWithAll) return { kind: 'stop', afterMs: 0 };
  // A member that is not ready, or reaches no peer, helps nobody by waiting. It still waits a little, because on a busy machine that state
  // may be brief.
  if (!own.isReady || answering.length === 0) return { kind: 'stop', afterMs: UNREADY_STOP_DELAY_MS };

  const stays = (name: MemberName): boolean =>
    running.some((other) => other.name === name && other.isSound && other.isLeaving !== true);
  const place = names.indexOf(own.name);
  const earlier = names.slice(0, place).find((name) => !stays(name));
  // Members later in the list count as available even if they were asked to stop, because they wait for this member.
  const unready = names
    .slice(place + 1)
    .filter((name) => !running.some((other) => other.name === name && other.isSound));
  const lacksMajority = names.length - 1 - unready.length < majorityOf(names.length);
  const awaited = earlier ?? (lacksMajority ? unready[0] : undefined);
  if (awaited !== undefined) return { kind: 'wait', reason: `Waiting to stop until ${awaited} is ready.` };

  // A removed member waits longer, because the members that still have the old list count on it. It retires when all have the new list.
  const isRemoved = running.some(({ list }) => !list.names.includes(own.name));
  // A group of more than three members may be shrinking, so the member waits for further stop requests of this rollout.
  return {
    kind: 'stop',
    afterMs: isRemoved ? REMOVED_STOP_DELAY_MS : names.length > 3 ? ROLLOUT_GAP_MS : HEARTBEAT_MS,
  };
}
