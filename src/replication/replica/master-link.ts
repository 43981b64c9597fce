/**
 * A replica's link to its master: connects, performs the handshake, receives the snapshot if one is needed, then the stream. After a
 * failure it connects again, unless the replica has stopped at a command.
 *
 * A link exists from REPLICAOF until the next change of role. It owns the connection and the timers. handshake.ts decides about the
 * handshake, snapshot-transfer.ts receives the snapshot, and the owner keeps replication ids and offsets. No bytes from a master can crash
 * the process, or corrupt the old dataset before the new one is complete.
 */
import type { CatchUpSource } from '../../failover/durable/state-machine-types.js';
import { isNumericAddress } from '../../base/platform/ip-address.js';
import type { Connection } from '../../base/platform/platform.js';
import {
  isConnectionRefused,
  isConnectionReset,
  systemErrorText,
} from '../../base/platform/system-errors.js';
import { encodeCommands } from '../../base/resp/command-writer.js';
import type { Server } from '../../engine/server/server.js';
import type { Offset, ReplicationId } from '../ids-and-offsets.js';
import type { PayloadFrame } from '../../base/resp/snapshot-framing.js';
import type { Rewind } from '../rewind/rewind.js';
import { Acknowledger, type AcknowledgingMember } from './acknowledger.js';
import { ConnectionAttempts } from './connection-attempts.js';
import { Handshake, type HandshakeOptions, type HandshakeStep } from './handshake.js';
import { LinkHandler } from './link-handler.js';
import { hasStalled, release, STATE_NAMES, type LinkState, type StreamState } from './link-state.js';
import { QUICK_RETRY_MS } from './retry-schedule.js';
import type { SnapshotLoad, SnapshotLoadListener, SnapshotLoadResult } from './snapshot-load.js';
import { SnapshotTransfer, type AnnouncedPosition, type TransferProgress } from './snapshot-transfer.js';
import type { StreamApplier, StreamPacer } from './stream-applier.js';
import type { SpoolDisk } from './stream-spool.js';

type ServerParts = Pick<
  Server,
  'beginTurn' | 'config' | 'log' | 'platform' | 'steadyClock' | 'steadyNowMs' | 'tls'
>;

/** The peer is not a Redis server if a line of the handshake is longer than this. */
const MAX_LINE_BYTES = 64 * 1024;
const LF = 10;
const KEEPALIVE = Buffer.from('\n', 'latin1');
const LEGACY_SYNC = Buffer.from('SYNC\r\n', 'latin1');

/** Keeps the replication id and the offset of the dataset up to date with the events of the link. */
export interface LinkOwner {
  readonly spoolDisk: SpoolDisk;
  readonly member: AcknowledgingMember;
  readonly rewind: Pick<Rewind, 'holdsLink' | 'hidesDataset' | 'onAttemptFailed'>;
  /** The dataset is being saved before a snapshot may replace it. */
  readonly isSavingDataset: boolean;
  /** Whether the retries stay quick, because a restarted master must hear from this replica before its clients' writes. */
  isContactUrgent(isPortClosed: boolean): boolean;
  /** Whether the snapshot that the master has announced may replace the dataset now. */
  mayReplaceDataset(position: AnnouncedPosition): boolean;
  /** @param localHost this server's address in the connection */
  handshakeOptions(localHost: string): HandshakeOptions;
  /**
   * The master has replied to PSYNC; the link has not acted on the reply yet.
   * @returns false when the link has been closed in the meantime
   */
  onPsyncReply(accepted: boolean): boolean;
  /** @param replid null if the master's reply had no replication id */
  onContinue(replid: ReplicationId | null, connection: Connection): StreamApplier;
  beginLoad(frame: PayloadFrame, position: AnnouncedPosition, listener: SnapshotLoadListener): SnapshotLoad;
  /** The snapshot is the dataset now. The stream follows. */
  onLoaded(position: AnnouncedPosition, result: SnapshotLoadResult, connection: Connection): StreamApplier;
  onStreamLost(applier: StreamApplier): void;
}

