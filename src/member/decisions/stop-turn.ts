/**
 * Decides when a member that was asked to stop may do so. Pure.
 *
 * A rollout of Kubernetes stops the next member although another one is down. With a shorter list it stops the removed members
 * and the last kept one together. So with `--stop-wait` the members take turns themselves.
 */
import { hostsOf, shardedLayoutOf } from '../model/layout.js';
import { majorityOf, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';
import { reportForShard } from '../model/server-reports.js';
import { HEARTBEAT_MS, REMOVED_STOP_DELAY_MS, ROLLOUT_GAP_MS, UNREADY_STOP_DELAY_MS } from '../times.js';
import { isOwner } from './shard.js';

export type StopTurn =
  | { readonly kind: 'wait'; readonly reason: string }
  /** The member stops if this has been the decision for `afterMs`. */
  | { readonly kind: 'stop'; readonly afterMs: number };

/**
 * The member for which a stop without `--stop-wait` waits: it runs, is not ready yet, and will complete the majority.
 * A member that is down may be so for good, and is never awaited.
 */
export function awaitedStarter(own: Report, others: readonly Report[]): MemberName | null {
  return inEachShard(own, others, starterAmong).find((name) => name !== null) ?? null;
}

/** Applies a rule to each of the member's servers, with the members that have the same data. */
function inEachShard<Result>(
  own: Report,
  others: readonly Report[],
  rule: (own: Report, others: readonly Report[], mates: readonly MemberName[]) => Result,
): Result[] {
  const layout = shardedLayoutOf(own.group);
  if (layout === null) return [rule(own, others, matesOf(own))];
  return layout.shards
    .filter((shard) => hostsOf(shard).includes(own.name))
    .map((shard) =>
      rule(
        reportForShard(own, shard),
        others.map((other) => reportForShard(other, shard)),
        // All shards have one order, so no two members wait for each other.
        [...new Set([...own.list.names, ...hostsOf(shard)])].filter((name) => hostsOf(shard).includes(name)),
      ),
    );
}

function starterAmong(
  own: Report,
  others: readonly Report[],
  names: readonly MemberName[],
): MemberName | null {
  const majority = majorityOf(names.length);
  const staying = others.filter((other) => names.includes(other.name) && mayServeSoon(other));
  if (!own.isReady || staying.length < majority || staying.filter(isSound).length >= majority) return null;
  return staying.find((other) => !isSound(other))?.name ?? null;
}

function mayServeSoon({ phase, isLeaving, isReady, trouble }: Report): boolean {
  const needsOperator = !isReady && trouble !== undefined && trouble.isRepairable !== true;
  return phase !== 'stopping' && isLeaving !== true && !needsOperator;
}

/** @param others the reports of the other members that answer */
export function decideStopTurn(own: Report, others: readonly Report[]): StopTurn {
  const delayMsOf = (each: StopTurn): number => (each.kind === 'wait' ? Infinity : each.afterMs);
  const turn = inEachShard(own, others, turnAmongMates).reduce(
    (a, b) => (delayMsOf(b) > delayMsOf(a) ? b : a),
    { kind: 'stop', afterMs: 0 },
  );
  const rival = turn.kind === 'stop' && turn.afterMs === HEARTBEAT_MS ? rivalOf(own, others) : undefined;
  return rival === undefined
    ? turn
    : { kind: 'wait', reason: `Waiting to stop until ${rival.name} has finished its switchover.` };
}

/**
 * The master of another shard that goes first. A rollout stops a member of each shard together. Their elections would end each
 * other, and a node that waits for its own turn has paused its writes already.
 */
function rivalOf(own: Report, others: readonly Report[]): Report | undefined {
  const isAboutToStop = (other: Report): boolean => {
    const turn = turnAmongMates(other, [own, ...others.filter((each) => each !== other)], matesOf(other));
    return other.isLeaving === true && turn.kind === 'stop' && turn.afterMs <= HEARTBEAT_MS;
  };
  const goesFirst = (other: Report): boolean =>
    other.phase === 'stopping' || (other.name < own.name && isAboutToStop(other));
  return isOwner(own) ? others.filter(isOwner).find(goesFirst) : undefined;
}

function turnAmongMates(own: Report, others: readonly Report[], names: readonly MemberName[]): StopTurn {
  const answering = others.filter(({ name }) => names.includes(name));
  const running = answering.filter(({ phase }) => phase === 'running');
  const endsWithAll = answering.length > 0 && running.every(({ isLeaving }) => isLeaving === true);
  // Fewer than three can never spare a member.
  if (own.phase !== 'running' || names.length < 3 || endsWithAll) return { kind: 'stop', afterMs: 0 };
  // A member that is not ready, or alone, helps nobody. On a busy machine that may last only for a moment.
  if (!own.isReady || answering.length === 0) return { kind: 'stop', afterMs: UNREADY_STOP_DELAY_MS };

  const stays = (name: MemberName): boolean =>
    running.some((other) => other.name === name && isSound(other) && other.isLeaving !== true);
  const place = names.indexOf(own.name);
  const earlier = names.slice(0, place).find((name) => !stays(name));
  // Later members that are asked to stop wait for this one, so they count.
  const unready = names
    .slice(place + 1)
    .filter((name) => !running.some((other) => other.name === name && isSound(other)));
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

/** A member stays ready for some seconds after its server has lost the master. */
function isSound({ isReady, server }: Report): boolean {
  return isReady && server?.counts !== false;
}

/** The members of the group, or of this member's shard, in the order of the list. */
function matesOf({ name, list, group }: Report): readonly MemberName[] {
  if (!list.isCluster) return list.names;
  const shard = group?.layout?.shards.find(({ members }) => members.includes(name));
  return list.names.filter((other) => shard?.members.includes(other));
}
