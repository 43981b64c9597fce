/**
 * Delayed replies: the master of a durable group sends a reply only when enough members have the stream up to the offset at which the reply
 * was made. That includes reads, because they may have seen an unacknowledged write.
 *
 * A partitioned master does not know that it was replaced, so reads also need a lease (read-lease.ts). When the lease has expired, the master
 * requests new acknowledgements, and the replies wait for them. Under traffic it renews the lease in advance.
 *
 * With `appendfsync always` on the master and on a member, that member's acknowledgement counts only up to its fsynced AOF offset, and a
 * read waits only for the writes of its keys (uncommitted-write-keys.ts).
 */
import { SHORT_ABSENCE_MS } from '../../failover/durable/timeouts.js';
import type { Timer } from '../../base/platform/platform.js';
import type { Request } from '../../base/resp/request.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import type { Gate } from '../../engine/server/dispatch/command-gates.js';
import type { ReplicaConfirmation } from '../../engine/server/clients/replies-awaiting-durability.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import type { History } from '../stream/history.js';
import type { Replicas } from '../master/replicas.js';
import { BLOCKED_BY_DISK, notLeadingGate, tooFewMembersGate, type GatedGroup } from './write-quorum-gate.js';
import { disconnectDataClients } from './former-master-clients.js';
import { ReadLease } from './read-lease.js';
import { MemberOffsets, type MeasuredGroup } from './member-offsets.js';
import { LATE_REPLY_MS, REQUEST_INTERVAL_MS } from './master-timings.js';
import { UncommittedWriteKeys } from './uncommitted-write-keys.js';

export interface AcknowledgingGroup extends GatedGroup, MeasuredGroup {
  /** `min-replicas-to-acknowledge` is above 0. */
  readonly isEnabled: boolean;
  /** This server is the group's master in the term of the record. */
  readonly isLeading: boolean;
  /** This master campaigns. It executes commands, and their replies wait for the outcome. */
  readonly isCampaigningMaster: boolean;
  /** Nothing beyond this offset is acknowledged, because the group file or the AOF has not got that far. */
  readonly limitOffset: number;
  /** The witness is about to let the master go on without a missing replica, so clients wait for that. */
  readonly awaitsWitness: boolean;
  /** This master cannot acknowledge anything until its disk works. */
  readonly isBlockedByDisk: boolean;
  /** Durable mode was switched on at run time, and enough replicas were connected to form the group. */
  readonly expectsReplicas: boolean;
  /** The monotonic time up to which slow commands explain why a reply is still unconfirmed. */
  excusedUntilMs?(waitingSinceMs: number): number;
}

const UNCONFIRMED =
  'UNCONFIRMED The outcome is unknown: too few replicas have confirmed it in time. It may or may not have taken effect.';

export class WriteQuorumWait implements ReplicaConfirmation {
  nowMs = 0;
  requiredOffset = 0;
  reachedOffset = 0;
  isStillMaster = false;

  private readonly members = new MemberOffsets();
  private readonly lease: ReadLease;
  private readonly tooFewMembers = tooFewMembersGate(this.members, () => this.group);
  private readonly notLeading = notLeadingGate(() => this.group);
  private readonly blockedByDisk = notLeadingGate(() => this.group, BLOCKED_BY_DISK);
  /**
   * The keys with unconfirmed writes. Null without `appendfsync always`, where reads wait so briefly that tracking keys would cost more
   * than it saves.
   */
  private unconfirmedKeys: UncommittedWriteKeys | null = null;
  private gate: Gate | null = null;
  private hasDisconnectedClients = false;
  private isActive = false;
  /** Since when this master has led; Infinity while it does not. */
  private leadingSinceMs = Infinity;
  private leaseAgeMs = Infinity;
  private progressedAtMs = -Infinity;
  /** As {@link reachedOffset}, but regardless of this master's own files. */
  private quorumOffset = 0;
  /** The greatest offset that a replica had received of an incomplete write when the timeout was last checked. */
  private receivedOffset = 0;
  private isRequested = false;
  private requestedMs = -Infinity;
  private timer: Timer | null = null;
  /** The stream's end at the last {@link update}, and the time of the first bytes after it. */
  private knownOffset = 0;
  private appendedMonotonicMs = 0;
  private appendedWallMs = 0;

