/**
 * The switchover of a master outside a cluster before its shutdown. Writes are paused from the choice of a successor on, so no acknowledged
 * write is lost.
 *
 * The master swaps roles with its best replica, as with FAILOVER, and tries the next one if that fails. Vedette's sentinels see that
 * immediately and announce the successor. A stock sentinel is sent SENTINEL FAILOVER instead. If none accepts that, or if somebody else is
 * replacing this master already, the master shuts down as it would without a switchover.
 */
import { ReplyError } from '../../client/reply.js';
import type { Timer } from '../../base/platform/platform.js';
import type { MemberAddress } from '../../failover/durable/membership-record.js';
import type { Server } from '../../engine/server/server.js';
import type { CoordinatedFailover } from './coordinated-failover.js';
import type { History } from '../stream/history.js';
import type { ReplicaSession } from '../master/replica-session.js';
import type { Replicas } from '../master/replicas.js';
import type { SentinelAnnouncements } from './sentinel-announcements.js';
import type { SwitchoverStrategy } from './shutdown-switchover.js';
import { SentinelRequests } from './sentinel-requests.js';
import {
  RESPONSE_TIMEOUT_MS,
  PREFERRED_REPLICA_WAIT_MS,
  SuccessorCandidates,
  type Successor,
} from './successor-candidates.js';

/** The switchover may use this fraction of the shutdown's remaining time, so that the final shutdown work finds a settled role. */
const TIMEOUT_FRACTION = 0.9;
/** Commands that arrive within this time after the pause get an error. Later ones may meet a closed connection. */
const ARRIVAL_MS = 4;

export interface GroupSwitchoverContext {
  readonly server: Server;
  readonly history: History;
  readonly replicas: Replicas;
  readonly failover: CoordinatedFailover;
  readonly announcement: SentinelAnnouncements;
  readonly isMaster: () => boolean;
  readonly isDurable: () => boolean;
  readonly addressOf: (session: ReplicaSession) => MemberAddress;
  /** Makes this server a replica of the master that a sentinel has promoted, and sends waiting clients away. */
  readonly stepDown: (master: MemberAddress) => void;
  /** Schedules a call of {@link GroupSwitchover.onProgress} for the end of this turn. */
  readonly signalProgress: () => void;
}

type Stage =
  /** A durable master goes on with writes while it waits for the first responses of replicas and sentinels. */
  | { readonly name: 'asking' }
  /** The durable master has paused writes, and sends the replies to the last ones. */
  | { readonly name: 'pausing'; readonly sinceMs: number }
  | { readonly name: 'choosing' }
  /** A stock sentinel is performing the failover. */
  | { readonly name: 'ordered' }
  | { readonly name: 'exchanging'; target: Successor | null }
  /** No sentinel has announced the successor. The successor saves its role, and the other replicas get the last writes. */
  | { readonly name: 'settling'; readonly successor: Successor; isSaved: boolean };

interface Attempt {
  readonly done: (error: string | null) => void;
  readonly beganMs: number;
  readonly successors: SuccessorCandidates;
  readonly sentinels: SentinelRequests;
  readonly timers: Timer[];
  stage: Stage;
  /** The replicas that lacked writes when the roles were exchanged, with the offset that they need. */
  lagging: ReadonlyMap<string, number>;
}

export class GroupSwitchover implements SwitchoverStrategy {
  private attempt: Attempt | null = null;

  constructor(private readonly context: GroupSwitchoverContext) {}

  get isInProgress(): boolean {
    return this.attempt !== null || this.context.failover.isActive;
  }

  get isProbing(): boolean {
    return this.attempt?.stage.name === 'asking';
  }

  begin(done: (error: string | null) => void): void {
    const { server, announcement, isDurable, signalProgress } = this.context;
    const beganMs = server.steadyClock.nowMs();
    const successors = new SuccessorCandidates(server, signalProgress);
    this.probeReplicas(successors);
    this.attempt = {
      done,
      beganMs,
      successors,
      sentinels: new SentinelRequests(server, announcement.sentinels, signalProgress),
      timers: [
        this.after(RESPONSE_TIMEOUT_MS + 1, signalProgress),
        this.after(PREFERRED_REPLICA_WAIT_MS + 1, signalProgress),
        server.platform.timers.every(RESPONSE_TIMEOUT_MS, () => this.checkReplicas()),
        this.after((server.shutdown.remainingMs ?? 0) * TIMEOUT_FRACTION, () =>
          this.end(`no replica has taken over in time (${successors.blockersText})`),
        ),
      ],
      stage: { name: isDurable() ? 'asking' : 'choosing' },
      lagging: new Map(),
    };
    signalProgress();
  }

