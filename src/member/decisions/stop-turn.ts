/**
 * Decides when a member that was asked to stop may do so. Pure.
 *
 * A rollout of Kubernetes stops the next member although another one is down. With a shorter list it stops the removed members
 * and the last kept one together. So with `--stop-wait` the members take turns themselves.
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
 * The member for which a stop without `--stop-wait` waits: it runs, is not ready yet, and will complete the majority.
 * A member that is down may be so for good, and is never awaited.
 */
export function awaitedStarter(own: Report, others: readonly Report[]): MemberName | null {
  const starters = quorumsOf(own, others, GroupView.of([own, ...others])).map(starterIn);
  return starters.find((name) => name !== null) ?? null;
}

/** A member, with the state of its server in one shard. */
interface Voter extends Pick<Report, 'name' | 'phase' | 'list' | 'isLeaving' | 'isReady' | 'trouble'> {
  /** It is ready and in sync. A server stays ready for some seconds after it has lost the master. */
  readonly isSound: boolean;
}

/** The members that have the same data as one of the servers of the member that is to stop. */
interface Quorum {
  /** In the order of the list, which is the same for all shards. So no two members wait for each other. */
  readonly names: readonly MemberName[];
  readonly own: Voter;
  /** Those that answer. They may be starting, and so be missing in the group view. */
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

/** @param others the reports of the other members that answer */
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
 * With `--cluster`: the master of another shard that goes first. A rollout stops a member of each shard together. Their elections would end each
 * other, and a node that waits for its own turn has paused its writes already.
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
  // Fewer than three can never spare a member.
  if (own.phase !== 'running' || names.length < 3 || endsWithAll) return { kind: 'stop', afterMs: 0 };
  // A member that is not ready, or alone, helps nobody. On a busy machine that may last only for a moment.
  if (!own.isReady || answering.length === 0) return { kind: 'stop', afterMs: UNREADY_STOP_DELAY_MS };

  const stays = (name: MemberName): boolean =>
    running.some((other) => other.name === name && other.isSound && other.isLeaving !== true);
  const place = names.indexOf(own.name);
  const earlier = names.slice(0, place).find((name) => !stays(name));
  // Later members that are asked to stop wait for this one, so they count.
  const unready = names
    .slice(place + 1)
    .filter((name) => !running.some((other) => other.name === name && other.isSound));
  const lacksMajority = names.length - 1 - unready.length < majorityOf(names.length);
  const awaited = earlier ?? (lacksMajority ? unready[0] : undefined);
  if (awaited !== undefined) return { kind: 'wait', reason: `Waiting to stop until ${awaited} is ready.` };

  // A removed member counts for those with the former list. It retires when all have the new one.
  const isRemoved = running.some(({ list }) => !list.names.includes(own.name));
  // In a group that can shrink, the other requests of this rollout may still come.
  return {
    kind: 'stop',
    afterMs: isRemoved ? REMOVED_STOP_DELAY_MS : names.length > 3 ? ROLLOUT_GAP_MS : HEARTBEAT_MS,
  };
}
