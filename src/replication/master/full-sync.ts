/**
 * Full resynchronization on the master: decides when to take a snapshot, which replicas share it, and sends it.
 *
 * A snapshot begins between two execution units and has the offset of that moment. Later writes wait in the backlog, behind the cursor of
 * each replica that cannot receive them interleaved with the snapshot (interleaved-full-sync.ts). With `repl-diskless-sync` the snapshot goes
 * directly to the replicas, followed by an end mark. Otherwise the master saves it to the RDB file and sends that file after its length.
 * Replicas that need different versions of the format get one snapshot after the other.
 */
import type { ReplicaSnapshots, SnapshotJob } from '../../engine/persistence/replica-snapshots.js';
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import { minOf } from '../../base/platform/arrays.js';
import { UnwritableData } from '../../engine/persistence/snapshot/rdb-version-choice.js';
import type { Timer } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';
import type { BacklogCursor } from '../stream/backlog.js';
import type { History } from '../stream/history.js';
import { advance, type Offset } from '../ids-and-offsets.js';
import { INTERLEAVING_CAPABILITY } from '../interleaved-full-sync.js';
import type { TranslatedReplicationStream } from '../stream/translated-replication-stream.js';
import { SnapshotFileSender, StreamedSnapshotSender } from './snapshot-senders.js';
import type { ReplicaSession } from './replica-session.js';
import type { Replicas } from './replicas.js';
import { isSamePlan, planSnapshot, type SnapshotPlan } from './snapshot-plan.js';

type ServerParts = Pick<
  Server,
  'beginTurn' | 'config' | 'knobs' | 'log' | 'platform' | 'ports' | 'role' | 'steadyClock'
>;

const MARK_HEX_DIGITS = 40;

type CurrentSnapshot =
  | { readonly kind: 'file'; readonly offset: Offset; readonly plan: SnapshotPlan; job: SnapshotJob | null }
  | {
      readonly kind: 'sockets';
      readonly senders: Map<ReplicaSession, StreamedSnapshotSender>;
      job: SnapshotJob | null;
      complete: boolean;
      paused: boolean;
    };

export interface FullSyncContext {
  readonly server: ServerParts;
  readonly history: History;
  readonly translated: TranslatedReplicationStream;
  readonly replicas: Replicas;
  readonly source: ReplicaSnapshots;
  /** The present position in the stream, which is stored in the snapshot. Null: no position is stored. */
  readonly position: () => StreamPosition | null;
  /** Schedules a call of {@link FullSync.check} for the end of this turn. */
  readonly requestCheck: () => void;
  /** Whether a snapshot for the members of a durable group must wait for its turn on this machine. */
  readonly isDeferred: () => boolean;
  readonly onOnline: () => void;
}

export class FullSync {
  private snapshot: CurrentSnapshot | null = null;
  private delay: Timer | null = null;
  /** The RDB file was written for replicas only, and is removed after they have received it (`rdb-del-sync-files`). */
  private removesFile = false;

  constructor(private readonly context: FullSyncContext) {
    context.source.onIdle(() => context.requestCheck());
  }

  /** A replica needs a snapshot. It joins the one that is being saved, if possible, or waits for the next one. */
  request(session: ReplicaSession): void {
    const { server, requestCheck, source } = this.context;
    const { log } = server;
    if (this.snapshot?.kind === 'file') {
      if (this.join(session, this.snapshot)) log.notice('Waiting for end of BGSAVE for SYNC');
      else {
        log.notice("Can't attach the replica to the current BGSAVE. Waiting for next BGSAVE for SYNC");
      }
      return;
    }
    if (this.snapshot?.kind === 'sockets') {
      log.notice('Current BGSAVE has socket target. Waiting for next BGSAVE for SYNC');
      return;
    }
    if (source.isBusy) {
      log.notice('No BGSAVE in progress, but another BG operation is active. BGSAVE for replication delayed');
      return;
    }
    requestCheck();
  }

  /** Begins a snapshot if replicas wait for one and no delay is left. Must be called between two execution units. */
  check(): void {
    if (this.snapshot !== null || this.context.source.isBusy) return;
    const waiting = this.planWaiting();
    if (waiting.size === 0) return;
    const [[first, plan]] = waiting;
    const { filter } = first.options;
    const group = [...waiting]
      .filter(
        ([{ options }, other]) =>
          options.filter.data === filter.data &&
          options.filter.functions === filter.functions &&
          isSamePlan(plan, other),
      )
      .map(([session]) => session);
    const isForFile =
      filter.data &&
      filter.functions &&
      !plan.isTranslated &&
      this.context.source.isFileVersion(plan.version);
    const { values } = this.context.server.config;
    const toSockets =
      (values['repl-diskless-sync'] || !isForFile) && group.every(({ options }) => options.supportsEof);
    if (toSockets && values['repl-diskless-sync'] && this.isPostponed(group)) return;
    const isForMembers = [...waiting.keys()].every(({ options }) => options.memberId !== null);
    if (isForMembers && this.context.isDeferred()) return;
    this.delay?.cancel();
    this.delay = null;
    this.begin(group, plan, toSockets);
  }

