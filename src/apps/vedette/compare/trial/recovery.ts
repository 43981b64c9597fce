/**
 * Decides whether the clients have recovered from a fault. The trial waits as long as this finds a lag, and the lag that is left when its
 * time is up is the verdict, so no client is called stuck before it has had all of its time. Pure.
 *
 * The clients have recovered when a write has succeeded again, each regular activity has resumed, nothing is sent to the former master
 * any more, and each connection that it had has a successor. A connection without one is judged by what it does in its time. The trial
 * asks again after the former master's return, because a dead or silent server cannot show what a client wants from it.
 */
import { minOf } from '../../../../base/platform/arrays.js';
import type { Stuck } from '../results.js';
import { activitiesOf, NO_REPLY, PROXY, Routine, stuckInPart } from './operations.js';
import type { Connections, Lag, Link, Operation } from './operations.js';
import { StrayWork, type Span } from './stray-work.js';

export interface Disruption {
  readonly shard: number;
  readonly faultMs: number;
  /** The time from which the servers could be used again. */
  readonly fromMs: number;
  readonly holdMs: number;
  /** The master that has been replaced; null without a failover. */
  readonly former: string | null;
  /** While the fault lasts. A `connected` one reaches its peers, so it passes on messages, and commands as a proxy. */
  readonly formerState: 'dead' | 'cut-off' | 'connected';
  readonly isCluster: boolean;
}

/** What one connection has done with the keys of the faulted master. */
interface Usage {
  readonly activities: Set<string>;
  hasWorkedBefore: boolean;
  hasRecovered: boolean;
  firstAttemptMs: number;
}

export class Recovery {
  private readonly routine: Routine;
  private strays: StrayWork;
  private readonly usages = new Map<number | undefined, Usage>();
  /** When each activity has succeeded again, and on which connections. */
  private readonly successes = new Map<string, Span & { readonly connections: Set<number | undefined> }>();
  /** Whether an activity has used no other server than the master before the fault. */
  private readonly needsMaster = new Map<string, boolean>();
  private writtenMs: number | null = null;
  private repairMs: number | null = null;
  private usesProxy = false;
  private lastWrite: Operation | null = null;
  private seen = 0;

  /** @param operations grows during the trial */
  constructor(
    private readonly operations: readonly Operation[],
    private readonly disruption: Disruption,
  ) {
    const concerned = operations.filter((each) => this.concerns(each));
    this.routine = new Routine(concerned, disruption.faultMs);
    this.strays = new StrayWork(disruption.fromMs, disruption.holdMs);
  }

  /** From this time on the former master is back, and only the work that is sent to it is judged. */
  repair(atMs: number): void {
    this.repairMs = atMs;
    this.strays = new StrayWork(this.disruption.fromMs, this.disruption.holdMs);
  }

  /** The lag whose time ends the wait: the oldest that is proven, or else the newest. Null after the recovery. */
  lagAt(nowMs: number, connections?: Connections): Lag | null {
    const links = (connections?.links ?? []).map((link) => ({
      ...link,
      pending: link.pending.filter((each) => this.concerns(each)),
    }));
    const byId = new Map(links.map((link) => [link.id, link]));
    while (this.seen < this.operations.length) this.record(this.operations[this.seen++], byId);
    if (this.writtenMs === null) return this.lagOfAll(nowMs, links, connections?.lookUps);
    const missing = this.repairMs === null ? this.lagsInFault(links, nowMs) : this.lagsAfter(links, nowMs);
    const lags = [...this.strays.lags(byId, this.successes), ...missing].sort(
      (a, b) => a.sinceMs - b.sinceMs,
    );
    if (lags.length === 0) return null;
    const [idle, spare] = (['idle', 'spare'] as const).map((name) => lags.find((lag) => lag[name])?.[name]);
    return lags.find(({ stuck }) => stuck !== undefined) ?? { sinceMs: lags.at(-1)!.sinceMs, idle, spare };
  }

  private lagsInFault(links: readonly Link[], nowMs: number): Lag[] {
    const { former, formerState } = this.disruption;
    const stopped = this.routine.regular.filter((activity) => !this.successes.has(activity));
    const showsAttempts = former !== null && formerState !== 'dead';
    const lags = this.lagsOf(links, nowMs).filter(({ stuck, idle }) => showsAttempts || (stuck ?? idle));
    for (const activity of stopped) {
      const own = links.filter(({ id }) => this.usages.get(id)?.activities.has(activity));
      const attemptMs = minOf(own.map(({ id }) => this.usages.get(id)!.firstAttemptMs));
      const pending = own.flatMap((link) => link.pending);
      lags.push(stuckInPart(this.since(attemptMs, pending), 'silent', activity));
    }
    return lags;
  }

