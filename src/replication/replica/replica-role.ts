/**
 * The role of a replica: owns the link to the master, knows from where the stream can be resumed, and updates the
 * replication history on the events of the link.
 *
 * The object exists while a master is configured. The replication id, the offset and the backlog belong to
 * {@link History}, so they survive a promotion.
 */
import { announcedReplicationPort } from '../announced-port.js';
import type { Connection } from '../../base/platform/platform.js';
import type { ReplayError } from '../../engine/server/dispatch/replay-error-monitor.js';
import type { Server } from '../../engine/server/server.js';
import type {
  BeginSnapshotLoad,
  SnapshotLoad,
  SnapshotLoadListener,
  SnapshotLoadResult,
} from './snapshot-load.js';
import { isSameHistory as isSame, type GroupIntroduction, type HandshakeOptions } from './handshake.js';
import type { History } from '../stream/history.js';
import { START, type Offset, type ReplicationId } from '../ids-and-offsets.js';
import type { DataLossGuard } from '../data-loss-guard/data-loss-guard.js';
import type { Rewind } from '../rewind/rewind.js';
import type { AcknowledgingMember } from './acknowledger.js';
import type { StreamState } from './link-state.js';
import { MasterLink, type LinkOwner } from './master-link.js';
import type { AnnouncedPosition, TransferProgress } from './snapshot-transfer.js';
import type { Replicas } from '../master/replicas.js';
import type { PayloadFrame } from '../../base/resp/snapshot-framing.js';
import { StreamApplier, type StreamOwner } from './stream-applier.js';
import type { SpoolDisk } from './stream-spool.js';

/** The stream can be resumed from the offset of the history, with this database selected. */
export interface ResumePoint {
  /** -1 if unknown. The stream then begins with SELECT. */
  readonly databaseIndex: number;
}

/** The offsets of a replica that INFO shows. */
export interface ReplicaOffsets {
  readonly received: number;
  readonly applied: number;
}

/** INFO shows offset 1 while the stream cannot be resumed. */
const NEVER_SYNCHRONIZED = 1 as Offset;

export interface ReplicaRoleContext {
  readonly server: Server;
  readonly history: History;
  readonly replicas: Replicas;
  readonly beginLoad: BeginSnapshotLoad;
  readonly spoolDisk: SpoolDisk;
  readonly rewind: Rewind;
  readonly guard: DataLossGuard;
  /** The stored term of the master that has introduced itself last, if it is in a durable group. */
  readonly masterTerm: () => string | undefined;
  /** This server was the master until FAILOVER, and tells its new master to promote itself. */
  readonly isSwitchingOver: () => boolean;
  /** Called when the master has replied to PSYNC. Returns false when this server is a master again. */
  readonly onPsyncReply: (accepted: boolean) => boolean;
  /** Opens the append-only log, if it is enabled, after dataset and offset have become those of the master. */
  readonly resumeLog: (received: SnapshotLoadResult['received']) => void;
  /** The dataset is that of the master now, after a full or a partial resynchronization. */
  readonly onSynchronized: () => void;
  /** The replica has stopped inside a transaction or a script, of which it has applied a part. */
  readonly onPartlyApplied: () => void;
  /** The offset up to which the append-only log of this server is on disk; null without a log. */
  readonly localDiskOffset: () => Offset | null;
  /** This server is in durable mode and does not sync each write, so its master must not wait for its disk. */
  readonly countsInMemory: () => boolean;
  /** This server as a member of a durable group; null without durable mode. */
  readonly group: (localHost: string) => GroupIntroduction | null;
  readonly acknowledging: () => AcknowledgingMember;
  readonly identifyNode: HandshakeOptions['identifyNode'];
  readonly nodeId?: HandshakeOptions['nodeId'];
}

export class ReplicaRole implements LinkOwner {
  readonly link: MasterLink;
  /** The stream cannot be continued from the resume point. The dataset still belongs to that point. */
  private needsSnapshot = false;

  constructor(
    private readonly context: ReplicaRoleContext,
    host: string,
    port: number,
    private resumePoint: ResumePoint | null,
    stream: StreamState,
  ) {
    this.link = new MasterLink(context.server, host, port, this, stream);
  }

  get spoolDisk(): SpoolDisk {
    return this.context.spoolDisk;
  }

  get rewind(): Rewind {
    return this.context.rewind;
  }

  get isSavingDataset(): boolean {
    return this.context.guard.replica.holdsLink;
  }