  /** A replica of the durable group waits for a snapshot, or is receiving one. */
  get isNeededByMember(): boolean {
    return this.context.replicas.list.some(({ options, isOnline }) => options.memberId !== null && !isOnline);
  }

  requestCheck(): void {
    this.context.requestCheck();
  }

  /** Disconnects replicas that have received nothing of their snapshot for `repl-timeout` seconds. */
  everySecond(nowMs: number): void {
    const { server, replicas } = this.context;
    const timeoutMs = server.config.values['repl-timeout'] * 1000;
    for (const session of replicas.receivers) {
      const { state } = session;
      if (state.kind !== 'snapshot' || (state.sender?.stalledMs(nowMs) ?? 0) <= timeoutMs) continue;
      server.log.warning(`Disconnecting timedout replica (full sync): ${session.name}`);
      session.client.close();
    }
    if (this.removesFile) this.removeFileIfUnused();
    this.context.requestCheck();
  }

  /** The snapshot is canceled if no receiver is left. */
  onReplicaGone(session: ReplicaSession): void {
    const { snapshot } = this;
    if (snapshot === null) return;
    if (snapshot.kind === 'sockets') {
      if (!snapshot.senders.delete(session) || snapshot.complete) return;
      if (snapshot.senders.size > 0) return this.applyBackpressure(snapshot);
      this.context.server.log.warning('Diskless rdb transfer, last replica dropped, killing fork child.');
    } else {
      // With save points configured, the file is completed as an ordinary save.
      const isSave = this.context.server.config.values.save.length > 0;
      if (isSave || this.receivers().length > 0) return;
    }
    snapshot.job?.abort();
    this.end();
  }

  /** FLUSHALL makes a diskless snapshot useless. Its replicas are disconnected and synchronize again. */
  onFlushAll(): void {
    const { snapshot } = this;
    if (snapshot?.kind !== 'sockets') return;
    snapshot.job?.abort();
    this.end();
    for (const session of [...snapshot.senders.keys()]) session.client.close();
  }

  /** The snapshot plans for the waiting replicas. A replica that cannot hold the dataset is refused, and so keeps its own. */
  private planWaiting(): Map<ReplicaSession, SnapshotPlan> {
    const plans = new Map<ReplicaSession, SnapshotPlan>();
    for (const session of this.context.replicas.receivers) {
      if (session.state.kind !== 'waiting' || session.isStopped) continue;
      const plan = this.planFor(session);
      if (!(plan instanceof UnwritableData)) {
        plans.set(session, plan);
        continue;
      }
      this.context.server.log.warning(`Can't synchronize replica ${session.name}: ${plan.message}`);
      // After this error a replica logs the text and tries again. After ERR it would fall back to SYNC.
      this.refuse(session, `NOMASTERLINK Can't SYNC: ${plan.message}`);
    }
    return plans;
  }

  private planFor(session: ReplicaSession): SnapshotPlan | UnwritableData {
    const { server, source, history } = this.context;
    return planSnapshot(session, source, server.role === 'replica' ? history : null);
  }

  /** Whether to wait for further replicas first (`repl-diskless-sync-delay`). If so, a timer is set. */
  private isPostponed(group: readonly ReplicaSession[]): boolean {
    const { server, requestCheck } = this.context;
    const { values } = server.config;
    const enough = values['repl-diskless-sync-max-replicas'];
    if (enough > 0 && group.length >= enough) return false;
    const nowMs = server.steadyClock.nowMs();
    const sinceMs = minOf(group.map(({ state }) => (state.kind === 'waiting' ? state.sinceMs : nowMs)));
    const remainingMs = sinceMs + values['repl-diskless-sync-delay'] * 1000 - nowMs;
    if (remainingMs <= 0) return false;
    if (this.delay === null) {
      server.log.notice('Delay next BGSAVE for diskless SYNC');
      this.delay = server.platform.timers.after(remainingMs, () => {
        this.delay = null;
        server.beginTurn();
        requestCheck();
      });
    }
    return true;
  }