  constructor(
    private readonly server: Server,
    private readonly history: History,
    private readonly replicas: Replicas,
    private readonly getGroup: () => AcknowledgingGroup,
  ) {
    // The first replies are made before the first update.
    const { config, heldReplies } = server;
    this.lease = new ReadLease(config.values['durable-lease']);
    config.follow(['min-replicas-to-acknowledge'], () => {
      heldReplies.sparesPlainReplies = config.isDurable;
    });
  }

  /** A change of the group's state takes effect at the end of the turn, or with {@link update}. */
  get group(): AcknowledgingGroup {
    return this.getGroup();
  }

  get confirmedMs(): number {
    return this.lease.confirmedMs;
  }

  /** A reply that has waited this long suggests a stalled replica. With `appendfsync always` a write normally waits for up to two fsyncs. */
  get lateReplyMs(): number {
    return this.countsDisks ? Math.max(LATE_REPLY_MS, 2 * this.lease.usualRoundTripMs) : LATE_REPLY_MS;
  }

  /** Whether the read lease that the replicas have granted is valid now. */
  get hasLease(): boolean {
    const { clock } = this.server.platform;
    return this.lease.ageMs(clock.monotonicMs(), clock.nowMs()) < this.lease.usableMs;
  }

  /** Whether enough members have the stream up to this offset. At the start of a stream the offsets alone prove nothing. */
  hasReached(offset: number): boolean {
    return this.group.isLeading && this.members.canConfirmReads && this.reachedOffset >= offset;
  }

  isConfirmedRead(client: Client, command: Command, request: Request): boolean {
    return this.unconfirmedKeys !== null && this.unconfirmedKeys.isConfirmedRead(client, command, request);
  }

  /** The first bytes of this turn were appended to the stream. */
  onAppended(): void {
    if (!this.isActive) return;
    const { server } = this;
    // Both times are those at which the current event began, so the appended bytes are not older.
    this.appendedMonotonicMs = server.steadyClock.toMonotonic(server.steadyNowMs);
    this.appendedWallMs = server.nowMs;
  }

  /**
   * Called when a reply that depends on the dataset waits, or is sent under the lease. Starts the timeout, and renews the lease if it is
   * due.
   */
  onConfirmationNeeded(): void {
    this.timer ??= this.server.platform.timers.after(this.timeoutMs, () => this.dropTimedOutReplies());
    if (this.leaseAgeMs >= this.lease.renewalMs) this.requestConfirmation();
  }

  /**
   * Appends a request for acknowledgements if replies need one. Called before the stream is written to the replicas.
   *
   * During a switchover the stream must not grow, because the new master has to reach its end. Reads are served until the lease expires.
   * Later reads wait until the switchover is aborted, or get an error when this server has become a replica.
   */
  appendRequest(hasNewBytes: boolean): void {
    if (!this.isRequested || this.server.pause.purposes.includes('failover')) return;
    this.isRequested = false;
    // New bytes need no request, because the members acknowledge every write anyway.
    if (hasNewBytes || !this.isActive) return;
    const { clock } = this.server.platform;
    const [monotonicMs, wallMs] = [clock.monotonicMs(), clock.nowMs()];
    this.history.stream.appendAckRequest();
    this.appendedMonotonicMs = monotonicMs;
    this.appendedWallMs = wallMs;
  }

