/**
 * One replica as its master sees it: the connection, the REPLCONF options and the acknowledged offsets.
 *
 * The session handles the events of the connection instead of the client, because a replica is served from a snapshot and
 * from the backlog, not from a reply buffer. Commands of the replica are passed to the client. full-sync.ts decides when
 * a replica gets a snapshot.
 */
import type { SnapshotContents } from '../../engine/persistence/replica-snapshots.js';
import type { Connection, ConnectionHandler } from '../../base/platform/platform.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { VoterStatus } from '../../failover/durable/voter-status.js';
import type { MemberId } from '../../failover/durable/term.js';
import { BacklogCursor, type StreamCursor } from '../stream/backlog.js';
import type { History } from '../stream/history.js';
import { START, type Offset } from '../ids-and-offsets.js';
import { Channel, frameHeader } from '../interleaved-full-sync.js';
import { kindOf, type HandshakeCapabilities, type ReplicaKind } from './replica-capabilities.js';

/** The maximum number of stream bytes in one system call. */
const MAX_GATHERED_BYTES = 1024 * 1024;

/** The options that a client sets with REPLCONF before it becomes a replica. */
export class ReplconfOptions implements HandshakeCapabilities {
  listeningPort = 0;
  /** `ip-address`: shown instead of the address of the connection. */
  announcedAddress: string | null = null;
  /** The replica's node id in a cluster; null if it has not sent one. */
  nodeId: string | null = null;
  /** The replica's run id; null if it has not checked this server's dataset. */
  runId: string | null = null;
  supportsEof = false;
  supportsPsync2 = false;
  supportsInterleaving = false;
  readsAllDialects = false;
  isRedis8 = false;
  valkeyVersion: number | null = null;
  /** The handshake status of a replica in durable mode; null for any other. */
  introduction: VoterStatus | null = null;
  /** The id in that introduction, if this server was in durable mode too. */
  memberId: MemberId | null = null;
  /** `rdb-only`: the connection is closed after the snapshot. */
  snapshotOnly = false;
  /** `follower`: the client is a backup process, not a replica. */
  isFollower = false;
  /** REPLCONF CATCH-UP: the stored term and the offset that another replica expects of this one's dataset. */
  catchUpPosition: string | null = null;
  /** The parts of the dataset that the snapshot is to contain. */
  filter: SnapshotContents = { data: true, functions: true };

  /** The announced address, or else that of the connection. */
  addressOn(connection: { readonly remoteAddress: string } | null): string {
    return this.announcedAddress ?? connection?.remoteAddress ?? '';
  }
}

export interface SnapshotSender {
  /** The socket can accept more bytes. */
  pump(): void;
  /** For how long the replica has not received anything although bytes were pending; 0 if that delays no snapshot. */
  stalledMs(nowMs: number): number;
  /** The replica has disconnected, or the snapshot was canceled. */
  abandon(): void;
}

/** The cursor keeps the backlog from the first byte that the replica has not got. It is null if the replica wants only the snapshot. */
export type ReplicaState =
  /** The snapshot has not begun. */
  | { readonly kind: 'waiting'; readonly sinceMs: number }
  /** The snapshot is being taken: into a file, or, if there is a sender, directly to this replica. */
  | { readonly kind: 'snapshot'; sender: SnapshotSender | null; readonly cursor: BacklogCursor | null }
  /** The RDB file is being sent. */
  | { readonly kind: 'bulk'; readonly sender: SnapshotSender; readonly cursor: BacklogCursor | null }
  /** The replica gets the stream; with `afterAck` only after it has acknowledged the snapshot. */
  | { readonly kind: 'online'; readonly cursor: StreamCursor; afterAck: boolean };

/** The names of the states in INFO and in the log. */
const STATE_NAMES = {
  waiting: 'wait_bgsave',
  snapshot: 'wait_bgsave',
  bulk: 'send_bulk',
  online: 'online',
} as const;

