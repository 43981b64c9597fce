/**
 * The connected replicas of this server: sends them the stream, counts their acknowledgements, and disconnects those that
 * are silent or send invalid commands.
 *
 * The stream is written to the replicas' sockets before the clients' replies of the same turn (see `Server.beforeReplies`).
 * A write that a client saw acknowledged has therefore been handed to the kernel for every online replica, except for the spare ones
 * of a durable group.
 */
import { toLowerAscii } from '../../base/resp/ascii.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import type { History } from '../stream/history.js';
import type { Offset } from '../ids-and-offsets.js';
import type { Barrier } from '../stream/compatibility-barriers.js';
import { readerOfKind, type LimitedKind } from './replica-capabilities.js';
import type { ReplicaSession } from './replica-session.js';

type ServerParts = Pick<Server, 'clients' | 'config' | 'log' | 'statistics' | 'steadyNowMs'>;

const KEEPALIVE = Buffer.from('\n', 'latin1');

export class Replicas {
  private readonly sessions = new Map<Client, ReplicaSession>();
  /** Everything that gets a snapshot or the stream: the replicas, and the followers of backups. */
  receivers: readonly ReplicaSession[] = [];
  /** The replicas alone. A follower is never listed, counted or waited for. */
  list: readonly ReplicaSession[] = [];
  /** Some replica may get its stream in batches (replication-batcher.ts). */
  hasSpare = false;
  /** Since when no replica has been connected, for `repl-backlog-ttl`. */
  private emptySinceMs: number;

  constructor(
    private readonly server: ServerParts,
    /** Called when a replica has sent an acknowledgement. */
    private readonly onProgress: () => void,
  ) {
    this.emptySinceMs = server.steadyNowMs;
  }

  get count(): number {
    return this.list.length;
  }

  all(): IterableIterator<ReplicaSession> {
    return this.list.values();
  }

  of(client: Client): ReplicaSession | undefined {
    return this.sessions.get(client);
  }

  /** Finds a replica by its announced address. */
  find(host: string, port: number): ReplicaSession | null {
    const wanted = toLowerAscii(host);
    return this.list.find((each) => toLowerAscii(each.address) === wanted && each.port === port) ?? null;
  }

  add(session: ReplicaSession): void {
    this.sessions.set(session.client, session);
    this.makeLists();
  }

  remove(session: ReplicaSession): void {
    this.sessions.delete(session.client);
    this.makeLists();
    session.release();
    if (this.sessions.size === 0) this.emptySinceMs = this.server.steadyNowMs;
  }

  /** The replicas then reconnect and synchronize again. */
  disconnectAll(): void {
    for (const session of [...this.sessions.values()]) session.client.close();
  }

  emptyForMs(nowMs: number): number {
    return this.sessions.size > 0 ? 0 : nowMs - this.emptySinceMs;
  }

  /** Sets {@link emptyForMs} to 0, as if a replica had just disconnected. */
  restartEmptyTime(nowMs: number): void {
    this.emptySinceMs = nowMs;
  }

  /** Stops the replicas of a history before a command that they cannot execute. {@link feed} disconnects them. */
  stopBefore(history: History, kind: LimitedKind, { description }: Barrier): void {
    for (const session of this.receivers) {
      if (session.kind !== kind || session.history !== history || session.isStopped) continue;
      session.isStopped = true;
      this.server.log.warning(
        `Disconnecting replica ${session.name}, because ${readerOfKind(kind).name} cannot execute ${description}. ` +
          'It needs a full resynchronization.',
      );
    }
  }

