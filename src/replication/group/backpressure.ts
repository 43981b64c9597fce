/**
 * Slows the clients of a durable group's master down to the pace of the replicas that its replies wait for.
 *
 * The lag of the write quorum is limited in bytes, which bounds the master's memory, and in execution time, which bounds the latency of
 * other clients. Reads are throttled too, because their replies would only be held. In return, that lag does not count towards a voter's
 * output limit: to drop such a replica would stop all writes.
 */
import { Deque } from '../../data/keyspace/store/deque.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import type { Replicas } from '../master/replicas.js';
import type { OutgoingStream } from '../stream/outgoing-stream.js';
import type { WriteQuorumWait } from './write-quorum-wait.js';
import { MemberOffsets } from './member-offsets.js';
import { SLOW_WRITE_SAMPLE_MS, SLOW_WRITE_WINDOW_MS } from './master-timings.js';

type ServerParts = Pick<Server, 'cronTasks' | 'dispatcher' | 'heldReplies' | 'knobs' | 'role' | 'runQueue'>;

/** A voter outside the write quorum may lag behind it by this many of the largest writes, because one write can exceed any limit. */
const EXEMPT_WRITES = 2;

/** The total time that slow writes had taken when the stream ended at an offset. */
interface Sample {
  readonly offset: number;
  readonly slowWriteMs: number;
}

export class Backpressure {
  /** The samples of the slow writes that the quorum has not applied yet. */
  private readonly samples = new Deque<Sample>();
  /** The offsets that the replicas have applied. Unlike confirmed offsets, they wait for no disk. */
  private readonly applied = new MemberOffsets(({ ackOffset }) => ackOffset);
  private sampledMs = 0;
  private knownOffset = 0;
  /** The most bytes that one turn has appended since the replicas last had no pending output. */
  private maxAppendBytes = 0;

  constructor(
    private readonly server: ServerParts,
    private readonly stream: OutgoingStream,
    private readonly replicas: Replicas,
    private readonly quorumWait: WriteQuorumWait,
  ) {
    server.cronTasks.push(() => {
      if (replicas.list.every(({ pendingBytes }) => pendingBytes === 0)) this.maxAppendBytes = 0;
    });
  }

  /** Part of the end of each turn, before the stream is written. */
  update(): void {
    const { server, samples } = this;
    const { offset } = this.stream;
    // Only a write can start the throttling.
    if (offset === this.knownOffset && !server.runQueue.isThrottled) return;
    const slowWriteMs = server.dispatcher.timing.slowWriteMs;
    const isMaster = server.role === 'master' && server.heldReplies.sparesPlainReplies;
    if (isMaster) this.maxAppendBytes = Math.max(this.maxAppendBytes, offset - this.knownOffset);
    this.knownOffset = offset;
    if (slowWriteMs - this.sampledMs >= SLOW_WRITE_SAMPLE_MS) {
      this.sampledMs = slowWriteMs;
      samples.pushBack({ offset, slowWriteMs });
    }
    const confirmedOffset = isMaster ? this.quorumWait.reachedOffset : Infinity;
    // Test the confirmed offset first, because it is cheap to read and never ahead of the applied one.
    server.runQueue.setThrottled(
      this.exceedsWindow(confirmedOffset) && this.exceedsWindow(this.appliedOffset),
    );
  }

  /** Whether a quorum at `offset` lags too far behind, in slow-write time or in bytes. Also drops the samples up to this offset. */
  private exceedsWindow(offset: number): boolean {
    const { samples } = this;
    while (samples.length > 0 && samples.at(0).offset <= offset) samples.popFront();
    if (samples.length > 0 && this.sampledMs - samples.at(0).slowWriteMs > SLOW_WRITE_WINDOW_MS) return true;
    return this.stream.lastWriteOffset - offset > this.server.knobs.streamWindowBytes;
  }

  /** The offset that a write quorum has applied. Infinity without a quorum, because clients must then get their errors. */
  private get appliedOffset(): number {
    const { isLeading, isIsolated } = this.quorumWait.group;
    return isLeading && !isIsolated ? this.quorumOffset : Infinity;
  }

  private get quorumOffset(): number {
    const { applied } = this;
    applied.measure(this.quorumWait.group, this.replicas.list, false);
    return applied.canConfirmWrites ? applied.reachedOffset : Infinity;
  }

  exemptBytesOf(client: Client): number {
    const isVoter = (this.replicas.of(client)?.options.memberId ?? null) !== null;
    if (!isVoter || !this.quorumWait.group.isLeading) return 0;
    return Math.max(0, this.stream.offset - this.quorumOffset) + EXEMPT_WRITES * this.maxAppendBytes;
  }
}