  /** Called after responses, acknowledgements and timers. */
  onProgress(): void {
    const { attempt } = this;
    if (attempt === null) return;
    const { stage, successors } = attempt;
    const isUndecided = stage.name === 'exchanging' ? stage.target === null : stage.name === 'choosing';
    // Give up if a replica was promoted meanwhile, because the group must not get a second new master.
    if (isUndecided && successors.promoted !== null && this.context.isMaster())
      return this.end(`${successors.promoted.name} has been promoted meanwhile`);
    switch (stage.name) {
      case 'asking':
        return this.awaitResponses(attempt);
      case 'pausing':
        return this.awaitReplies(attempt, stage.sinceMs);
      case 'choosing':
        return this.choose(attempt);
      case 'ordered':
        return;
      case 'exchanging': {
        const { failover, server } = this.context;
        if (stage.target !== null) {
          if (stage.target.link === null) failover.abort('Failover target cannot be reached');
        } else if (successors.remaining.length === 0) failover.abort('No replica can take over');
        else if (!server.shutdown.isInProgress) failover.abort('Shutdown aborted');
        return;
      }
      case 'settling':
        if ((stage.isSaved || stage.successor.link === null) && !this.isAnyLagging(attempt)) this.end(null);
    }
  }

  private close(): void {
    const { attempt } = this;
    this.attempt = null;
    for (const timer of attempt?.timers ?? []) timer.cancel();
    attempt?.successors.close();
    attempt?.sentinels.close();
  }

  private after(ms: number, action: () => void): Timer {
    const { server } = this.context;
    return server.platform.timers.after(ms, () => {
      server.beginTurn();
      action();
    });
  }

  private probeReplicas(successors: SuccessorCandidates): void {
    const { replicas, addressOf, isDurable } = this.context;
    for (const session of replicas.list) {
      if (!session.isOnline || session.port === 0) continue;
      const isOutsider = isDurable() && session.memberId === null;
      successors.probe(
        session,
        addressOf(session),
        isOutsider ? 'is not a member of the durable group' : null,
      );
    }
  }

  /**
   * Checks what has become of the replicas. A replica that somebody promotes or redirects does not notify this server; it only closes its
   * link.
   */
  private checkReplicas(): void {
    const { attempt } = this;
    const { server, replicas, isMaster } = this.context;
    if (attempt === null || !isMaster() || attempt.stage.name === 'ordered') return;
    server.beginTurn();
    if (this.context.isDurable()) this.probeReplicas(attempt.successors);
    attempt.successors.updateLinked(new Set(replicas.list.map(({ name }) => name)));
  }

  private awaitResponses(attempt: Attempt): void {
    const { server, isMaster, signalProgress } = this.context;
    const nowMs = server.steadyClock.nowMs();
    const waitedMs = nowMs - attempt.beganMs;
    const haveAllResponded =
      attempt.successors.haveResponded(waitedMs) && attempt.sentinels.isSettled(waitedMs);
    if (!haveAllResponded && isMaster() && server.shutdown.isInProgress) return;
    attempt.stage = { name: 'pausing', sinceMs: nowMs };
    attempt.timers.push(
      this.after(ARRIVAL_MS + 1, signalProgress),
      this.after(RESPONSE_TIMEOUT_MS + 1, signalProgress),
    );
    server.shutdown.recheck();
  }

  private awaitReplies(attempt: Attempt, sinceMs: number): void {
    const { steadyClock, heldReplies } = this.context.server;
    if (steadyClock.nowMs() - sinceMs < (heldReplies.isEmpty ? ARRIVAL_MS : RESPONSE_TIMEOUT_MS)) return;
    attempt.stage = { name: 'choosing' };
    this.choose(attempt);
  }