  private begin(group: readonly ReplicaSession[], plan: SnapshotPlan, toSockets: boolean): void {
    const { server, translated } = this.context;
    server.log.notice(`Starting BGSAVE for SYNC with target: ${toSockets ? 'replicas sockets' : 'disk'}`);
    const history = plan.isTranslated ? translated.open() : this.context.history;
    const position = plan.isTranslated ? translated.position : this.context.position();
    // The stream after the snapshot must begin with SELECT.
    history.stream.forgetSelection();
    if (toSockets) this.streamTo(group, plan, position, history);
    else this.saveFor(group, plan, position, history);
  }

  private saveFor(
    group: readonly ReplicaSession[],
    plan: SnapshotPlan,
    position: StreamPosition | null,
    history: History,
  ): void {
    const { offset } = history;
    const snapshot: CurrentSnapshot = { kind: 'file', offset, plan, job: null };
    this.snapshot = snapshot;
    snapshot.job = this.context.source.saveFile(plan, position, (error) => this.onSaved(snapshot, error));
    for (const session of group)
      this.announce(session, history, offset, openCursor(session, history, offset));
  }

  private streamTo(
    group: readonly ReplicaSession[],
    plan: SnapshotPlan,
    position: StreamPosition | null,
    history: History,
  ): void {
    const { server, source } = this.context;
    const mark = server.platform.random.hex(MARK_HEX_DIGITS);
    const senders = new Map<ReplicaSession, StreamedSnapshotSender>();
    const snapshot: CurrentSnapshot = { kind: 'sockets', senders, job: null, complete: false, paused: false };
    this.snapshot = snapshot;
    const { filter } = group[0].options;
    snapshot.job = source.stream(plan, position, filter, {
      onBytes: (bytes, release) => {
        let unsent = senders.size;
        const onSent = (): void => {
          if (--unsent === 0) release();
        };
        for (const sender of [...senders.values()]) sender.send(bytes, onSent);
        this.applyBackpressure(snapshot);
      },
      onEnd: (error) => this.onStreamed(snapshot, mark, error),
    });
    server.log.notice(`Background RDB transfer started by pid ${server.platform.processes.pid}`);
    for (const session of group) {
      const sender = new StreamedSnapshotSender(session, () => this.applyBackpressure(snapshot));
      senders.set(session, sender);
      this.announce(session, history, history.offset, openCursor(session, history, history.offset), sender);
      sender.send(Buffer.from(`$EOF:${mark}\r\n`, 'latin1'));
    }
  }

  /** Replies to a replica with the replication id and the offset of its snapshot. */
  private announce(
    session: ReplicaSession,
    history: History,
    offset: Offset,
    cursor: BacklogCursor | null,
    sender: StreamedSnapshotSender | null = null,
  ): void {
    session.state = { kind: 'snapshot', sender, cursor };
    if (cursor !== null) session.history = history;
    if (session.isLegacy) return;
    const { replid } = history.identity;
    const interleaves = cursor !== null && session.options.supportsInterleaving;
    const form = interleaves ? ` ${INTERLEAVING_CAPABILITY}` : '';
    session.send(Buffer.from(`+FULLRESYNC ${replid} ${offset}${form}\r\n`, 'latin1'));
    session.isInterleaving = interleaves;
  }

  /** Lets a replica share the snapshot that is being saved, if a replica with compatible options already does. */
  private join(session: ReplicaSession, { offset, plan }: CurrentSnapshot & { kind: 'file' }): boolean {
    const { history } = this.context;
    const { options, kind } = session;
    if (!isSamePlan(plan, this.planFor(session)) || history.stream.barriers.after(kind, offset) !== null)
      return false;
    for (const other of this.receivers()) {
      if (other.state.kind !== 'snapshot' || other === session) continue;
      const theirs = other.options;
      const { cursor } = other.state;
      if (theirs.supportsEof && !options.supportsEof) continue;
      if (theirs.supportsPsync2 && !options.supportsPsync2) continue;
      if (!options.filter.data || !options.filter.functions) continue;
      // The backlog does not keep the bytes that the other replica has already received interleaved with the snapshot.
      const isKept = cursor !== null && (history.stream.backlog?.first ?? Infinity) <= offset + 1;
      if (!isKept && !options.snapshotOnly) continue;
      history.stream.forgetSelection();
      this.announce(session, history, offset, openCursor(session, history, offset));
      return true;
    }
    return false;
  }

  private receivers(): ReplicaSession[] {
    return this.context.replicas.receivers.filter((session) => session.state.kind === 'snapshot');
  }