  isContactUrgent(isPortClosed: boolean): boolean {
    const { guard } = this.context;
    return guard.defendsData && (isPortClosed || guard.isRefusing);
  }

  mayReplaceDataset(position: AnnouncedPosition): boolean {
    const { guard, masterTerm } = this.context;
    return guard.allowsReplacement(position, this.link.catchUpSource?.term ?? masterTerm());
  }

  /** From where the next role can resume the stream; null if it cannot. */
  get currentResumePoint(): ResumePoint | null {
    const { applier } = this.link;
    return applier === null ? this.resumePoint : { databaseIndex: applier.databaseIndex };
  }

  /** The database that the stream has selected at the applied offset; null when the stream cannot be resumed. */
  get streamDatabase(): number | null {
    const resumePoint = this.currentResumePoint;
    return resumePoint === null ? null : Math.max(resumePoint.databaseIndex, 0);
  }

  get offsets(): ReplicaOffsets {
    const { applier } = this.link;
    if (applier !== null) return { received: applier.receivedOffset, applied: applier.appliedOffset };
    const offset = this.resumePoint === null ? NEVER_SYNCHRONIZED : this.context.history.offset;
    return { received: offset, applied: offset };
  }

  get progress(): TransferProgress | null {
    return this.link.progress;
  }

  /** Sends the applied offset to the master: after REPLCONF GETACK, and periodically. */
  acknowledge(): void {
    this.link.acknowledge(this.context.localDiskOffset(), this.context.countsInMemory());
  }

  /** Sends the applied offset to the master if the replica has applied or made durable more than it has acknowledged. */
  acknowledgeProgress(mayAwaitSync: boolean): void {
    if (this.link.isUp && this.link.hasProgressed(this.context.localDiskOffset(), mayAwaitSync))
      this.acknowledge();
  }

  /** Connects again and asks for a full resynchronization. The dataset and its position stay until that has succeeded. */
  requestSnapshot(): void {
    this.needsSnapshot = true;
    this.link.reconnect();
  }

  /**
   * An operator has repeated REPLICAOF for the current master. After a link error the replica requests a snapshot immediately, which also
   * leads past a command that has failed. Returns false, and does nothing, without such an error.
   */
  synchronizeAgain(): boolean {
    const { link } = this;
    if (link.problem === null) return false;
    if (link.problem.kind === 'command-failed') this.needsSnapshot = true;
    link.retryNow();
    return true;
  }

  /** `propagation-error-behavior` has changed. A replica that has stopped meets the command again under the new setting. */
  onErrorBehaviorChanged(): void {
    if (this.link.problem?.kind === 'command-failed') this.link.retryNow();
  }

  /** The dataset and the history do not change. */
  close(): void {
    this.link.applier?.finish();
    if (this.link.applier !== null) this.recordStreamEnd(this.link.applier);
    this.link.close();
  }

  handshakeOptions(localHost: string): HandshakeOptions {
    const { server, history, isSwitchingOver } = this.context;
    const { values } = server.config;
    const common = {
      password: nullIfEmpty(values.masterauth),
      user: nullIfEmpty(values.masteruser),
      listeningPort: announcedReplicationPort(values),
      announcedAddress: nullIfEmpty(values['replica-announce-ip']),
      resumeFrom:
        this.resumePoint === null || this.needsSnapshot
          ? null
          : { replid: history.identity.replid, offset: history.offset },
    };
    const catchUp = this.link.catchUpSource;
    if (catchUp !== null) return { ...common, group: null, check: null, failover: false, catchUp };
    return {
      ...common,
      group: this.context.group(localHost),
      check: this.context.guard.beginCheck(isSwitchingOver()),
      history: isSwitchingOver() || this.needsSnapshot ? null : this.rewind.historyQuery(common.resumeFrom),
      identifyNode: this.context.identifyNode,
      nodeId: this.context.nodeId,
      failover: isSwitchingOver(),
    };
  }

  get member(): AcknowledgingMember {
    return this.context.acknowledging();
  }

  onPsyncReply(accepted: boolean): boolean {
    return this.context.onPsyncReply(accepted);
  }

  onContinue(replid: ReplicationId | null, connection: Connection): StreamApplier {
    const { history, replicas, server } = this.context;
    if (replid !== null && history.continueUnder(replid)) {
      server.log.notice(`Master replication ID changed to ${replid}`);
      // The replicas of this replica reconnect, learn the new id, and resume from the backlog.
      replicas.disconnectAll();
    }
    // After a restart from a snapshot there is an offset, but no backlog.
    history.keepBacklog();
    const databaseIndex = this.resumePoint?.databaseIndex ?? 0;
    return this.applierAt(history.offset, databaseIndex, connection);
  }

