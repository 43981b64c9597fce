/**
 * Decides whether the clients have recovered from a fault. The trial waits as long as this finds a lag, and the lag that is left when its
 * time is up is the verdict, so no client is called stuck before it has had all of its time. Pure.
 *
 * The clients have recovered when a write has succeeded again, each regular activity has resumed, and the work of each connection that
 * the fault has broken or left at the former master has appeared on a working one.
 */
import { minOf } from '../../../../base/platform/arrays.js';
import type { Stuck } from '../results.js';
import {
  activitiesOf,
  NO_REPLY,
  PROXY,
  Routine,
  type Link,
  type MasterLookup,
  type Operation,
} from './operations.js';

export interface Disruption {
  readonly shard: number;
  readonly faultMs: number;
  /** The time from which the servers could be used again. */
  readonly fromMs: number;
  /** The master that has been replaced; null without a failover. */
  readonly former: string | null;
  /** Whether the former master can still reach its peers. It then passes on messages in a cluster, and commands as a proxy. */
  readonly isFormerConnected: boolean;
  readonly isCluster: boolean;
}

/** With neither `stuck` nor `idle`, a connection is worth waiting for, but may be a spare one of a pool. */
export interface Lag {
  /** The time of the first attempt, from which the client's time counts. */
  readonly sinceMs: number;
  /** What the clients are seen to do instead of following. */
  readonly stuck?: Stuck;
  /** The work of a connection that has not been used again, so that the trial cannot tell whether it follows. */
  readonly idle?: string;
}

/** What one connection has done with the keys of the faulted master. */
interface Usage {
  readonly activities: Set<string>;
  hasWorkedBefore: boolean;
  hasRecovered: boolean;
  /** The time of its last reply from the former master after the failover. */
  formerReplyMs: number | null;
  firstAttemptMs: number;
}

/** What the relays see of the user's program. */
export interface Connections {
  readonly links: readonly Link[];
  readonly lookUps: readonly MasterLookup[];
}

export class Recovery {
  private readonly routine: Routine;
  private readonly usages = new Map<number | undefined, Usage>();
  /** The connections on which each activity has succeeded again. */
  private readonly successors = new Map<string, Set<number | undefined>>();
  private hasWritten = false;
  private usesProxy = false;
  private lastWrite: Operation | null = null;
  private seen = 0;

  /** @param operations grows during the trial */
  constructor(
    private readonly operations: readonly Operation[],
    private readonly disruption: Disruption,
  ) {
    this.routine = new Routine(
      operations.filter((each) => this.concerns(each)),
      disruption.faultMs,
    );
  }

  /** The lag whose time ends the wait: the oldest that is proven, or else the newest idle connection. Null after the recovery. */
  lagAt(nowMs: number, connections?: Connections): Lag | null {
    while (this.seen < this.operations.length) this.record(this.operations[this.seen++]);
    const links = (connections?.links ?? []).map((link) => ({
      ...link,
      pending: link.pending.filter((each) => this.concerns(each)),
    }));
    if (!this.hasWritten) {
      const attemptMs = minOf([
        ...this.usages.values().map(({ firstAttemptMs }) => firstAttemptMs),
        ...links.flatMap(({ pending }) => pending.map(({ sentMs }) => sentMs)),
      ]);
      const sinceMs = this.since(attemptMs);
      return {
        sinceMs,
        stuck: this.stateOfAll((sinceMs + nowMs) / 2, connections && { ...connections, links }),
      };
    }
    const stopped = this.routine.regular.filter((activity) => !this.successors.has(activity));
    const lags: Lag[] = [
      ...this.lagsOf(links, nowMs),
      ...stopped.map((detail): Lag => ({
        sinceMs: this.disruption.fromMs,
        stuck: { state: 'silent', detail, isPartial: true },
      })),
    ].sort((a, b) => a.sinceMs - b.sinceMs);
    if (lags.length === 0) return null;
    const { idle } = lags.find((lag) => lag.idle !== undefined) ?? {};
    return lags.find(({ stuck }) => stuck !== undefined) ?? { sinceMs: lags.at(-1)!.sinceMs, idle };
  }

  /** Any node of a cluster accepts any message. */
  private concerns({ kind, shard }: Pick<Operation, 'kind' | 'shard'>): boolean {
    return kind === 'publish' || shard === this.disruption.shard;
  }

  private since(attemptMs: number): number {
    return Math.max(this.disruption.fromMs, attemptMs === Infinity ? 0 : attemptMs);
  }

  private record(operation: Operation): void {
    if (!this.concerns(operation)) return;
    const { faultMs, fromMs, former, isFormerConnected, isCluster } = this.disruption;
    const { kind, connection, dueMs, endMs, outcome } = operation;
    const usage = this.usages.getOrInsertComputed(connection, () => ({
      activities: new Set(),
      hasWorkedBefore: false,
      hasRecovered: false,
      formerReplyMs: null,
      firstAttemptMs: Infinity,
    }));
    usage.activities.add(this.routine.activityOf(operation));
    this.usesProxy ||= outcome.server === PROXY;
    if (endMs < faultMs) return void (usage.hasWorkedBefore = true);
    usage.firstAttemptMs = Math.min(usage.firstAttemptMs, dueMs);
    if (outcome.kind !== 'acknowledged' && [NO_REPLY, 'MOVED', 'ASK'].includes(outcome.error)) return;
    if (kind === 'write') this.lastWrite = operation;
    const isAtFormer = outcome.server === former && !(kind === 'publish' && isCluster && isFormerConnected);
    if (isAtFormer && endMs >= fromMs) usage.formerReplyMs = endMs;
    // A client may reach another server before the trial hears of the promotion.
    const isBack = endMs >= fromMs || (former !== null && outcome.server !== PROXY);
    if (outcome.kind !== 'acknowledged' || isAtFormer || !isBack) return;
    usage.hasRecovered = true;
    this.hasWritten ||= kind === 'write';
    for (const activity of activitiesOf(operation))
      this.successors.getOrInsertComputed(activity, () => new Set()).add(connection);
  }