/** Why the replica cannot follow a master that it reaches. */
export interface LinkError {
  readonly kind: 'snapshot-refused' | 'command-failed';
  readonly reason: string;
}

/** The master's stream or snapshot on the link's earlier connections. */
type FormerStream = { readonly kind: 'none' } | { readonly kind: 'ended'; readonly lastDataMs: number };

export class MasterLink {
  /** The stream has worked, and now the master's port refuses connections. A dying process may still accept one, and then closes it. */
  isRefused = false;
  private state: LinkState = { kind: 'waiting', timer: null };
  private readonly attempts: ConnectionAttempts;
  /** The spool has failed, so the next snapshot is requested without the interleaved stream, which needs no spool on disk. */
  private hasSpoolFailed = false;
  private lastError: LinkError | null = null;
  private readonly acknowledger = new Acknowledger();
  /** The replica to which the current attempt connects instead of the master, and the one for the next attempt. */
  private activeCatchUp: CatchUpSource | null = null;
  private pendingCatchUp: CatchUpSource | null = null;
  private lastIoMs: number;
  private formerStream: FormerStream = { kind: 'none' };

  constructor(
    private readonly server: ServerParts,
    readonly host: string,
    readonly port: number,
    private readonly owner: LinkOwner,
    private streamState: StreamState,
  ) {
    this.attempts = new ConnectionAttempts(server.log);
    this.lastIoMs = server.steadyNowMs;
  }

  get stateName(): (typeof STATE_NAMES)[LinkState['kind']] {
    const { kind } = this.state;
    if (this.owner.rewind.hidesDataset) return STATE_NAMES.transfer;
    return STATE_NAMES[this.isCatchingUp && kind !== 'transfer' ? 'waiting' : kind];
  }

  /** The master's stream is up. */
  get isUp(): boolean {
    return this.state.kind === 'connected' && this.activeCatchUp === null;
  }

  /** The replica to which the present connection leads; see {@link catchUp}. */
  get catchUpSource(): CatchUpSource | null {
    return this.activeCatchUp;
  }

  get isCatchingUp(): boolean {
    return this.activeCatchUp !== null;
  }

  /** Null while the link is down. */
  get applier(): StreamApplier | null {
    return this.state.kind === 'connected' ? this.state.applier : null;
  }

  get progress(): TransferProgress | null {
    return this.state.kind === 'transfer' ? this.state.transfer.progress : null;
  }

  /** Why the replica cannot follow its master; null when the stream has been up since the last error. */
  get problem(): LinkError | null {
    return this.lastError;
  }

  get lastHeardMs(): number {
    return this.lastIoMs;
  }

  /** Whether this link has ever received the master's stream or snapshot. */
  get hasReceivedStream(): boolean {
    return this.isReceiving || this.formerStream.kind === 'ended';
  }

  /** When bytes of the master's stream or snapshot last arrived. A master that has sent none has been silent forever. */
  get lastStreamMs(): number {
    if (this.isReceiving) return this.lastIoMs;
    return this.formerStream.kind === 'ended' ? this.formerStream.lastDataMs : -Infinity;
  }

  /** A catch-up does not count, because its bytes come from another replica. */
  private get isReceiving(): boolean {
    const { kind } = this.state;
    return (kind === 'connected' || kind === 'transfer') && !this.isCatchingUp;
  }

  get stream(): StreamState {
    return this.streamState;
  }

  start(): void {
    this.attempts.logNotice(`Connecting to MASTER ${this.host}:${this.port}`);
    this.connect();
  }

  /** Closes the link for good, without a call to the owner. */
  close(): void {
    const { state } = this;
    this.state = { kind: 'closed' };
    release(state);
  }

  reconnect(): void {
    this.disconnect(null);
  }

  /**
   * Synchronizes with another replica, and then returns to the master (failover/durable/candidate-catch-up.ts). It acknowledges nothing there, so it
   * breaks no election promise.
   */
  catchUp(source: CatchUpSource): void {
    if (this.isCatchingUp || this.stateName === 'sync' || this.lastError !== null) return;
    const { host, port } = source.address;
    this.server.log.notice(
      `The replica ${host}:${port} has later writes, and has not taken over. Copying them.`,
    );
    this.pendingCatchUp = source;
    this.disconnect(null);
    this.retryNow();
  }

