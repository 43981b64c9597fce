/** Writes a replica's REPLCONF ACK, and remembers what it has sent. commands/sync-commands.ts explains the arguments. */
import type { Connection } from '../../base/platform/platform.js';
import { CommandWriter } from '../../base/resp/command-writer.js';
import type { Offset } from '../ids-and-offsets.js';
import { batchRank, NO_RANK } from './batching-eligibility.js';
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
  onMasterRefused(): void;
}

export class Acknowledger {
  /** The writer is reused, because a member of a durable group acknowledges in each turn. */
  private readonly writer = new CommandWriter();
  private sentAppliedOffset: Offset | null = null;
  private sentDiskOffset: Offset | null = null;
  private sentCountedOffset = -1;
  private sentHasSavedRecord = true;
  /** The last acknowledgement had a limit, so another one has to follow. */
  private hasSentLimit = false;
  /** The last batch rank that was sent. It holds until its connection closes. */
  private sentRank = NO_RANK;
  private rankedConnection: Connection | null = null;

  lags(applier: StreamApplier): boolean {
    return applier.offsetToAcknowledge !== this.sentAppliedOffset;
  }

  isOutdated(applier: StreamApplier, diskOffset: Offset | null): boolean {
    return this.lags(applier) || this.hasSentLimit || diskOffset !== this.sentDiskOffset;
  }

  /** Whether an acknowledgement could release a reply, commit a record or lift backpressure. Any other only wakes the master. */
  isUrgent(applier: StreamApplier, member: AcknowledgingMember, diskOffset: Offset | null): boolean {
    const appliedOffset = applier.offsetToAcknowledge;
    return (
      diskOffset !== this.sentDiskOffset ||
      Math.min(member.limitOffset, appliedOffset) !== this.sentCountedOffset ||
      member.hasSavedRecord !== this.sentHasSavedRecord ||
      applier.isWaiting ||
      applier.receivedOffset - (this.sentAppliedOffset ?? 0) >= applier.client.server.knobs.streamBatchBytes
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
    this.sentAppliedOffset = appliedOffset;
    this.sentDiskOffset = diskOffset;
    const { limitOffset, hasSavedRecord } = member;
    this.hasSentLimit = limitOffset < appliedOffset || !hasSavedRecord;
    this.sentCountedOffset = Math.min(limitOffset, appliedOffset);
    this.sentHasSavedRecord = hasSavedRecord;
    const sendsLimit = this.hasSentLimit;
    const sendsReceived = applier.awaitsMoreBytes && member.hasDurableMaster;
    const rank = member.hasDurableMaster && !member.isDiskSlow ? batchRank(applier.client.server) : NO_RANK;
    const sendsRank = rank !== (this.rankedConnection === connection ? this.sentRank : NO_RANK);
    this.sentRank = rank;
    this.rankedConnection = connection;
    const argCount =
      3 +
      (diskOffset === null ? 0 : 2) +
      (sendsLimit ? 2 : 0) +
      (sendsReceived ? 2 : 0) +
      (sendsRank ? 2 : 0) +
      (countsInMemory ? 2 : 0);
    const writer = this.writer.clear().begin(argCount).text('REPLCONF').text('ACK');
    writer.integer(appliedOffset);
    if (diskOffset !== null) writer.text('FACK').integer(diskOffset);
    if (sendsLimit) writer.text(hasSavedRecord ? 'LIMIT' : 'UNSAVED').integer(this.sentCountedOffset);
    if (sendsReceived) writer.text('RECEIVED').integer(applier.receivedOffset);
    // Redis and earlier releases ignore further arguments.
    if (sendsRank) writer.text('RANK').integer(rank);
    if (countsInMemory) writer.text('COUNT').text('MEMORY');
    const written = connection.tryWrite?.(writer.buffer, writer.length) ?? 0;
    if (written < writer.length)
      connection.write(Buffer.from(writer.buffer.subarray(written, writer.length)));
  }
}