  /** The connections that could not show their work during the fault get their time again after the repair. */
  private lagsAfter(links: readonly Link[], nowMs: number): Lag[] {
    const [{ former, formerState, isCluster }, sinceMs] = [this.disruption, this.repairMs!];
    if (formerState === 'dead') return this.lagsOf(links, nowMs).map(({ spare }) => ({ sinceMs, spare }));
    const unanswered = links.filter(({ server, hasWorked }) => server === former && !hasWorked);
    const hasTried = unanswered.some(({ openedMs }) => openedMs > this.writtenMs! && openedMs < sinceMs);
    // A client of a cluster connects to every node, to ask for the slots.
    return hasTried && formerState === 'cut-off' && !isCluster ? [{ sinceMs }] : [];
  }

  /** Any node of a cluster accepts any message and any subscription. */
  private concerns({ kind, shard }: Pick<Operation, 'kind' | 'shard'>): boolean {
    return kind === 'publish' || kind === 'subscribe' || shard === this.disruption.shard;
  }

  /** The time of the first attempt after the servers' recovery. */
  private since(attemptMs: number, pending: Link['pending']): number {
    const firstMs = minOf([attemptMs, ...pending.map(({ sentMs }) => sentMs)]);
    return Math.max(this.disruption.fromMs, firstMs === Infinity ? 0 : firstMs);
  }

  private record(operation: Operation, links: ReadonlyMap<number | undefined, Link>): void {
    if (!this.concerns(operation)) return;
    const { faultMs, fromMs, former } = this.disruption;
    const { kind, connection, dueMs, endMs, outcome } = operation;
    const activity = this.routine.activityOf(operation);
    const usage = this.usages.getOrInsertComputed(connection, () => ({
      activities: new Set(),
      hasWorkedBefore: false,
      hasRecovered: false,
      firstAttemptMs: Infinity,
    }));
    // A subscription is pending for as long as it lasts, and needs no successor afterward.
    if (kind !== 'subscribe') usage.activities.add(activity);
    this.usesProxy ||= outcome.server === PROXY;
    if (endMs < faultMs) {
      this.needsMaster.set(activity, outcome.server === former && this.needsMaster.get(activity) !== false);
      return void (usage.hasWorkedBefore = true);
    }
    usage.firstAttemptMs = Math.min(usage.firstAttemptMs, dueMs);
    const error = outcome.kind === 'acknowledged' ? null : outcome.error;
    if (error === 'MOVED' || error === 'ASK') return;
    if (kind === 'write' && error !== NO_REPLY) this.lastWrite = operation;
    if (outcome.server === former && !this.suitsFormer(kind, activity)) {
      const link = links.get(connection);
      if (link !== undefined && kind !== 'subscribe' && dueMs >= (this.repairMs ?? fromMs))
        this.strays.add(link, usage.activities, dueMs);
      return;
    }
    // A client may reach another server before the trial hears of the promotion.
    const isBack = endMs >= fromMs || (former !== null && outcome.server !== PROXY);
    if (error !== null || !isBack) return;
    usage.hasRecovered = true;
    if (kind === 'write') this.writtenMs ??= endMs;
    for (const each of activitiesOf(operation)) {
      const success = this.successes.get(each) ?? { firstMs: endMs, connections: new Set() };
      this.successes.set(each, { ...success, lastMs: endMs });
      success.connections.add(connection);
    }
  }

  /** Whether the former master can do this work as a replica. */
  private suitsFormer(kind: Operation['kind'], activity = ''): boolean {
    const { formerState, isCluster } = this.disruption;
    if (kind === 'write' || (formerState !== 'connected' && this.repairMs === null)) return false;
    return isCluster || kind === 'subscribe' || (kind === 'read' && this.needsMaster.get(activity) !== true);
  }

  /** What the clients do instead of writing. */
  private lagOfAll(nowMs: number, links: readonly Link[], lookUps?: Connections['lookUps']): Lag {
    const { former, fromMs } = this.disruption;
    const commandsOf = ({ pending }: Link) => pending.filter(({ kind }) => kind !== 'subscribe');
    const attemptMs = minOf(this.usages.values().map(({ firstAttemptMs }) => firstAttemptMs));
    const sinceMs = this.since(attemptMs, links.flatMap(commandsOf));
    const lag = (state: Stuck['state'], detail?: string): Lag => ({ sinceMs, stuck: { state, detail } });
    // What they did in the first half of their time does not count.
    const lateMs = (sinceMs + nowMs) / 2;
    const { outcome, endMs = 0 } = this.lastWrite ?? {};
    if (outcome !== undefined && endMs >= lateMs) {
      if (outcome.kind === 'acknowledged') return lag(outcome.server === former ? 'former-master' : 'silent');
      // The built-in clients do not record where an error came from.
      if (lookUps ? outcome.server !== former : outcome.error === 'NOREPLICAS')
        return lag('refused', outcome.error);
    }
    if (lookUps === undefined) return lag('silent');
    const waiting = links
      .flatMap((link) => (link.server === former || link.server === PROXY ? commandsOf(link) : []))
      .find(({ sentMs }) => sentMs < lateMs);
    if (waiting !== undefined) return lag('waiting', waiting.command);
    const hasAsked = lookUps.some(({ server, atMs }) => server !== former && atMs >= fromMs);
    return lag(hasAsked || this.usesProxy ? 'silent' : 'never-asked');
  }