  /** Closes the connection at a command that cannot be applied. The link connects again only with {@link retryNow}. */
  stop(reason: string): void {
    const { state } = this;
    if (state.kind !== 'connected') return;
    this.lastError = { kind: 'command-failed', reason };
    this.leave(state);
  }

  /** Drops a silent connection attempt when the master is known to run. That attempt was made to its former process or address. */
  dropSilentAttempt(): void {
    if (this.isDead) this.disconnect('The master runs, but this connection to it is silent.');
  }

  /** Connects again if the master's name no longer leads to the server that sends the stream. */
  checkName(): void {
    const { state, host, applier } = this;
    if (state.kind !== 'connected' || this.isCatchingUp || isNumericAddress(host)) return;
    const { remoteAddress } = state.connection;
    this.server.platform.network.resolve(host, (error, _address, isLastKnown, addresses) => {
      const hasMoved = error === null && !isLastKnown && !addresses.includes(remoteAddress);
      if (hasMoved && this.applier === applier) this.disconnect(`${host} has another address now.`);
    });
  }

  /** The master has connected to this server, so it is running. */
  onMasterAlive(): void {
    this.dropSilentAttempt();
    // The backoff after a link error is not shortened.
    if (this.lastError === null) this.retryNow();
  }

  /** The master may be about to accept this replica, so the quick retries start again. */
  shortenBackoff(): void {
    const { state } = this;
    if (state.kind !== 'waiting' || this.lastError !== null || this.attempts.areQuick) return;
    state.timer?.cancel();
    const timer = this.server.platform.timers.after(this.attempts.resetBackoff(), () => this.retry());
    this.state = { kind: 'waiting', timer };
  }

  retryNow(): void {
    const { state } = this;
    if (state.kind !== 'waiting') return;
    state.timer?.cancel();
    this.attempts.forgetRefusals();
    this.state = { kind: 'waiting', timer: this.server.platform.timers.after(0, () => this.retry()) };
  }

  /** Sends the applied offset to the master, if the stream is up and the master supports acknowledgements. */
  acknowledge(diskOffset: Offset | null, countsInMemory = false): void {
    const { state } = this;
    if (state.kind !== 'connected' || !state.acknowledges) return;
    this.acknowledger.send(state.connection, state.applier, this.owner.member, diskOffset, countsInMemory);
  }

  /** The replica has applied more than it has acknowledged to the master. */
  get hasAppliedMore(): boolean {
    const { state } = this;
    return state.kind === 'connected' && state.acknowledges && this.acknowledger.lags(state.applier);
  }

  /**
   * The replica has applied or made durable more than it has acknowledged to the master.
   * @param mayAwaitSync an fsync is running, and its acknowledgement can include the progress that is not urgent
   */
  hasProgressed(diskOffset: Offset | null, mayAwaitSync: boolean): boolean {
    const { state, acknowledger } = this;
    if (state.kind !== 'connected' || !acknowledger.isOutdated(state.applier, diskOffset)) return false;
    return !mayAwaitSync || acknowledger.isUrgent(state.applier, this.owner.member, diskOffset);
  }

  /** Checks `repl-timeout`, and sends a keepalive while the snapshot is being loaded. */
  everySecond(nowMs: number): void {
    const timedOut = nowMs - this.lastIoMs > this.server.config.values['repl-timeout'] * 1000;
    const { state } = this;
    if ((this.isCatchingUp || this.owner.rewind.hidesDataset) && this.isDead) return this.disconnect(null);
    switch (state.kind) {
      case 'waiting':
      case 'closed':
        return;
      case 'connecting':
      case 'handshake':
        if (timedOut) this.disconnect('Timeout connecting to the MASTER...');
        return;
      case 'transfer':
        if (state.transfer.isLoading) {
          state.transfer.connection.write(KEEPALIVE);
        } else if (timedOut) {
          this.disconnect(
            'Timeout receiving bulk data from MASTER... If the problem persists try to set the ' +
              "'repl-timeout' parameter in redis.conf to a larger value.",
          );
        }
        return;
      case 'connected':
        if (timedOut) this.disconnect('MASTER timeout: no data nor PING received...');
    }
  }