  /**
   * Chooses the spare replicas, which get the stream in batches: those that have not confirmed `reachedOffset`, unless they are better
   * successors than those that have. With -1 none is spare.
   */
  chooseSpares(reachedOffset: number, onDisk = false): void {
    let bestRank = Infinity;
    for (const session of this.list) {
      if (session.memberId !== null && session.confirmedOffset(onDisk) >= reachedOffset)
        bestRank = Math.min(bestRank, session.batchRank ?? Infinity);
    }
    this.hasSpare = false;
    for (const session of this.list) {
      const { memberId, batchRank } = session;
      const mayWait = memberId !== null && batchRank !== null && batchRank >= bestRank;
      session.isSpare = mayWait && session.confirmedOffset(onDisk) < reachedOffset;
      this.hasSpare ||= session.isSpare;
    }
  }

  /** Sends new bytes of the stream to every online replica, and to a spare one only if at least `batchBytes` are pending. */
  feed(batchBytes: number): void {
    for (const session of this.receivers) {
      if (session.isStopped) {
        session.client.close();
        continue;
      }
      if (session.isSpare && session.pendingBytes < batchBytes) continue;
      session.pump();
      if (session.pendingBytes > 0) this.server.clients.checkOutputLimit(session.client);
    }
  }

  /**
   * Disconnects replicas that have a reply pending, because a replica would mistake the reply for a part of the stream. Only REPLCONF ACK
   * gets no reply.
   */
  disconnectWithPendingReplies(): void {
    for (const session of this.receivers) {
      if (session.client.reply.pendingBytes > 0) this.disconnectForReply(session.client);
    }
  }

  acknowledge(session: ReplicaSession, offset: Offset, diskOffset: Offset | null): void {
    session.acknowledge(offset, diskOffset);
    this.onProgress();
  }

  /** How many online replicas have applied everything up to `offset`. */
  countAcknowledged(offset: number): number {
    let count = 0;
    for (const session of this.list) {
      if (session.isOnline && session.hasApplied(offset)) count++;
    }
    return count;
  }

  countOnDisk(offset: number): number {
    let count = 0;
    for (const session of this.list) {
      if (session.isOnline && session.hasOnDisk(offset)) count++;
    }
    return count;
  }

  /** How many online replicas sent something within the last `maxLagSeconds` (`min-replicas-max-lag`). */
  countGood(maxLagSeconds: number, nowMs: number): number {
    let count = 0;
    for (const session of this.list) {
      if (session.isOnline && lagSeconds(session, nowMs) <= maxLagSeconds) count++;
    }
    return count;
  }

  private makeLists(): void {
    this.receivers = [...this.sessions.values()];
    this.list = this.receivers.filter(({ options }) => !options.isFollower);
  }

  private disconnectForReply(client: Client): void {
    const { log, statistics } = this.server;
    const commandName = client.command?.fullName ?? '<unknown>';
    const { reply } = client;
    if (reply.errorCount > 0) {
      statistics.unexpectedErrorReplies++;
      log.warning(
        `== CRITICAL == This master is sending an error to its replica: '${reply.lastError}' ` +
          `after processing the command '${commandName}'`,
      );
    }
    log.warning(
      `Replica generated a reply to command '${commandName}', disconnecting it: ` +
        this.server.clients.describe(client),
    );
    client.close();
  }

  /** Sends keepalives to replicas that wait for a snapshot, and disconnects replicas after `repl-timeout`. */
  everySecond(nowMs: number): void {
    const timeoutMs = this.server.config.values['repl-timeout'] * 1000;
    for (const session of [...this.sessions.values()]) {
      const { state } = session;
      if (session.isStopped) {
        session.client.close();
      } else if (state.kind === 'waiting' || (state.kind === 'snapshot' && state.sender === null)) {
        session.send(KEEPALIVE);
      } else if (state.kind === 'online' && !session.isLegacy && nowMs - session.lastHeardMs > timeoutMs) {
        this.server.log.warning(`Disconnecting timedout replica (streaming sync): ${session.name}`);
        session.client.close();
      }
    }
  }
}

/** Whole seconds since the replica last sent something, as INFO shows them. */
export function lagSeconds(session: ReplicaSession, nowMs: number): number {
  return Math.max(0, Math.floor((nowMs - session.lastHeardMs) / 1000));
}