  /** Writes the replies that are confirmed. Part of the end of each turn, before new replies are written. */
  readonly update = (): void => {
    const { group, server, lease, members } = this;
    if (!group.isEnabled || server.role !== 'master') {
      if (this.isActive) this.deactivate();
      server.heldReplies.sparesPlainReplies = group.isEnabled;
      return;
    }
    if (!this.isActive) this.exemptPendingReplies();
    this.isActive = true;
    server.heldReplies.sparesPlainReplies = true;
    const { clock } = server.platform;
    const { stream } = this.history;
    this.nowMs = clock.monotonicMs();
    const wallMs = clock.nowMs();
    this.requiredOffset = stream.lastWriteOffset;
    if (stream.offset !== this.knownOffset) {
      this.knownOffset = stream.offset;
      lease.onAppended(stream.offset, this.appendedMonotonicMs, this.appendedWallMs);
    }
    members.measure(group, this.replicas.list, this.countsDisks);
    if (group.isLeading) {
      this.leadingSinceMs = Math.min(this.leadingSinceMs, this.nowMs);
      const quorumOffset = Math.min(members.reachedOffset, stream.offset);
      const reachedOffset = Math.min(quorumOffset, group.limitOffset);
      if (reachedOffset > this.reachedOffset) {
        this.reachedOffset = reachedOffset;
        this.progressedAtMs = this.nowMs;
      }
      // Choose the spare replicas now: by the end of the master's own fsync all replicas may have acknowledged, and none would be spare.
      if (quorumOffset > this.quorumOffset) {
        this.quorumOffset = quorumOffset;
        this.replicas.chooseSpares(quorumOffset, this.countsDisks);
      }
      lease.onAcknowledged(this.reachedOffset, this.nowMs);
    } else {
      lease.end();
      this.requestedMs = -Infinity;
      this.leadingSinceMs = Infinity;
    }
    this.trackKeys(this.countsDisks && group.isLeading);
    // No replica gives a lease to a master that needs none of them.
    const isAlone = members.reachedOffset === Infinity;
    if (isAlone) lease.end();
    this.leaseAgeMs = isAlone && group.limitOffset > 0 ? 0 : lease.ageMs(this.nowMs, wallMs);
    this.isStillMaster = group.isLeading && this.leaseAgeMs < lease.usableMs;
    server.heldReplies.update(this);
    this.updateGate();
    if (group.isLeading && !this.isStillMaster && !server.heldReplies.isEmpty) this.requestConfirmation();
  };

  /**
   * This server stops being the master. Replies that are not confirmed are never sent; their clients get an error and are
   * disconnected. Replication calls it before it changes the role.
   */
  stop(): void {
    if (!this.isActive) return;
    this.update();
    const { clients, heldReplies } = this.server;
    for (const client of clients.all()) {
      // The client whose command changes the role gets the reply to that.
      const isCause = client.isReplying && client.heldBytes === 0 && !this.hasUnconfirmedWrites(client);
      if (
        client.connection !== null &&
        client.outputSource === null &&
        !isCause &&
        heldReplies.mustHold(client)
      ) {
        heldReplies.hold(client);
      }
    }
    heldReplies.drop(UNCONFIRMED);
    this.deactivate();
  }

  /** Replies from before the start of durable mode do not wait. One of them is the reply to CONFIG SET. */
  private exemptPendingReplies(): void {
    for (const client of this.server.clients.all()) client.plainReplyBytes = client.reply.pendingBytes;
  }

  private get timeoutMs(): number {
    return this.server.config.values['min-replicas-acknowledge-timeout'];
  }

  private get countsDisks(): boolean {
    const { appendonly, appendfsync } = this.server.config.values;
    return appendonly && appendfsync === 'always';
  }

  private trackKeys(isWanted: boolean): void {
    if (isWanted !== (this.unconfirmedKeys !== null)) {
      this.unconfirmedKeys = isWanted ? new UncommittedWriteKeys(this.server, this.history.offset) : null;
      this.server.propagation.observer = this.unconfirmedKeys;
    }
    this.unconfirmedKeys?.endTurn(this.reachedOffset);
  }

  private hasUnconfirmedWrites(client: Client): boolean {
    return !this.server.propagation.isEmpty || client.lastWriteOffset > this.reachedOffset;
  }

  private requestConfirmation(): void {
    const { awaitedMs, confirmedMs } = this.lease;
    if (this.isRequested || !this.members.canConfirmReads) return;
    const lastMs = this.requestedMs > confirmedMs ? Math.max(this.requestedMs, awaitedMs) : awaitedMs;
    if (this.nowMs - lastMs < REQUEST_INTERVAL_MS) return;
    this.isRequested = true;
    this.requestedMs = this.nowMs;
    this.server.scheduleTurnEnd();
  }