  /** The client that represents the master was closed, for example by CLIENT KILL. The link connects again. */
  onClientClosed(applier: StreamApplier): void {
    if (this.state.kind === 'connected' && this.state.applier === applier) this.disconnect(null);
  }

  /** The master's stream never counts as dead here, because that of an idle master may be silent for long. */
  private get isDead(): boolean {
    return !this.isUp && hasStalled(this.state, this.server.steadyClock.nowMs() - this.lastIoMs);
  }

  private connect(): void {
    const { server } = this;
    // The end of the rewind or the save calls `retryNow`.
    if (this.owner.rewind.holdsLink || this.owner.isSavingDataset) return;
    this.lastIoMs = server.steadyClock.nowMs();
    this.activeCatchUp = this.pendingCatchUp;
    this.pendingCatchUp = null;
    const handler = new LinkHandler(this);
    const sourceAddress = server.config.values['bind-source-addr'];
    const connection = server.tls.replicationNetwork.connect(
      this.activeCatchUp?.address ?? { host: this.host, port: this.port },
      sourceAddress === '' ? { writesDirectly: true } : { sourceAddress, writesDirectly: true },
      handler,
    );
    handler.connection = connection;
    this.state = { kind: 'connecting', connection };
    this.attempts.logNotice('MASTER <-> REPLICA sync started');
  }

  /** @internal */
  onConnected(connection: Connection): void {
    if (this.state.kind !== 'connecting' || this.state.connection !== connection) return;
    this.attempts.logNotice('Non blocking connect for SYNC fired the event.');
    const handshake = new Handshake(
      {
        ...this.owner.handshakeOptions(connection.localAddress),
        supportsInterleaving: !this.hasSpoolFailed && !this.isCatchingUp,
      },
      ({ level, text }) =>
        level === 'warning' ? this.attempts.logWarning(text) : this.attempts.logNotice(text),
    );
    this.state = { kind: 'handshake', connection, handshake, line: '' };
    this.performStep(handshake.start(), handshake, connection);
  }

  /** @internal */
  onData(connection: Connection, chunk: Buffer): void {
    this.lastIoMs = this.server.steadyClock.nowMs();
    const { state } = this;
    switch (state.kind) {
      case 'handshake':
        if (state.connection === connection) this.receiveLines(state, chunk);
        return;
      case 'transfer':
        if (state.transfer.connection === connection) state.transfer.receive(chunk);
        return;
      case 'connected':
        if (state.connection !== connection) return;
        if (state.draining === null) state.applier.feed(chunk);
        else state.draining.spool.push(chunk);
        if (this.activeCatchUp !== null && state.applier.appliedOffset >= this.activeCatchUp.offset)
          this.disconnect(null);
        return;
      case 'waiting':
      case 'connecting':
      case 'closed':
        return;
    }
  }

  /** @internal */
  onClosed(connection: Connection, error: Error | null): void {
    const { state } = this;
    const isMaster = !this.isCatchingUp;
    switch (state.kind) {
      case 'connecting':
        if (state.connection === connection) {
          this.disconnect(`Error condition on socket for SYNC: ${describe(error)}`);
          if (isMaster && (isConnectionRefused(error) || isConnectionReset(error))) this.markRefused();
        }
        return;
      case 'handshake':
        if (state.connection === connection) {
          this.disconnect(`Master did not respond to command during SYNC handshake: ${describe(error)}`);
          if (isMaster) this.markRefused();
        }
        return;
      case 'transfer':
        if (state.transfer.connection !== connection) return;
        // A complete snapshot is loaded to its end, because it may be the last copy of a master that has died.
        if (state.transfer.isLoading) state.transfer.isConnectionLost = true;
        else this.disconnect(`I/O error trying to sync with MASTER: ${describe(error)}`);
        return;
      case 'connected':
        if (state.connection !== connection) return;
        if (state.draining !== null) {
          state.draining.isConnectionLost = true;
          return;
        }
        this.server.log.notice('Connection with master lost.');
        this.disconnect(null);
        return;
      case 'waiting':
      case 'closed':
        return;
    }
  }

