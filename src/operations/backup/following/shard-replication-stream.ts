/**
 * Receives the stream of one replication history without gaps, from an up-to-date replica if there is one, and otherwise from the master.
 *
 * Redis and Valkey count every receiver of a master's stream as a replica. So a master is sent the acknowledgement 0, which no WAIT or
 * FAILOVER accepts, and is avoided while it counts replicas for `min-replicas-to-write` or waits for them in a shutdown. A replica counts
 * nothing, and disconnects its receivers when it is promoted.
 */
import type { WireConnection } from '../../../client/wire/wire-connection.js';
import { SyncReply } from '../../../client/wire/sync-reply.js';
import { formatAddress } from '../../../client/address.js';
import type { Timer } from '../../../base/platform/platform.js';
import type { Request } from '../../../base/resp/request.js';
import { BackupError } from '../errors.js';
import type { Base } from '../format/replication-history-tree.js';
import { openFollowerLink } from '../taking/backup-replication-link.js';
import { currentReplica } from '../taking/replica-choice.js';
import { readServer, type ServerState } from '../taking/server-state.js';
import { sourceError } from '../taking/source-connections.js';
import type { FollowerContext } from './continuous-backup-context.js';
import { InvalidStream, ReplicationStreamScanner } from './replication-stream-scanner.js';

const ACK_INTERVAL_MS = 500;
const RETRY_DELAY_MS = 500;
const LAG_LIMIT_MS = 2000;
/** The time before the stream returns from the master to a replica. */
const RETURN_DELAY_MS = 5000;

interface Link {
  readonly connection: WireConnection;
  readonly source: ServerState;
  readonly isHidden: boolean;
  acks: Timer | null;
  heardAtMs: number;
  /** An offset of the master that has not arrived, and since when it is known. */
  awaited: { readonly offset: number; readonly sinceMs: number } | null;
}

export class ShardReplicationStream {
  /** The scanner of the stream. Null until the first link, if the stream may start at any offset. */
  scanner: ReplicationStreamScanner | null;
  /** No server has the next bytes any more. */
  isBroken = false;
  /** The stream broke at bytes that no restore could replay. */
  isInvalid = false;
  /** The newest snapshot that this stream continues. The owner sets it. */
  base: Base | null = null;
  private link: Link | null = null;
  private isBusy = false;
  private isClosed = false;
  private retryAtMs = -Infinity;
  private returnAtMs = -Infinity;
  /** A replica that has lagged or failed, and is skipped once. */
  private avoided = '';

  /** @param firstOffset the offset to continue from; null for the current one */
  constructor(
    private readonly context: FollowerContext,
    private readonly isReplayable: (request: Request) => boolean,
    readonly replid: string,
    public firstOffset: number | null,
  ) {
    this.scanner =
      firstOffset === null ? null : new ReplicationStreamScanner(replid, firstOffset, isReplayable);
  }

  get hasBase(): boolean {
    return this.base !== null;
  }

  /** Connects, or changes the source. Called with each new state of the master. */
  reconcile(master: ServerState): void {
    const { link } = this;
    const nowMs = this.context.machine.clock.monotonicMs();
    if (link !== null && this.mustLeave(link, master, nowMs)) this.unlink();
    if (this.isBusy || this.isInvalid || master.backlogFrom === null) return;
    if (this.link === null && nowMs >= this.retryAtMs) void this.work(() => this.connect(master));
    else if (this.link?.source.isMaster && nowMs >= this.returnAtMs)
      void this.work(() => this.returnToReplica(master));
  }

  unlink(): void {
    const { link } = this;
    if (link === null) return;
    this.link = null;
    link.acks?.cancel();
    link.connection.close();
    this.scanner?.dropIncomplete();
  }

  close(): void {
    this.isClosed = true;
    this.unlink();
    this.context.notes.clear(this.replid);
  }

  private mustLeave(link: Link, master: ServerState, nowMs: number): boolean {
    const offset = this.scanner?.offset ?? 0;
    if (link.awaited === null || offset >= link.awaited.offset)
      link.awaited = offset >= master.offset ? null : { offset: master.offset, sinceMs: nowMs };
    const { source, awaited, isHidden } = link;
    if (source.isMaster && !isHidden && countsReplicas(master, awaited === null)) return true;
    if (awaited === null || nowMs - awaited.sinceMs < LAG_LIMIT_MS) return false;
    // If this process is the slow one, only the current source still has the next bytes.
    const isSilent = nowMs - link.heardAtMs >= LAG_LIMIT_MS;
    if (!isSilent && (source.isMaster || !this.canContinueAt(master))) return false;
    this.avoided = formatAddress(source.address);
    return true;
  }

