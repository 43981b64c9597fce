/**
 * FAILOVER: makes a replica the master and this server its replica, without losing a write.
 *
 * Writes are paused until a replica has acknowledged all of them. Then this server connects to that replica as its master, and its PSYNC
 * tells the replica to promote itself. If the replica refuses, this server becomes the master again.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';
import type { Offset } from '../ids-and-offsets.js';
import type { ReplicaSession } from '../master/replica-session.js';
import type { Replicas } from '../master/replicas.js';

type ServerParts = Pick<Server, 'beginTurn' | 'config' | 'log' | 'pause' | 'platform' | 'steadyClock'>;

export interface FailoverTarget {
  readonly host: string;
  readonly port: number;
}

export interface FailoverOptions {
  /** The replica to promote; null for the first one that has acknowledged all writes. */
  readonly target: FailoverTarget | null;
  /** After the timeout the target becomes the master even if it lacks writes. */
  readonly force: boolean;
  /** 0 means no timeout. */
  readonly timeoutMs: number;
  /** Set for the switchover before a shutdown. */
  readonly shutdown?: {
    /** Whether this replica, which has all writes, becomes the target. */
    readonly choose: (session: ReplicaSession) => boolean;
    /** Called with null after the switchover, or with the reason for its abort. */
    readonly onEnd: (error: string | null) => void;
  };
}

export interface RoleChanger {
  readonly offset: Offset;
  readonly lastWriteOffset: Offset;
  /** Asks the replicas for their offsets, through the stream. */
  requestAcks(): void;
  addressOf(session: ReplicaSession): FailoverTarget;
  follow(target: FailoverTarget): void;
  promote(): void;
  /** Calls back when the clients of this server can find the new master. */
  whenAnnounced(master: FailoverTarget, then: () => void): void;
}

type FailoverState =
  | { readonly kind: 'none' }
  | {
      readonly kind: 'waiting';
      readonly options: FailoverOptions;
      readonly timer: Timer | null;
      /** The offset before REPLCONF GETACK, which the replicas' acknowledgements do not include; null if none was sent. */
      readonly ackRequestOffset: Offset | null;
    }
  | { readonly kind: 'handing-over'; readonly target: FailoverTarget; readonly timer: Timer | null }
  /** The new master has accepted. Paused clients wait until they can find it. */
  | { readonly kind: 'announcing' };

/** The names of the states in INFO. */
const STATE_NAMES = {
  none: 'no-failover',
  waiting: 'waiting-for-sync',
  'handing-over': 'failover-in-progress',
  announcing: 'failover-in-progress',
} as const;

/**
 * The time that the new master has for its reply, and in a durable group for each bit of progress while it catches up. The timeout applies
 * in a durable group, where the old master campaigns before it leads again, and before a shutdown, where it never accepts a write again.
 * Otherwise giving up is unsafe, so the master waits for FAILOVER ABORT, as in Redis.
 */
const REPLY_TIMEOUT_MS = 5000;

const NONE: FailoverState = { kind: 'none' };

export class CoordinatedFailover {
  private state: FailoverState = NONE;
  private shutdown: FailoverOptions['shutdown'];
  /** The greatest offset of a possible target, and when it was first seen. */
  private advance = { offset: -1, atMs: 0 };

  constructor(
    private readonly server: ServerParts,
    private readonly replicas: Replicas,
    private readonly role: RoleChanger,
  ) {}

  get isActive(): boolean {
    return this.state.kind !== 'none';
  }

  /** This server has begun to follow the new master, which has not replied to PSYNC yet. */
  get isSwitchingOver(): boolean {
    return this.state.kind === 'handing-over';
  }

  get stateName(): (typeof STATE_NAMES)[FailoverState['kind']] {
    return STATE_NAMES[this.state.kind];
  }