  /** The connections that lack a successor. */
  private lagsOf(links: readonly Link[], nowMs: number): Lag[] {
    const { faultMs, fromMs, former, formerState, isCluster } = this.disruption;
    const isAtFormer = ({ server, member }: Link): boolean =>
      server === former || (member === former && formerState !== 'connected');
    const hadEnded = ({ closedMs }: Link): boolean => (closedMs ?? Infinity) < faultMs;
    const wasOpen = (link: Link): boolean => link.openedMs < faultMs && !hadEnded(link);
    const successorsOf = (activity: string) => [...(this.successes.get(activity)?.connections ?? [])];
    const working = links.filter((link) => link.closedMs === null && !isAtFormer(link));
    const blocked = working.filter(({ pending }) => pending.some(({ isBlocking }) => isBlocking));
    // Connections that have done the same work are a pool, which follows as a whole.
    const uses = [...this.usages.values()].map(({ activities }) => activities);
    const pooled = new Set(uses.flatMap((use) => (use.isDisjointFrom(this.successes) ? [] : [...use])));
    // A client that has opened a connection in the place of a closed one has followed, even if it has not used it yet.
    const unused = links.filter((link) => !link.hasWorked && wasOpen(link));
    const openedCount = working.filter((link) => !link.hasWorked && !wasOpen(link)).length;
    let unusedCount = openedCount - unused.filter(({ closedMs }) => closedMs !== null).length;
    const claimed = new Set<number | undefined>();
    const closedFirst = links.toSorted((a, b) => Number(a.closedMs === null) - Number(b.closedMs === null));
    const lags = closedFirst.flatMap((link): Lag[] => {
      const { id, openedMs, closedMs } = link;
      const usage = this.usages.get(id);
      const isServed = closedMs === null && this.suitsFormer('subscribe');
      const pending = link.pending.filter(({ kind }) => kind !== 'subscribe' || !isServed);
      const sinceMs = this.since(usage?.firstAttemptMs ?? Infinity, pending);
      const lag = (state: Stuck['state'], detail: string): Lag[] => [stuckInPart(sinceMs, state, detail)];
      if (closedMs === null && !isAtFormer(link)) {
        const overdue = pending.find(({ sentMs, isBlocking }) => sentMs < fromMs && !isBlocking);
        return overdue === undefined ? [] : lag('waiting', overdue.command);
      }
      const isAffected = wasOpen(link) || (isAtFormer(link) && openedMs >= faultMs);
      // The successor of a subscriber must subscribe, whatever else it does.
      const done = pending[0]?.kind === 'subscribe' ? [] : (usage?.activities ?? []);
      const activities = new Set([...done, ...pending.map((each) => this.routine.activityOf(each))]);
      if (!isAffected || activities.size === 0 || usage?.hasRecovered === true) return [];
      const successors = [
        ...activities.values().flatMap(successorsOf),
        ...blocked
          .filter((other) => other.pending.flatMap(activitiesOf).some((each) => activities.has(each)))
          .map((other) => other.id),
      ];
      // Each worker needs a successor of its own, because another one may do the same work.
      const isWorker = usage?.hasWorkedBefore === true;
      const own = successors.findIndex((each) => !claimed.has(each));
      if (isWorker && own !== -1) claimed.add(successors[own]);
      if (successors.length > 0 && (own !== -1 || !isWorker)) return [];
      const [activity] = activities;
      if (pending.length > 0 && closedMs !== null) return lag('silent', activity);
      if (pending.length > 0 && pending[0].sentMs <= (sinceMs + nowMs) / 2)
        return lag('waiting', pending[0].command);
      if (closedMs !== null && unusedCount-- > 0) return [];
      return [activities.isDisjointFrom(pooled) ? { sinceMs, idle: activity } : { sinceMs, spare: activity }];
    });
    // A program may open a connection for each request, and may not have used one yet. A client of a cluster has many unused ones.
    const ended = links.filter((link) => hadEnded(link) && isAtFormer(link));
    const requests = Map.groupBy(ended, ({ id }) => this.usages.get(id)?.activities.values().next().value);
    for (const [spare, { length }] of requests)
      if (spare !== undefined && successorsOf(spare).filter((each) => !claimed.has(each)).length < length)
        lags.push({ sinceMs: fromMs, spare });
    if (!isCluster && unused.filter(isAtFormer).length > openedCount) lags.push({ sinceMs: fromMs });
    return lags;
  }
}