  /** Drops the replies that have waited longer than `min-replicas-acknowledge-timeout`. */
  private dropTimedOutReplies(): void {
    this.timer = null;
    const { platform, heldReplies } = this.server;
    this.server.beginTurn();
    const nowMs = platform.clock.monotonicMs();
    this.recordTransferProgress(nowMs);
    if (this.waitingSinceMs <= nowMs - this.timeoutMs) heldReplies.drop(UNCONFIRMED, nowMs - this.timeoutMs);
    if (heldReplies.isEmpty) return;
    const remainingMs = this.waitingSinceMs + this.timeoutMs - nowMs;
    this.timer = platform.timers.after(Math.max(1, remainingMs), () => this.dropTimedOutReplies());
  }

  /** The transfer of one large write may take longer than the timeout, so it counts as progress. */
  private recordTransferProgress(nowMs: number): void {
    for (const { memberId, ackOffset, receivedOffset } of this.replicas.list) {
      const isAwaited = memberId !== null && ackOffset <= this.reachedOffset;
      if (!isAwaited || receivedOffset <= Math.max(this.receivedOffset, this.reachedOffset)) continue;
      this.receivedOffset = receivedOffset;
      this.progressedAtMs = nowMs;
    }
  }

  /**
   * The time from which the acknowledgement timeout runs. With a busy timeout, the oldest reply does not age while the replicas are busy or
   * work through a backlog.
   */
  private get waitingSinceMs(): number {
    const { heldReplies, runningCommand } = this.server;
    if (!runningCommand.toleratesSlowCommands) return heldReplies.oldestMs;
    const sinceMs = Math.max(heldReplies.oldestMs, heldReplies.awaitsAof ? -Infinity : this.progressedAtMs);
    return Math.max(sinceMs, this.group.excusedUntilMs?.(sinceMs) ?? -Infinity);
  }

  private updateGate(): void {
    const { group, members } = this;
    let gate: Gate | null = null;
    if (group.isBlockedByDisk) {
      gate = this.blockedByDisk;
    } else if (group.isLeading) {
      // Clients that reach a new master before its replicas wait for a moment, and get no error.
      const mayArrive =
        (members.hasEnoughMembers || group.expectsReplicas) &&
        this.nowMs - this.leadingSinceMs < SHORT_ABSENCE_MS;
      const isAwaitingWitness = group.awaitsWitness && !group.isIsolated;
      if ((!members.canConfirmWrites || group.isIsolated) && !mayArrive && !isAwaitingWitness)
        gate = this.tooFewMembers;
    } else if (!group.isCampaigningMaster) {
      gate = this.notLeading;
    }
    const { pause } = this.server;
    if (gate !== null && pause.purposes.includes('failover')) {
      // A replica is taking over in a planned failover. Clients wait for the end of it and get no error.
      pause.extendToReads('failover');
      gate = null;
    }
    this.setGate(gate);
    const disconnects = gate !== null && group.disconnectsClients;
    if (disconnects && !this.hasDisconnectedClients) disconnectDataClients(this.server);
    this.hasDisconnectedClients = disconnects;
  }

  private setGate(gate: Gate | null): void {
    if (gate === this.gate) return;
    const { gates } = this.server;
    if (this.gate !== null) gates.remove(this.gate);
    if (gate !== null) gates.add(gate);
    this.gate = gate;
  }

  /** Another history may begin next, about whose offsets nothing is known, so all state is reset. */
  private deactivate(): void {
    this.isActive = false;
    this.isRequested = false;
    this.requestedMs = -Infinity;
    this.leadingSinceMs = Infinity;
    this.isStillMaster = false;
    this.reachedOffset = 0;
    this.quorumOffset = 0;
    this.trackKeys(false);
    this.receivedOffset = 0;
    this.knownOffset = 0;
    this.replicas.chooseSpares(-1);
    this.lease.end();
    this.setGate(null);
    this.hasDisconnectedClients = false;
    this.timer?.cancel();
    this.timer = null;
    this.server.heldReplies.update(null);
  }
}