  private onSaved(snapshot: CurrentSnapshot, error: Error | null): void {
    if (this.snapshot !== snapshot) return;
    const { server, source } = this.context;
    const sessions = this.receivers();
    this.end();
    this.removesFile = error === null && server.config.values['rdb-del-sync-files'];
    for (const session of sessions) {
      if (session.state.kind !== 'snapshot') continue;
      if (error !== null) {
        server.log.warning('SYNC failed. BGSAVE child returned an error');
        session.client.close();
        continue;
      }
      const sender = new SnapshotFileSender(session, server.platform, source.filePath, (problem) => {
        if (problem === null) {
          this.goOnline(session, false);
          return;
        }
        server.log.warning(`Read error sending DB to replica: ${problem.message}`);
        session.client.close();
      });
      session.state = { kind: 'bulk', sender, cursor: session.state.cursor };
    }
  }

  private onStreamed(
    snapshot: CurrentSnapshot & { kind: 'sockets' },
    mark: string,
    error: Error | null,
  ): void {
    if (this.snapshot !== snapshot) return;
    const { server } = this.context;
    snapshot.complete = true;
    if (error !== null) {
      server.log.warning(`SYNC failed. BGSAVE child returned an error: ${error.message}`);
      this.end();
      for (const session of [...snapshot.senders.keys()]) session.client.close();
      return;
    }
    server.log.notice(
      `Diskless rdb transfer, done reading from pipe, ${snapshot.senders.size} replicas still up.`,
    );
    this.end();
    for (const [session, sender] of [...snapshot.senders]) {
      sender.send(Buffer.from(mark, 'latin1'), () => {
        if (session.client.closed) return;
        server.log.notice(
          `Streamed RDB transfer with replica ${session.name} succeeded (socket). ` +
            'Waiting for REPLCONF ACK from replica to enable streaming',
        );
        this.goOnline(session, true);
      });
    }
  }

  /** The replica has the snapshot and gets the stream now. With `rdb-only` it is disconnected instead. */
  private goOnline(session: ReplicaSession, afterAck: boolean): void {
    const { state } = session;
    if (state.kind !== 'snapshot' && state.kind !== 'bulk') return;
    const { server, onOnline } = this.context;
    if (state.cursor === null) {
      server.log.notice(
        `RDB transfer completed, rdb only replica (${session.name}) should be disconnected asap`,
      );
      session.client.closeAfterReply = true;
      session.connection.end();
      return;
    }
    session.goOnline(state.cursor, afterAck, server.steadyClock.nowMs());
    server.log.notice(`Synchronization with replica ${session.name} succeeded`);
    onOnline();
    session.pump();
  }

  /** Pauses the snapshot while replicas are slow, and resumes it when they have caught up. */
  private applyBackpressure(snapshot: CurrentSnapshot & { kind: 'sockets' }): void {
    if (snapshot.job === null || snapshot.complete) return;
    let minQueuedBytes = Infinity;
    let maxQueuedBytes = 0;
    for (const { queuedBytes } of snapshot.senders.values()) {
      minQueuedBytes = Math.min(minQueuedBytes, queuedBytes);
      maxQueuedBytes = Math.max(maxQueuedBytes, queuedBytes);
    }
    const { snapshotQueuedBytes, snapshotLaggingBytes } = this.context.server.knobs;
    const shouldPause =
      maxQueuedBytes > snapshotLaggingBytes ||
      (minQueuedBytes > snapshotQueuedBytes && snapshot.senders.size > 0);
    if (shouldPause === snapshot.paused) return;
    snapshot.paused = shouldPause;
    if (shouldPause) snapshot.job.pause();
    else snapshot.job.resume();
  }

  /** Removes the RDB file after it was sent to all replicas, unless persistence is enabled. */
  private removeFileIfUnused(): void {
    const { server, replicas, source } = this.context;
    const { values } = server.config;
    if (this.snapshot?.kind === 'file' || replicas.receivers.some(({ state }) => state.kind === 'bulk'))
      return;
    this.removesFile = false;
    if (values.save.length > 0 || values.appendonly) return;
    server.log.notice('Removing the RDB file used to feed replicas in a persistence-less instance');
    server.platform.disk.unlink(source.filePath, () => undefined);
  }

  private refuse(session: ReplicaSession, errorText: string): void {
    session.isStopped = true;
    session.send(Buffer.from(`-${errorText}\r\n`, 'latin1'));
    session.client.closeAfterReply = true;
    session.connection.end();
  }

  private end(): void {
    this.snapshot = null;
    // Further replicas may have connected in the meantime.
    this.context.requestCheck();
  }
}

/** A cursor for the stream after an offset; null for a replica that wants only the snapshot. */
function openCursor({ options }: ReplicaSession, { stream }: History, offset: Offset): BacklogCursor | null {
  return options.snapshotOnly ? null : (stream.backlog?.open(advance(offset, 1)) ?? null);
}