  private markRefused(): void {
    if (this.isRefused || this.formerStream.kind === 'none') return;
    this.isRefused = true;
    this.server.beginTurn();
    this.owner.member.onMasterRefused();
  }

  private receiveLines(state: LinkState & { kind: 'handshake' }, chunk: Buffer): void {
    if (!this.isCatchingUp) this.isRefused = false;
    let position = 0;
    while (this.state === state) {
      const end = chunk.indexOf(LF, position);
      state.line += chunk.latin1Slice(position, end === -1 ? chunk.length : end);
      if (state.line.length > MAX_LINE_BYTES) {
        this.disconnect(`Bad protocol from MASTER: ${state.line.slice(0, 64)}`);
        return;
      }
      if (end === -1) return;
      position = end + 1;
      const line = state.line.endsWith('\r') ? state.line.slice(0, -1) : state.line;
      state.line = '';
      this.performStep(state.handshake.receive(line), state.handshake, state.connection);
    }
    // The chunk may contain the beginning of the payload or of the stream after the last line of the handshake.
    if (position < chunk.length) this.onData(state.connection, chunk.subarray(position));
  }

  private performStep(step: HandshakeStep, handshake: Handshake, connection: Connection): void {
    switch (step.kind) {
      case 'wait':
        return;
      case 'send':
        connection.write(encodeCommands(step.commands));
        return;
      case 'give-up':
        if (!handshake.endsFailover || this.owner.onPsyncReply(false)) this.disconnect(null);
        return;
      case 'continue':
        if (!this.owner.onPsyncReply(true)) return;
        this.attempts.logNotice('Successful partial resynchronization with master.');
        this.startStream(connection, this.owner.onContinue(step.replid, connection), true);
        this.attempts.logNotice('MASTER <-> REPLICA sync: Master accepted a Partial Resynchronization.');
        return;
      case 'full':
        if (!this.owner.onPsyncReply(true)) return;
        this.beginTransfer(connection, { replid: step.replid, offset: step.offset }, step.isInterleaved);
        return;
      case 'legacy':
        if (!this.owner.onPsyncReply(false)) return;
        this.attempts.logNotice('Retrying with SYNC...');
        connection.write(LEGACY_SYNC);
        this.beginTransfer(connection, null, false);
    }
  }

  private beginTransfer(connection: Connection, position: AnnouncedPosition, isInterleaved: boolean): void {
    if (!this.owner.mayReplaceDataset(position)) return this.disconnect(null);
    const transfer = new SnapshotTransfer(connection, position, isInterleaved, this.owner.spoolDisk, {
      beginLoad: (frame, listener) => this.owner.beginLoad(frame, position, listener),
      onLoaded: (result) => this.finishTransfer(transfer, result),
      onFailed: (reason) => this.disconnect(reason),
      onRefused: (reason) => this.refuseSnapshot(reason),
      onSpoolFailed: (error) => this.giveUpSpool(transfer, error),
    });
    this.state = { kind: 'transfer', transfer };
  }

  /** Handles a failed spool. A load that has begun goes on, because the old dataset is gone. */
  private giveUpSpool(transfer: SnapshotTransfer, error: unknown): void {
    const reason = `Can't keep the stream of the MASTER on disk during the synchronization: ${systemErrorText(error)}`;
    this.hasSpoolFailed = true;
    if (this.state.kind !== 'transfer' || !transfer.isLoading) return this.disconnect(reason);
    this.attempts.logWarning(reason);
    transfer.isConnectionLost = true;
    transfer.connection.destroy();
  }

  private refuseSnapshot(reason: string): void {
    this.lastError = { kind: 'snapshot-refused', reason };
    this.disconnect(`The snapshot of the master cannot be loaded: ${reason}`);
  }