export class ReplicaSession implements ConnectionHandler {
  state: ReplicaState;
  readonly kind: ReplicaKind;
  /** The history whose stream the replica gets; null before its snapshot begins, and if it wants only the snapshot. */
  history: History | null = null;
  /** The replica gets nothing more, because it could not process what comes next. Its connection is about to be closed. */
  isStopped = false;
  /** The highest acknowledged offsets: applied by the replica, and durable on its disk. */
  ackOffset: Offset = START;
  diskAckOffset: Offset = START;
  /** Set once the acknowledgements of this replica count in a durable group (failover/durable/replica-tracker.ts). */
  memberId: MemberId | null = null;
  /** How much of the stream the replica had at a partial resynchronization from memory; otherwise null. */
  resumedOffset: number | null = null;
  /** The last acknowledgement said that the replica does not sync each write. */
  countsInMemory = false;
  /** The LIMIT and UNSAVED values of the replica's last acknowledgement. */
  limitOffset = Infinity;
  hasSavedRecords = true;
  /** The RECEIVED offset of the last acknowledgement, which lies within an incomplete command; 0 if it had none. */
  receivedOffset = 0;
  /** The replica's rank as a successor; lower is better. Null if it takes no part in batches (replication-batcher.ts). */
  batchRank: number | null = null;
  isSpare = false;
  /** The stream is being interleaved with the snapshot (interleaved-full-sync.ts). */
  isInterleaving = false;
  private onlineSinceMs = 0;
  private hasAcknowledged = false;
  /** The last acknowledgement included the replica's fsynced AOF offset. */
  private hasLog = false;

  constructor(
    readonly client: Client,
    readonly connection: Connection,
    readonly options: ReplconfOptions,
    /** The replica sent SYNC instead of PSYNC, so it sends no acknowledgements. */
    readonly isLegacy: boolean,
    nowMs: number,
  ) {
    this.state = { kind: 'waiting', sinceMs: nowMs };
    this.kind = kindOf(options);
    connection.handler = this;
    client.kind = 'replica';
    client.outputSource = this;
  }

  get isOnline(): boolean {
    return this.state.kind === 'online';
  }

  /** The replica is behind the backlog in memory. */
  get readsDisk(): boolean {
    return this.state.kind === 'online' && this.state.cursor.isOnDisk;
  }

  get stateName(): (typeof STATE_NAMES)[ReplicaState['kind']] {
    return STATE_NAMES[this.state.kind];
  }

  get address(): string {
    return this.options.addressOn(this.connection);
  }

  get port(): number {
    return this.options.listeningPort;
  }

  get name(): string {
    return this.port === 0 ? `client id #${this.client.id}` : `${this.address}:${this.port}`;
  }

  /** Bytes of the stream that the kernel has not accepted. A snapshot does not count. */
  get pendingBytes(): number {
    const { state } = this;
    if (state.kind === 'waiting') return 0;
    const buffered = state.kind === 'online' ? this.connection.bufferedBytes : 0;
    return buffered + (state.cursor?.pendingBytes ?? 0);
  }

  /** When this replica last sent something: an acknowledgement or an empty line. */
  get lastHeardMs(): number {
    return Math.max(this.client.lastInteractionMs, this.onlineSinceMs);
  }

  goOnline(cursor: StreamCursor, afterAck: boolean, nowMs: number): void {
    this.state = { kind: 'online', cursor, afterAck: afterAck && !this.isInterleaving };
    if (this.isInterleaving) this.write(frameHeader(Channel.End, 0));
    this.isInterleaving = false;
    this.onlineSinceMs = nowMs;
  }

  acknowledge(offset: Offset, diskOffset: Offset | null): void {
    this.hasAcknowledged = true;
    if (offset > this.ackOffset) this.ackOffset = offset;
    this.hasLog = diskOffset !== null;
    if (diskOffset !== null && diskOffset > this.diskAckOffset) this.diskAckOffset = diskOffset;
    const { state } = this;
    if (state.kind === 'online' && state.afterAck) {
      state.afterAck = false;
      this.pump();
    }
  }

