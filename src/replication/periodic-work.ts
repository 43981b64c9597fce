/**
 * Replication's periodic work: acknowledgements to the master, PINGs to the replicas, timeouts of both, and the end of a
 * backlog that no replica has used for `repl-backlog-ttl` seconds.
 */
import { HEARTBEAT_MS } from '../failover/durable/timeouts.js';
import { CRON_MS } from '../engine/server/cron-timer.js';
import type { Server } from '../engine/server/server.js';
import type { History } from './stream/history.js';
import type { TranslatedReplicationStream } from './stream/translated-replication-stream.js';
import type { Replicas } from './master/replicas.js';
import type { DiskBacklog } from './disk-backlog/disk-backlog.js';
import type { FullSync } from './master/full-sync.js';
import type { CoordinatedFailover } from './switchover/coordinated-failover.js';
import type { EndOfTurnFlush } from './stream/end-of-turn-flush.js';
import type { DurableGroup } from './group/durable-group.js';
import type { ReplicaRole } from './replica/replica-role.js';

const SECOND_MS = 1000;

export interface PeriodicComponents {
  readonly history: History;
  readonly translated: TranslatedReplicationStream;
  readonly replicas: Replicas;
  readonly diskBacklog: DiskBacklog;
  readonly fullSync: FullSync;
  readonly failover: CoordinatedFailover;
  readonly turnEnd: EndOfTurnFlush;
  readonly group: DurableGroup;
  readonly isMaster: boolean;
  readonly asReplica: ReplicaRole | null;
  endBacklog(): void;
}

export class PeriodicWork {
  private lastSecondMs: number;
  private lastPingMs: number;
  private lastOffset = 0;

  constructor(
    private readonly server: Pick<Server, 'config' | 'log' | 'memory' | 'pause' | 'steadyNowMs'>,
    private readonly replication: PeriodicComponents,
  ) {
    this.lastSecondMs = server.steadyNowMs;
    this.lastPingMs = server.steadyNowMs;
  }

  /** Called several times per second (`hz`). */
  run(nowMs: number): void {
    const { asReplica } = this.replication;
    if (nowMs - this.lastSecondMs >= SECOND_MS) {
      this.lastSecondMs = nowMs;
      this.everySecond(nowMs);
    } else if (asReplica?.link.hasAppliedMore === true) {
      // Redis acknowledges once per second. Acknowledging more often speeds up WAIT on a Redis master, and failovers.
      asReplica.acknowledge();
    }
    if (asReplica === null && this.replication.group.sendsHeartbeats) this.sendHeartbeat(nowMs);
    if (!this.server.memory.process.isFull) this.replication.history.stream.backlog?.preparePages();
  }

  private everySecond(nowMs: number): void {
    const { replicas, fullSync, turnEnd } = this.replication;
    this.replication.asReplica?.link.everySecond(nowMs);
    this.replication.asReplica?.acknowledge();
    replicas.everySecond(nowMs);
    fullSync.everySecond(nowMs);
    turnEnd.signalProgress();
    this.replication.history.stream.backlog?.releaseSpare();
    this.replication.translated.history?.stream.backlog?.releaseSpare();
    this.replication.group.everySecond();
    this.replication.diskBacklog.everySecond();
    if (!this.replication.isMaster) return this.replication.translated.keepAlive(nowMs);
    this.pingReplicas(nowMs, this.server.config.values['repl-ping-replica-period'] * SECOND_MS);
    this.freeUnusedBacklog(nowMs);
  }

  /** Sends a PING if the stream has been idle. Any other bytes in the stream also show the replicas that their master works. */
  private sendHeartbeat(nowMs: number): void {
    const { history } = this.replication;
    if (history.offset !== this.lastOffset) this.lastPingMs = nowMs;
    // A run that comes a little early must not leave the heartbeat to the next one.
    this.pingReplicas(nowMs, HEARTBEAT_MS - CRON_MS / 2);
    this.lastOffset = history.offset;
  }

  private pingReplicas(nowMs: number, periodMs: number): void {
    const { pause } = this.server;
    const { replicas, failover, history } = this.replication;
    if (nowMs - this.lastPingMs < periodMs) return;
    // During a failover the offset must not change, because the new master has to reach it.
    if (failover.isActive || pause.purposes.includes('failover')) return;
    this.lastPingMs = nowMs;
    if (replicas.receivers.length > 0) history.stream.appendPing();
  }

  private freeUnusedBacklog(nowMs: number): void {
    const { history, replicas } = this.replication;
    const ttlSeconds = this.server.config.values['repl-backlog-ttl'];
    if (ttlSeconds <= 0 || history.stream.backlog === null) return;
    // Without a backlog the AOF would lose its position in the durable group's history.
    if (this.replication.group.needsPosition) return;
    if (replicas.emptyForMs(nowMs) <= ttlSeconds * SECOND_MS) return;
    this.replication.endBacklog();
    this.server.log.notice(
      `Replication backlog freed after ${ttlSeconds} seconds without connected replicas.`,
    );
  }
}