  private async work(step: () => Promise<void>): Promise<void> {
    this.isBusy = true;
    try {
      await step();
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      this.fail(error);
    } finally {
      this.isBusy = false;
    }
  }

  private async returnToReplica(master: ServerState): Promise<void> {
    this.returnAtMs = this.context.machine.clock.monotonicMs() + RETURN_DELAY_MS;
    if ((await this.findReplica(master)) === null) return;
    this.unlink();
    await this.connect(master);
  }

  private async findReplica(master: ServerState): Promise<ServerState | null> {
    const { avoided } = this;
    this.avoided = '';
    const offset = Math.max(master.offset, this.scanner?.offset ?? 0);
    const isUsable = (replica: ServerState): boolean =>
      formatAddress(replica.address) !== avoided && this.canContinueAt(replica);
    return await currentReplica(this.context.masters.servers, { ...master, offset }, isUsable);
  }

  private canContinueAt({ backlogFrom }: ServerState): boolean {
    return backlogFrom !== null && backlogFrom <= (this.scanner?.offset ?? Infinity);
  }

  private async connect(master: ServerState): Promise<void> {
    const { servers } = this.context.masters;
    const { clock } = this.context.machine;
    const source = (await this.findReplica(master)) ?? (await readServer(servers, master.address));
    if (source.replid !== this.replid || this.isClosed) return;
    // A refused PSYNC would cost the server a snapshot.
    this.isBroken = !this.canContinueAt(source);
    if (this.isBroken || source.offset < (this.scanner?.offset ?? 0)) return;
    this.avoided = formatAddress(source.address);
    const { connection, isHidden } = await openFollowerLink(servers, source, 'stream');
    if (this.isClosed || (source.isMaster && !isHidden && countsReplicas(source, true))) {
      connection.close();
      // A replica that came later lacks the next bytes. Waiting for them would let the gap grow.
      this.isBroken =
        !this.isClosed &&
        (await currentReplica(servers, source, (replica) => !this.canContinueAt(replica))) !== null;
      throw sourceError(
        source.address,
        'this master would count the backup as a replica, and it has no current replica to read from',
      );
    }
    this.firstOffset ??= source.offset;
    this.scanner ??= new ReplicationStreamScanner(this.replid, source.offset, this.isReplayable);
    this.returnAtMs = clock.monotonicMs() + RETURN_DELAY_MS;
    this.link = { connection, source, isHidden, acks: null, heardAtMs: clock.monotonicMs(), awaited: null };
    this.listen(this.link, this.scanner);
  }

  private listen(link: Link, scanner: ReplicationStreamScanner): void {
    const { notes } = this.context;
    const { clock, timers } = this.context.machine;
    const { connection, source } = link;
    const lose = (reason: string): void => {
      if (this.link !== link) return;
      this.unlink();
      this.fail(sourceError(source.address, reason));
    };
    const receive = (chunk: Buffer): void => {
      link.heardAtMs = clock.monotonicMs();
      try {
        if (this.link === link) scanner.push(chunk, clock.nowMs());
      } catch (error) {
        if (!(error instanceof InvalidStream)) throw error;
        this.isBroken = this.isInvalid = true;
        lose(error.message);
      }
    };
    const acknowledge = (): void =>
      connection.send(['REPLCONF', 'ACK', String(source.isMaster ? 0 : scanner.offset)]);
    const reply = new SyncReply({
      // A different replication id means that the server was promoted meanwhile.
      onPsyncReply: (line) => line === `+CONTINUE ${this.replid}` || lose('it cannot continue the stream'),
      onFrame: () => lose('it cannot continue the stream'),
      onSnapshot: () => undefined,
      onRefused: lose,
      onStream: (first) => {
        if (this.link !== link) return;
        link.acks = timers.every(ACK_INTERVAL_MS, acknowledge);
        this.avoided = '';
        notes.clear(this.replid);
        notes.emit({ event: 'following', server: formatAddress(source.address), isMaster: source.isMaster });
        receive(first);
      },
    });
    connection.receiveBytes({
      onBytes: (chunk) => (link.acks === null ? reply.push(chunk) : receive(chunk)),
      onLost: ({ message }) => lose(message),
    });
    connection.send(['PSYNC', this.replid, String(scanner.offset + 1)]);
  }

  private fail(error: BackupError): void {
    this.retryAtMs = this.context.machine.clock.monotonicMs() + RETRY_DELAY_MS;
    if (!this.isClosed) this.context.notes.problem(this.replid, error.message);
  }
}

/**
 * Whether a master would count this link as a replica in a way that matters.
 * @param mayYield the stream awaits no bytes, so it need not delay a shutdown
 */
function countsReplicas({ info }: ServerState, mayYield: boolean): boolean {
  return info.has('min_slaves_good_slaves') || (mayYield && info.has('shutdown_in_milliseconds'));
}