  /**
   * Whether the replica has acknowledged everything up to an offset. Before the first acknowledgement this is false, even
   * for offset 0, because the replica may still be loading the snapshot.
   */
  hasApplied(offset: number): boolean {
    return this.hasAcknowledged && this.ackOffset >= offset;
  }

  hasOnDisk(offset: number): boolean {
    return this.hasAcknowledged && this.diskAckOffset >= offset;
  }

  /**
   * The offset up to which this replica's acknowledgement counts in a durable group; -1 if it does not count now.
   * @param onDisk only what is on the replica's disk counts, if the replica syncs each write
   */
  confirmedOffset(onDisk: boolean): number {
    if (!this.hasAcknowledged || this.state.kind !== 'online') return -1;
    if (!onDisk || this.countsInMemory) return Math.min(this.ackOffset, this.limitOffset);
    return this.hasLog ? Math.min(this.diskAckOffset, this.limitOffset) : -1;
  }

  /** Sends as much of the snapshot or of the stream as the kernel accepts. */
  pump(): void {
    const { state } = this;
    switch (state.kind) {
      case 'waiting':
        return;
      case 'snapshot':
      case 'bulk':
        // The stream comes first, because the snapshot can wait without taking memory.
        if (
          this.isInterleaving &&
          state.cursor !== null &&
          state.cursor.pendingBytes >= this.client.server.knobs.streamInterleavedBytes
        )
          this.pumpStream(state.cursor);
        state.sender?.pump();
        return;
      case 'online':
        if (!state.afterAck) this.pumpStream(state.cursor);
    }
  }

  /** Immediately writes bytes that are not part of the stream to the connection. */
  send(bytes: Buffer): void {
    if (this.isInterleaving) this.write(frameHeader(Channel.Payload, bytes.length));
    this.write(bytes);
  }

  private pumpStream(cursor: StreamCursor): void {
    const { streamPieceBytes } = this.client.server.knobs;
    while (this.connection.bufferedBytes === 0 && !this.isStopped) {
      if (cursor.pendingBytes > streamPieceBytes && this.writeBlocks(cursor)) continue;
      const bytes = cursor.read(streamPieceBytes);
      if (bytes === null) return;
      if (this.isInterleaving) this.write(frameHeader(Channel.Stream, bytes.length));
      this.write(bytes);
    }
  }

  /** Offers several blocks to the kernel in one call, which wakes the replica once. Returns false unless the kernel accepts them all. */
  private writeBlocks(cursor: StreamCursor): boolean {
    const { connection } = this;
    if (connection.tryWritev === undefined || this.isInterleaving || !(cursor instanceof BacklogCursor))
      return false;
    const blocks = cursor.peekBlocks(MAX_GATHERED_BYTES);
    const written = connection.tryWritev(blocks);
    this.countOutput(written);
    cursor.skip(written);
    return written === blocks.reduce((sum, { length }) => sum + length, 0);
  }

  private write(bytes: Buffer): void {
    this.countOutput(bytes.length);
    this.connection.write(bytes);
  }

  private countOutput(bytes: number): void {
    this.client.server.statistics.totalNetReplicationOutputBytes += bytes;
  }

  /** Called once, after the client was closed. */
  release(): void {
    const { state } = this;
    if (state.kind === 'waiting') return;
    if (state.kind !== 'online') state.sender?.abandon();
    state.cursor?.close();
  }

  onConnect(): void {
    throw new Error('a replica connects to its master, never the reverse');
  }

  onData(chunk: Buffer): void {
    this.client.onData(chunk);
  }

  onDrain(): void {
    this.pump();
    this.client.onDrain();
  }

  onEnd(): void {
    this.client.close();
  }

  onClose(): void {
    this.client.close();
  }
}