  private choose(attempt: Attempt): void {
    const { server, replicas, failover, isMaster } = this.context;
    const { successors, sentinels } = attempt;
    // An operator or a sentinel has started a switchover meanwhile.
    if (failover.isActive) return;
    if (!isMaster()) return this.end(null);
    if (!server.shutdown.isInProgress) return this.end('the shutdown was aborted');
    if (successors.remaining.length === 0)
      return this.end(`no replica can take over (${successors.blockersText})`);
    const waitedMs = server.steadyClock.nowMs() - attempt.beganMs;
    if (!sentinels.isSettled(waitedMs)) return;
    if (sentinels.needsFailoverCommand) {
      if (!sentinels.acceptsFailoverCommand)
        return this.end('its sentinels would not notice a switchover, and do not accept SENTINEL FAILOVER');
      // Wait until no replica lags, because the sentinel may choose any replica, by offsets that are seconds old.
      if (this.laggingReplicas().size === 0) this.requestSentinelFailover(attempt);
      return;
    }
    // A failed role swap has disconnected the replicas, and they cannot reconnect during the next one.
    const online = new Set(replicas.list.filter(({ isOnline }) => isOnline).map(({ name }) => name));
    const isBack = ({ name }: Successor): boolean => online.has(name);
    if (successors.remaining.some(isBack)) this.swapRoles(attempt);
  }

  private requestSentinelFailover(attempt: Attempt): void {
    const { server, stepDown } = this.context;
    server.log.notice('Asking a sentinel to fail over.');
    attempt.stage = { name: 'ordered' };
    // This pause outlasts an aborted shutdown, because SENTINEL FAILOVER cannot be canceled.
    server.pause.begin('failover', Infinity, true);
    attempt.sentinels.requestFailover((outcome) => {
      server.beginTurn();
      if (typeof outcome === 'string') return this.end(`the sentinel does not fail over: ${outcome}`);
      // Follow only a server that was this one's replica, because the password is sent to it.
      const successor = attempt.successors.all.find(
        ({ address, link }) =>
          address.port === outcome.port && [address.host, link?.remoteAddress].includes(outcome.host),
      );
      if (successor !== undefined) stepDown(outcome);
      this.end(null);
    });
  }

  private swapRoles(attempt: Attempt): void {
    const { failover, announcement, isDurable, signalProgress } = this.context;
    const { successors } = attempt;
    const stage: Stage = { name: 'exchanging', target: null };
    attempt.stage = stage;
    const choose = (session: ReplicaSession): boolean => {
      if (!session.isOnline || !successors.accepts(session)) return false;
      stage.target = successors.remaining.find(({ name }) => name === session.name) ?? null;
      attempt.lagging = this.laggingReplicas();
      return true;
    };
    const onEnd = (error: string | null): void => {
      const { target } = stage;
      if (this.attempt !== attempt) return;
      if (target === null) this.end(`no replica can take over (${successors.blockersText})`);
      else if (error !== null) {
        target.blocker ??= `has not taken over: ${error}`;
        attempt.stage = { name: 'choosing' };
      } else if (announcement.isAnnounced || isDurable()) this.end(null);
      else this.settle(attempt, target);
      signalProgress();
    };
    failover.begin({ target: null, force: false, timeoutMs: 0, shutdown: { choose, onEnd } });
    signalProgress();
  }

  private settle(attempt: Attempt, successor: Successor): void {
    const { server, signalProgress } = this.context;
    const stage: Stage = { name: 'settling', successor, isSaved: false };
    attempt.stage = stage;
    successor.link?.send(['CONFIG', 'REWRITE'], (reply) => {
      server.beginTurn();
      if (reply instanceof ReplyError)
        server.log.notice(`The new master has not saved its role: ${reply.message}`);
      stage.isSaved = true;
      signalProgress();
    });
  }

  private laggingReplicas(): Map<string, number> {
    const { replicas, history } = this.context;
    const offset = history.stream.lastWriteOffset;
    const lagging = replicas.list.filter(({ isOnline, ackOffset }) => isOnline && ackOffset < offset);
    return new Map(lagging.map(({ name }) => [name, offset]));
  }

  /** Sentinels that have missed the switchover may still promote any live replica, so none may lack writes. */
  private isAnyLagging({ lagging, successors }: Attempt): boolean {
    return successors.all.some(({ name, link }) => {
      const offset = lagging.get(name);
      if (offset === undefined || link === null) return false;
      return !this.context.replicas.list.some(
        (session) => session.name === name && session.hasApplied(offset),
      );
    });
  }

  private end(error: string | null): void {
    const { attempt } = this;
    const { server, failover, isMaster } = this.context;
    if (attempt === null) return;
    this.close();
    if (attempt.stage.name === 'exchanging') failover.abort('The shutdown cannot wait any longer');
    if (attempt.stage.name === 'ordered') server.pause.end('failover');
    attempt.done(isMaster() ? error : null);
  }
}