  /** The present dataset is at the offset of the history. */
  beginResumePoint(databaseIndex = 0): void {
    this.resumePoint = { databaseIndex };
  }

  /**
   * The dataset is being replaced, so the old stream cannot be resumed any more. If a full resynchronization fails before
   * this call, the old stream can still be resumed.
   */
  forgetResumePoint(): void {
    if (this.resumePoint !== null) {
      this.context.server.log.notice('Discarding previously cached master state.');
    }
    this.resumePoint = null;
  }

  beginLoad(frame: PayloadFrame, position: AnnouncedPosition, listener: SnapshotLoadListener): SnapshotLoad {
    const { beginLoad, history } = this.context;
    const isSameHistory = position !== null && isSame(position.replid, history.identity.replid);
    return beginLoad({ frame, isSameHistory }, listener);
  }

  onLoaded(position: AnnouncedPosition, result: SnapshotLoadResult, connection: Connection): StreamApplier {
    const { history, server, resumeLog } = this.context;
    history.adopt(position, START);
    history.term = result.term;
    this.context.guard.dataset.onReplaced();
    server.propagation.streamOffset = history.offset;
    const databaseIndex = position === null ? 0 : result.streamDatabase;
    // The log begins with this position.
    this.resumePoint = { databaseIndex };
    resumeLog(result.received);
    return this.applierAt(history.offset, databaseIndex, connection);
  }

  onStreamLost(applier: StreamApplier): void {
    this.context.server.log.notice('Caching the disconnected master state.');
    this.recordStreamEnd(applier);
  }

  private recordStreamEnd({ databaseIndex }: StreamApplier): void {
    this.resumePoint = { databaseIndex };
    this.context.history.stream.lastDatabase = databaseIndex;
    this.context.guard.asynchronous.onStreamEnded(this.link.lastStreamMs);
  }

  private applierAt(offset: Offset, databaseIndex: number, connection: Connection): StreamApplier {
    const { server, history } = this.context;
    const applier = new StreamApplier(server, history.stream, this.streamOwner(), connection, {
      offset,
      databaseIndex,
    });
    this.resumePoint = { databaseIndex };
    this.needsSnapshot = false;
    this.context.onSynchronized();
    return applier;
  }

  private streamOwner(): StreamOwner {
    const { server } = this.context;
    return {
      mayDiffer: () => !server.config.values['replica-read-only'],
      onError: ({ text, commandName }) => {
        server.log.warning(
          `== CRITICAL == This replica is sending an error to its master: '${text}' after processing the command '${commandName}'`,
        );
        this.panicIfWanted(commandName);
      },
      onStopped: (error, isPartial) => this.stop(error, isPartial),
      onProtocolError: (text) => {
        server.log.warning(`Protocol error in the master's stream: ${text}`);
        // A partial resynchronization would repeat the same bytes.
        this.requestSnapshot();
      },
    };
  }

  private stop({ commandName, text }: ReplayError, isPartial: boolean): void {
    const { server, history, onPartlyApplied } = this.context;
    const reason = `the command '${commandName}' after offset ${history.offset} has failed: ${text}`;
    server.log.warning(
      `Replication has stopped, because ${reason}. This replica keeps its ` +
        `data${isPartial ? ', with a part of that transaction or script' : ''}. To resume, repeat ` +
        'REPLICAOF or CLUSTER REPLICATE for a full ' +
        `resynchronization${commandName === 'select' ? '' : ', or set propagation-error-behavior to ignore'}.`,
    );
    this.link.stop(reason);
    if (isPartial) onPartlyApplied();
  }

  /** `propagation-error-behavior`: exits the process, because the dataset may differ from that of the master. */
  private panicIfWanted(commandName: string): void {
    const { config, log, platform } = this.context.server;
    const behavior = config.values['propagation-error-behavior'];
    if (behavior === 'ignore' || behavior === 'stop' || !config.values['replica-read-only']) return;
    log.warning(
      `This replica panicked sending an error to its master after processing the command '${commandName}'`,
    );
    platform.processes.exit(1);
  }
}

function nullIfEmpty(text: string): string | null {
  return text === '' ? null : text;
}
