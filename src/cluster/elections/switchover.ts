/**
 * Switchover at shutdown: a master lets a replica take over first, so that its clients are redirected and no write waits for an election.
 *
 * The master sends the replica an MFSTART message, which makes the replica start a manual failover (manual-failover.ts). Stock servers
 * ignore an MFSTART from their master, so a stock replica gets the command CLUSTER FAILOVER instead.
 */
import { MAX_ELECTION_PENALTY } from '../../base/config/directives/replication.js';
import type { CommandLink } from '../../client/command-link.js';
import { ReplyError } from '../../client/reply.js';
import type { SwitchoverStrategy } from '../../replication/switchover/shutdown-switchover.js';
import type { ReplicaSession } from '../../replication/master/replica-session.js';
import { openPeerLink } from '../../replication/peer-link.js';
import type { Replication } from '../../replication/replication.js';
import type { Server } from '../../engine/server/server.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { Bus } from '../bus/bus.js';
import type { ManualFailover } from './manual-failover.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import { MANUAL_FAILOVER_MS } from '../rules/voting.js';
import type { KnownNode } from '../view/node.js';
import { replicationPortOf } from '../view/ports.js';
import type { WorkScheduler } from '../work-scheduler.js';

/** A replica that has not started its failover after this time is skipped. */
const RESPONSE_TIMEOUT_MS = 500;
/**
 * Masters that shut down together cause elections in the same epoch, of which at most one succeeds. So the request to a replica that has
 * started is repeated after this time plus a random jitter of up to the same, with doubling delays. Without a sign of a rival election the
 * replica is assumed to be just slow.
 */
const FIRST_REPEAT_MS = 300;
/**
 * With slow disks the repeated requests would abort each other's elections, and all masters would exit without successors and without a
 * majority to elect any. So masters that know of each other take turns in the order of their ids, and each turn lasts this long.
 */
const TURN_MS = 2500;
const TURN_CHECK_MS = 50;

export interface SwitchoverDependencies {
  readonly server: Server;
  readonly context: NodeContext;
  readonly bus: Bus;
  readonly replication: Replication;
  readonly messenger: BusMessageSender;
  readonly manualFailover: ManualFailover;
  readonly scheduler: WorkScheduler;
}

interface Attempt {
  readonly done: (error: string | null) => void;
  readonly endMs: number;
  readonly triedReplicas: Set<KnownNode>;
  readonly links: CommandLink[];
  requestedAtMs: number;
  /** The value of {@link ClusterSwitchover.epochs} when the attempt started. */
  readonly epochs: string;
  repeatAfterMs: number;
  /** The other masters have been notified that this master has paused writes. */
  isAnnounced: boolean;
  hasRivals: boolean;
  isOver: boolean;
}

export class ClusterSwitchover implements SwitchoverStrategy {
  private attempt: Attempt | null = null;

  constructor(private readonly dependencies: SwitchoverDependencies) {}

  get isInProgress(): boolean {
    return this.attempt !== null;
  }

  /**
   * Lets the replica with the most data take over.
   * @param done receives null once this node is a replica and waiting clients are redirected, or else the reason why it is still the master
   */
  begin(done: (error: string | null) => void): void {
    const { context, scheduler, server } = this.dependencies;
    if (!context.view.myself.isMaster) done(null);
    else if (this.attempt !== null) done('a switchover is in progress');
    else {
      this.attempt = {
        done,
        endMs: context.nowMs + MANUAL_FAILOVER_MS,
        triedReplicas: new Set(),
        links: [],
        requestedAtMs: -Infinity,
        epochs: this.epochs,
        repeatAfterMs: FIRST_REPEAT_MS + server.platform.random.integer(FIRST_REPEAT_MS),
        isAnnounced: false,
        hasRivals: false,
        isOver: false,
      };
      scheduler.wake();
    }
  }

  /** Returns the next deadline. */
  runDue(nowMs: number): number {
    const { attempt } = this;
    const { context, manualFailover, bus, messenger } = this.dependencies;
    if (attempt === null || attempt.isOver) return Infinity;
    if (!context.view.myself.isMaster) return this.end(null);
    const endMs = attempt.endMs + (attempt.hasRivals ? MANUAL_FAILOVER_MS : 0);
    if (nowMs >= endMs) return this.end('no replica has taken over in time');
    if (!this.hasVoters) return this.end('too few masters are left to vote');
    const { successor } = manualFailover;
    const hasStarted = successor !== null && bus.isConnectedTo(successor);
    if (hasStarted && !attempt.isAnnounced) messenger.broadcastPong();
    attempt.isAnnounced = hasStarted;
    const dueMs = attempt.requestedAtMs + (hasStarted ? attempt.repeatAfterMs : RESPONSE_TIMEOUT_MS);
    if (nowMs < dueMs) return Math.min(dueMs, endMs);
    const { rivals } = this;
    attempt.hasRivals ||= rivals.length > 0;
    const isContested =
      attempt.hasRivals || (!context.view.usesShardElections && attempt.epochs !== this.epochs);
    if (hasStarted && !isContested && nowMs < attempt.requestedAtMs + TURN_MS) return nowMs + TURN_CHECK_MS;
    if (hasStarted && rivals.some(({ id }) => id < context.view.myself.id)) {
      // The replica's manual failover may time out during this wait, so it stays eligible for another try.
      attempt.triedReplicas.delete(successor);
      return nowMs + TURN_CHECK_MS;
    }
    const replica = hasStarted ? successor : this.bestReplica(attempt.triedReplicas);
    if (replica === null) return this.end('no replica can take over');
    // An operator may have started the failover, which then needs no first request.
    if (!hasStarted || attempt.requestedAtMs !== -Infinity) this.requestFailover(replica, attempt);
    if (hasStarted) attempt.repeatAfterMs *= 2;
    if (attempt.hasRivals && attempt.requestedAtMs !== -Infinity) attempt.repeatAfterMs = TURN_MS;
    attempt.requestedAtMs = nowMs;
    return nowMs + Math.min(RESPONSE_TIMEOUT_MS, attempt.repeatAfterMs);
  }

