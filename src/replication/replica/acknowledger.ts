/** Writes a replica's REPLCONF ACK, and remembers what it has sent. commands/sync-commands.ts explains the arguments. */
import type { Connection } from '../../base/platform/platform.js';
import { CommandWriter } from '../../base/resp/command-writer.js';
import type { Offset } from '../identity.js';
import { batchRank, NO_RANK } from './batch-rank.js';
import type { StreamApplier } from './stream-applier.js';

/** This replica as a member of a durable group. Without durable mode nothing is limited. */
export interface AcknowledgingMember {
  /** The offset up to which this replica's acknowledgements may count toward the write quorum. */
  readonly limitOffset: number;
  readonly hasSavedRecord: boolean;
  readonly hasDurableMaster: boolean;
  readonly isDiskSlow: boolean;
  /** This server is about to send an acknowledgement. */
  onAcknowledge(): void;
  /** The master's port has begun to refuse connections. */
  onMasterRefused(): void;
}

export class Acknowledger {
  /** The writer is reused, because a member of a durable group acknowledges in each turn. */
  private readonly writer = new CommandWriter();
  private saidApplied: Offset | null = null;
  private saidDurable: Offset | null = null;
  private saidCounted = -1;
  private saidSaved = true;
  /** The last acknowledgement had a limit, so another one has to follow. */
  private hasSaidLimit = false;
  /** The last batch rank that was sent. It holds until its connection closes. */
  private saidRank = NO_RANK;
  private rankedConnection: Connection | null = null;

  lags(applier: StreamApplier): boolean {
    return applier.offsetToAcknowledge !== this.saidApplied;
  }

  isOutdated(applier: StreamApplier, diskOffset: Offset | null): boolean {
    return this.lags(applier) || this.hasSaidLimit || diskOffset !== this.saidDurable;
  }

  /** Whether an acknowledgement could release a reply, commit a record or lift backpressure. Any other only wakes the master. */
  isUrgent(applier: StreamApplier, member: AcknowledgingMember, diskOffset: Offset | null): boolean {
    const appliedOffset = applier.offsetToAcknowledge;
    return (
      diskOffset !== this.saidDurable ||
      Math.min(member.limitOffset, appliedOffset) !== this.saidCounted ||
      member.hasSavedRecord !== this.saidSaved ||
      applier.isWaiting ||
      applier.receivedOffset - (this.saidApplied ?? 0) >= applier.client.server.knobs.streamBatchBytes
    );
  }

  send(
    connection: Connection,
    applier: StreamApplier,
    member: AcknowledgingMember,
    diskOffset: Offset | null,
    countsInMemory: boolean,
  ): void {
    member.onAcknowledge();
    const appliedOffset = applier.offsetToAcknowledge;
    this.saidApplied = appliedOffset;
    this.saidDurable = diskOffset;
    const { limitOffset, hasSavedRecord } = member;
    this.hasSaidLimit = limitOffset < appliedOffset || !hasSavedRecord;
    this.saidCounted = Math.min(limitOffset, appliedOffset);
    this.saidSaved = hasSavedRecord;
    const saysLimit = this.hasSaidLimit;
    const saysReceived = applier.awaitsRest && member.hasDurableMaster;
    const rank = member.hasDurableMaster && !member.isDiskSlow ? batchRank(applier.client.server) : NO_RANK;
    const saysRank = rank !== (this.rankedConnection === connection ? this.saidRank : NO_RANK);
    this.saidRank = rank;
    this.rankedConnection = connection;
    const words =
      3 +
      (diskOffset === null ? 0 : 2) +
      (saysLimit ? 2 : 0) +
      (saysReceived ? 2 : 0) +
      (saysRank ? 2 : 0) +
      (countsInMemory ? 2 : 0);
    const writer = this.writer.clear().begin(words).text('REPLCONF').text('ACK');
    writer.integer(appliedOffset);
    if (diskOffset !== null) writer.text('FACK').integer(diskOffset);
    if (saysLimit) writer.text(hasSavedRecord ? 'LIMIT' : 'UNSAVED').integer(this.saidCounted);
    if (saysReceived) writer.text('RECEIVED').integer(applier.receivedOffset);
    // Redis and earlier releases ignore further arguments.
    if (saysRank) writer.text('RANK').integer(rank);
    if (countsInMemory) writer.text('COUNT').text('MEMORY');
    const written = connection.tryWrite?.(writer.buffer, writer.length) ?? 0;
    if (written < writer.length)
      connection.write(Buffer.from(writer.buffer.subarray(written, writer.length)));
  }
}