  /** What the clients do instead of writing. @param lateMs the middle of their time; what they did before it does not count */
  private stateOfAll(lateMs: number, connections?: Connections): Stuck {
    const { former, fromMs } = this.disruption;
    const { outcome, endMs = 0 } = this.lastWrite ?? {};
    if (outcome !== undefined && endMs >= lateMs) {
      if (outcome.kind === 'acknowledged')
        return { state: outcome.server === former ? 'former-master' : 'silent' };
      // The built-in clients do not record where an error came from.
      if (connections ? outcome.server !== former : outcome.error === 'NOREPLICAS')
        return { state: 'refused', detail: outcome.error };
    }
    if (connections === undefined) return { state: 'silent' };
    const waiting = connections.links
      .flatMap(({ server, pending }) => (server === former || server === PROXY ? pending : []))
      .find(({ sentMs }) => sentMs < lateMs);
    if (waiting !== undefined) return { state: 'waiting', detail: waiting.command };
    const hasAsked = connections.lookUps.some(({ server, atMs }) => server !== former && atMs >= fromMs);
    return { state: hasAsked || this.usesProxy ? 'silent' : 'never-asked' };
  }

  private lagsOf(links: readonly Link[], nowMs: number): Lag[] {
    const { faultMs, fromMs, former, isFormerConnected } = this.disruption;
    const isAtFormer = ({ server, member }: Link): boolean =>
      server === former || (member === former && !isFormerConnected);
    const wasOpen = ({ openedMs, closedMs }: Link): boolean =>
      openedMs < faultMs && (closedMs ?? Infinity) >= faultMs;
    const working = links.filter((link) => link.closedMs === null && !isAtFormer(link));
    const blocked = working.filter(({ pending }) => pending.some(({ isBlocking }) => isBlocking));
    // A client that has opened a connection in the place of a closed one has followed, even if it has not used it yet.
    let spareCount =
      working.filter((link) => !link.hasWorked && !wasOpen(link)).length -
      links.filter((link) => !link.hasWorked && wasOpen(link) && link.closedMs !== null).length;
    const claimed = new Set<number | undefined>();
    const closedFirst = links.toSorted((a, b) => Number(a.closedMs === null) - Number(b.closedMs === null));
    return closedFirst.flatMap((link): Lag[] => {
      const { id, openedMs, closedMs, pending } = link;
      const usage = this.usages.get(id);
      const sinceMs = this.since(
        minOf([usage?.firstAttemptMs ?? Infinity, ...pending.map(({ sentMs }) => sentMs)]),
      );
      const lag = (state: Stuck['state'], detail: string): Lag[] => [
        { sinceMs, stuck: { state, detail, isPartial: true } },
      ];
      if (closedMs === null && !isAtFormer(link)) {
        const overdue = pending.find(({ sentMs, isBlocking }) => sentMs < fromMs && !isBlocking);
        return overdue === undefined ? [] : lag('waiting', overdue.command);
      }
      const isAffected = wasOpen(link) || (isAtFormer(link) && openedMs >= faultMs);
      const activities = new Set([
        ...(usage?.activities ?? []),
        ...pending.map((each) => this.routine.activityOf(each)),
      ]);
      if (!isAffected || activities.size === 0 || usage?.hasRecovered === true) return [];
      const successors = [
        ...activities.values().flatMap((activity) => this.successors.get(activity) ?? []),
        ...blocked
          .filter((other) => other.pending.flatMap(activitiesOf).some((each) => activities.has(each)))
          .map((other) => other.id),
      ];
      // Each worker needs a successor of its own, because another one may do the same work. A pool may shrink, though.
      const isWorker = usage?.hasWorkedBefore === true;
      const own = successors.findIndex((each) => !claimed.has(each));
      if (isWorker && own !== -1) claimed.add(successors[own]);
      if (successors.length > 0 && (own !== -1 || !isWorker || closedMs !== null)) return [];
      const formerReplyMs = usage?.formerReplyMs ?? null;
      const isBusy = pending.length > 0 || (formerReplyMs ?? 0) > (fromMs + nowMs) / 2;
      if (successors.length > 0 && !isBusy) return [{ sinceMs }];
      const [activity] = activities;
      if (pending.length > 0 && pending[0].sentMs <= (sinceMs + nowMs) / 2)
        return lag('waiting', pending[0].command);
      const hasReturned = isAtFormer(link) && openedMs > fromMs;
      if (hasReturned || (closedMs === null && formerReplyMs !== null)) return lag('former-master', activity);
      return closedMs !== null && spareCount-- > 0 ? [] : [{ sinceMs, idle: activity }];
    });
  }
}