  private requestFailover(replica: KnownNode, attempt: Attempt): void {
    const { server, context, messenger } = this.dependencies;
    context.log.notice(`Asking replica ${replica.id} to take over before this node shuts down.`);
    attempt.triedReplicas.add(replica);
    const kinds = this.sessionsOf(replica).map(({ kind }) => kind);
    if (kinds.length === 0 || kinds.includes('any')) messenger.startManualFailover(replica);
    if (kinds.every((kind) => kind === 'any')) return;
    const address = { host: replica.host, port: replicationPortOf(replica, context.view) };
    const link = openPeerLink(server, address, () => undefined);
    attempt.links.push(link);
    link.send(['CLUSTER', 'FAILOVER'], (reply) => {
      if (reply instanceof ReplyError) context.log.warning(`Replica ${replica.id} refuses: ${reply.message}`);
    });
  }

  private end(error: string | null): number {
    const { attempt } = this;
    if (attempt === null) return Infinity;
    attempt.isOver = true;
    for (const link of attempt.links) link.close();
    // The replies to clients that were waiting are written at the end of this turn.
    this.dependencies.server.platform.timers.after(0, () => {
      this.dependencies.server.beginTurn();
      this.attempt = null;
      attempt.done(error);
    });
    return Infinity;
  }

  /** The config epochs of all masters as one string, which changes whenever an election is won. */
  private get epochs(): string {
    return [...this.dependencies.context.view.nodes]
      .flatMap((node) => (node.isMaster ? [node.configEpoch] : []))
      .join();
  }

  /** The other masters that are in a switchover. */
  private get rivals(): KnownNode[] {
    const { context, bus } = this.dependencies;
    if (context.view.usesShardElections) return [];
    return [...context.view.nodes].filter(
      (node) => node.isMaster && node.isPausedForFailover && bus.isConnectedTo(node),
    );
  }

  /**
   * Whether a majority of the masters is reachable. False when the entire cluster is stopping, so that no master waits for an election that
   * cannot be won.
   */
  private get hasVoters(): boolean {
    const { context, bus } = this.dependencies;
    const { view } = context;
    if (view.usesShardElections) return true;
    const voters = [...view.nodes].filter((node) => node.isMaster && node.slots.size > 0);
    const reachable = voters.filter((node) => node === view.myself || bus.isConnectedTo(node));
    return reachable.length >= majorityOf(view.size);
  }

  /** The working replica with the most data. In a durable shard it must be a member of the group. */
  private bestReplica(triedReplicas: ReadonlySet<KnownNode>): KnownNode | null {
    const { context, replication } = this.dependencies;
    const { group } = replication;
    const members = group.record?.members ?? [];
    let best: KnownNode | null = null;
    let bestOffset = -1;
    // The successor catches up before it takes over, so its offset only decides how long that takes.
    const isLastResort = ({ electionPenalty }: KnownNode): boolean =>
      electionPenalty === MAX_ELECTION_PENALTY;
    for (const node of context.view.myself.replicas) {
      const sessions = this.sessionsOf(node);
      if (triedReplicas.has(node) || !node.isUsable || node.neverFailsOver || sessions.length === 0) continue;
      // Any of these sessions may belong to the node, so judge it by the worst one.
      const mayLead = ({ isOnline, memberId }: ReplicaSession): boolean =>
        isOnline && (!group.isEnabled || members.some(({ id }) => id === memberId));
      const offset = sessions.reduce((min, { ackOffset }) => Math.min(min, ackOffset), Infinity);
      const comparison: number =
        best === null
          ? offset - bestOffset
          : Number(isLastResort(best)) - Number(isLastResort(node)) ||
            offset - bestOffset ||
            best.electionPenalty - node.electionPenalty;
      if (!sessions.every(mayLead) || comparison <= 0) continue;
      best = node;
      bestOffset = offset;
    }
    return best;
  }

  /**
   * The replication sessions that may belong to a replica. Stock replicas do not send their node id, so behind NAT it can be any session
   * that matches no node.
   */
  private sessionsOf(replica: KnownNode): ReplicaSession[] {
    const { context, replication } = this.dependencies;
    const exactMatch = this.sessionOf(replica);
    if (exactMatch !== null) return [exactMatch];
    const matched = new Set([...context.view.myself.replicas].map((node) => this.sessionOf(node)));
    return replication.replicas.list.filter(
      (session) => session.options.nodeId === null && session.port > 0 && !matched.has(session),
    );
  }

  private sessionOf(replica: KnownNode): ReplicaSession | null {
    const { context, replication } = this.dependencies;
    const { replicas } = replication;
    const port = replicationPortOf(replica, context.view);
    // With `replica-announce-ip` a replica has another address in replication than on the bus, such as its name.
    return (
      replicas.list.find(({ options }) => options.nodeId === replica.id) ??
      replicas.find(replica.host, port) ??
      replicas.find(replica.hostname, port) ??
      replicas.list.find(
        (session) => session.port === port && session.connection.remoteAddress === replica.host,
      ) ??
      null
    );
  }
}