  begin(options: FailoverOptions): void {
    const { target, timeoutMs } = options;
    const whom = target === null ? 'any replica' : `${target.host}:${target.port}`;
    this.server.log.notice(`FAILOVER requested to ${whom}.`);
    const timer =
      timeoutMs === 0 ? null : this.server.platform.timers.after(timeoutMs, () => this.onTimeout());
    const ackRequestOffset = this.needsAcks(options) ? this.role.offset : null;
    if (ackRequestOffset !== null) this.role.requestAcks();
    this.state = { kind: 'waiting', options, timer, ackRequestOffset };
    this.shutdown = options.shutdown;
    this.advance = { offset: -1, atMs: this.server.steadyClock.nowMs() };
    this.server.pause.begin('failover', Infinity, true);
  }

  /** If the new master has not replied yet, this server becomes the master again. */
  abort(reason: string): void {
    const { state } = this;
    if (state.kind === 'none' || state.kind === 'announcing') return;
    const target = state.kind === 'waiting' ? state.options.target : state.target;
    const whom = target === null ? 'any replica' : `${target.host}:${target.port}`;
    this.server.log.notice(`FAILOVER to ${whom} aborted: ${reason}`);
    if (state.kind === 'handing-over') this.role.promote();
    this.clear(reason);
  }

  /** Checks whether a replica has acknowledged all writes. Called after acknowledgements and once per second. */
  onProgress(): void {
    if (this.state.kind !== 'waiting') return;
    const { options, ackRequestOffset } = this.state;
    const { target } = options;
    const needed =
      ackRequestOffset === null ? this.role.offset : Math.max(ackRequestOffset, this.role.lastWriteOffset);
    const nowMs = this.server.steadyClock.nowMs();
    for (const session of this.replicas.all()) {
      if (target !== null && this.replicas.find(target.host, target.port) !== session) continue;
      if (session.ackOffset > this.advance.offset) this.advance = { offset: session.ackOffset, atMs: nowMs };
      if (!session.hasApplied(needed) || this.shutdown?.choose(session) === false) continue;
      const found = this.role.addressOf(session);
      this.server.log.notice(`Failover target ${found.host}:${found.port} is synced, failing over.`);
      this.switchOver(target ?? found);
      return;
    }
    if (this.isDurable && this.shutdown === undefined && nowMs - this.advance.atMs >= REPLY_TIMEOUT_MS)
      this.abort('Replica has stopped catching up');
  }

  /** Returns false when this server is the master again and the link is closed. */
  onPsyncReply(accepted: boolean): boolean {
    if (this.state.kind !== 'handing-over') return true;
    if (accepted) {
      const { target } = this.state;
      this.cancelTimer();
      this.state = { kind: 'announcing' };
      this.role.whenAnnounced(target, () => this.clear(null));
    } else this.abort('Failover target rejected psync request');
    return accepted;
  }

  private get isDurable(): boolean {
    return this.server.config.isDurable;
  }

  /** Whether to send REPLCONF GETACK. Without it a non-durable replica acknowledges only once a second. */
  private needsAcks({ shutdown }: FailoverOptions): boolean {
    if (this.isDurable) return false;
    if (shutdown !== undefined) return true;
    return this.replicas.list.some((session) => !session.hasApplied(this.role.offset));
  }

  private onTimeout(): void {
    if (this.state.kind !== 'waiting') return;
    this.server.beginTurn();
    const { target, force } = this.state.options;
    if (!force || target === null) {
      this.abort('Replica never caught up before timeout');
      return;
    }
    this.server.log.notice(`FAILOVER to ${target.host}:${target.port} time out exceeded, failing over.`);
    this.switchOver(target);
  }

  private switchOver(target: FailoverTarget): void {
    this.cancelTimer();
    const { platform } = this.server;
    const giveUp = (): void => {
      this.server.beginTurn();
      this.abort('Failover target did not reply in time');
    };
    const timer =
      this.isDurable || this.shutdown !== undefined ? platform.timers.after(REPLY_TIMEOUT_MS, giveUp) : null;
    this.state = { kind: 'handing-over', target, timer };
    this.role.follow(target);
  }

  private cancelTimer(): void {
    if ('timer' in this.state) this.state.timer?.cancel();
  }

  private clear(error: string | null): void {
    const { shutdown } = this;
    this.cancelTimer();
    this.state = NONE;
    this.shutdown = undefined;
    this.server.pause.end('failover');
    shutdown?.onEnd(error);
  }
}