  private finishTransfer(transfer: SnapshotTransfer, result: SnapshotLoadResult): void {
    const { connection, position } = transfer;
    this.lastIoMs = this.server.steadyClock.nowMs();
    const applier = this.owner.onLoaded(position, result, connection);
    if (!transfer.isInterleaved) this.hasSpoolFailed = false;
    const state = this.startStream(connection, applier, position !== null, transfer);
    this.attempts.logNotice('MASTER <-> REPLICA sync: Finished with success');
    transfer.spool.drain({
      isBusy: () => applier.isWaiting,
      onBytes: (bytes) => {
        this.lastIoMs = this.server.steadyClock.nowMs();
        applier.feed(bytes);
      },
      onEmpty: () => {
        state.draining = null;
        if (transfer.isConnectionLost) this.onClosed(connection, null);
        else if (this.isCatchingUp) this.disconnect(null);
        else connection.resume();
      },
    });
  }

  /** The stream is up. The replica acknowledges immediately, because the master may wait for that before it sends the stream. */
  private startStream(
    connection: Connection,
    applier: StreamApplier,
    acknowledges: boolean,
    draining: SnapshotTransfer | null = null,
  ): LinkState & { kind: 'connected' } {
    const state: LinkState = {
      kind: 'connected',
      connection,
      applier,
      acknowledges: acknowledges && !this.isCatchingUp,
      draining,
    };
    this.state = state;
    applier.pacer = this.pacerOf(state);
    this.attempts.recordSuccess();
    this.lastError = null;
    if (this.isUp) this.streamState = { kind: 'up' };
    this.acknowledge(null);
    return state;
  }

  /** The master does not count as silent while this replica leaves its bytes unread. */
  private pacerOf(state: LinkState & { kind: 'connected' }): StreamPacer {
    return {
      mayYield: () => this.isUp && this.owner.member.hasDurableMaster,
      onYield: () => {
        this.lastIoMs = this.server.steadyClock.nowMs();
        // While a spool is draining it buffers the stream, and has its own limit.
        if (state.draining === null) state.connection.pause();
      },
      onCaughtUp: () => (state.draining === null ? state.connection.resume() : state.draining.spool.wake()),
    };
  }

  /** Logs the reason, closes the connection, and connects again immediately or after a backoff. */
  private disconnect(reason: string | null): void {
    const { state } = this;
    if (state.kind === 'closed' || state.kind === 'waiting') return;
    if (reason !== null) this.attempts.logWarning(reason);
    if (state.kind === 'connected') {
      state.applier.finish();
      // The commands that were applied last may have closed the link themselves.
      if (this.state !== state) return;
    }
    this.leave(state);
    if (this.state.kind !== 'waiting') return;
    this.owner.rewind.onAttemptFailed();
    // After a link error any failed transfer counts as refused, because a master may abort one that this replica could not load.
    const isRefusal = state.kind === 'transfer' && this.lastError !== null;
    const backoffMs = state.kind === 'connected' ? 0 : this.attempts.recordFailure(isRefusal);
    const isUrgent = this.lastError === null && this.owner.isContactUrgent(this.isRefused);
    const delayMs = isUrgent ? Math.min(backoffMs, QUICK_RETRY_MS) : backoffMs;
    if (delayMs === 0) {
      this.server.log.notice(`Reconnecting to MASTER ${this.host}:${this.port}`);
      this.connect();
    } else {
      this.state = { kind: 'waiting', timer: this.server.platform.timers.after(delayMs, () => this.retry()) };
    }
  }

  /** Closes the connection of the present state. */
  private leave(state: LinkState): void {
    if (this.isReceiving) this.formerStream = { kind: 'ended', lastDataMs: this.lastIoMs };
    if (this.isUp) this.streamState = { kind: 'down', sinceMs: this.server.steadyClock.nowMs() };
    this.state = { kind: 'waiting', timer: null };
    this.activeCatchUp = null;
    if (state.kind === 'connected') this.owner.onStreamLost(state.applier);
    release(state);
  }

  private retry(): void {
    if (this.state.kind !== 'waiting') return;
    this.server.beginTurn();
    this.attempts.logNotice(`Connecting to MASTER ${this.host}:${this.port}`);
    this.connect();
  }
}

function describe(error: Error | null): string {
  return error === null ? 'connection lost' : systemErrorText(error);
}
