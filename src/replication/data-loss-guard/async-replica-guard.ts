/**
 * The guard of a replica outside a durable group: it refuses a master that has lost data for at most one window, saves what a full
 * resynchronization discards, and then follows as Redis does.
 *
 *     following -> refusing -> conceded -> saving -> secured -> following
 *         |                       ^          |
 *         +---------> saving      +-- cannot-save
 *
 * A failed save returns to the state in which it began. Only a routine file is given up, and only on a full disk, because the rejoin after
 * an ordinary failover must not need more space than in Redis.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { SaveReason } from '../../engine/persistence/rescued-files/kinds.js';
import { historyOf, sharedPoint } from '../dataset/histories.js';
import { WINDOW_MS } from '../../failover/restart-window.js';
import { isReplaceable, withEarlierReport } from '../dataset/restart-window.js';
import { serverFactsIn, type ServerFacts } from '../dataset/server-facts.js';
import type { MasterVerdict } from '../replica/handshake.js';
import type { AnnouncedPosition } from '../replica/snapshot-transfer.js';
import { FailoverRequest } from './failover-request.js';
import { SAVE_RETRY_MS, type Blockage, type GuardContext } from './guard-context.js';
import { hasAsyncGuards, type LocalDataset, type ReplicaSave } from './local-dataset.js';
import { discardOf, type Assignment, type Discard, type Origin } from './resync-verdict.js';

/** The offset that stands for the entire dataset. */
const ALL_DATA = -1;

/** `conceded`: the master has lost data and stays. `error` is that of the last attempt to save this server's data. */
interface Unsecured {
  readonly kind: 'following' | 'conceded';
  readonly error: string | null;
}

type State =
  | Unsecured
  | { readonly kind: 'refusing'; readonly reason: string; readonly untilMs: number }
  | { readonly kind: 'saving'; readonly error: string | null }
  | { readonly kind: 'cannot-save'; readonly error: string; readonly next: Unsecured; readonly timer: Timer }
  /** The writes after this offset are in a file or on a live master, or need no file. */
  | { readonly kind: 'secured'; readonly reason: SaveReason; readonly afterOffset: number };

const FOLLOWING: State = { kind: 'following', error: null };
/** The data are discarded without a file, by this server's settings. */
const SKIPPED: State = { kind: 'secured', reason: 'lost', afterOffset: ALL_DATA };
const NO_FILE =
  'This replica discards its data without a file, because it is a cache or writes none to disk.';
/** The facts of a master that denies INFO. */
const UNKNOWN_MASTER = serverFactsIn(new Map());

export class AsyncReplicaGuard {
  /** There is evidence that the group has keys, and that this replica has none of them. As the master it would erase them. */
  lacksDataset = false;
  private state = FOLLOWING;
  private origin: Origin = 'local';
  private assignment: Assignment = 'same';
  /** The master from which this process has had the stream, and when that ended. */
  private source: { readonly runId: string | undefined; endedMs: number } | null = null;
  /** The latest report of a master. */
  private master: { readonly facts: ServerFacts; readonly atMs: number } | null = null;
  private readonly failover: FailoverRequest;

  constructor(
    private readonly context: GuardContext,
    private readonly dataset: LocalDataset,
  ) {
    const { server } = context;
    this.failover = new FailoverRequest(server);
    server.closeListeners.push(() => this.enter(FOLLOWING));
    server.config.follow(['data-loss-guards', 'min-replicas-to-acknowledge'], () => {
      if (hasAsyncGuards(server) || this.state === FOLLOWING) return;
      this.enter(FOLLOWING);
      context.onIdle();
    });
    // A synchronization that began while the server wrote no data to disk has skipped its file.
    server.config.follow(['appendonly', 'save'], () => {
      if (this.state === SKIPPED && this.savesFiles && !server.persistenceStatus.isDatasetLost) {
        this.enter(FOLLOWING);
        context.reconnect();
      }
    });
  }

  get isRefusing(): boolean {
    return this.state.kind === 'refusing';
  }

  /** The link must not connect, because each attempt to synchronize may cost the master a snapshot. */
  get holdsLink(): boolean {
    return this.state.kind === 'saving' || this.state.kind === 'cannot-save';
  }

  get blockage(): Blockage | null {
    const { state } = this;
    if (state.kind === 'refusing') return { kind: 'lost-history', reason: refusalText(state.reason) };
    return 'error' in state && state.error !== null
      ? { kind: 'cannot-save', reason: errorText(state.error) }
      : null;
  }

  /** @param hadKeys this server's group had keys when its previous process ended */
  onStarted(save: ReplicaSave, hadKeys: boolean): void {
    const { server, persistence } = this.context;
    if (server.role === 'master') return;
    this.origin = this.persists || save !== null ? 'copy' : 'leftover';
    // An empty snapshot may be older than all data. An empty AOF shows that they were deleted.
    this.lacksDataset = hadKeys && server.keyspace.size === 0 && !persistence.hasFoundLog;
  }

  /** @param assignment `same` if the present master has moved to another address */
  onAssigned(assignment: Assignment): void {
    const { state, context } = this;
    if (this.origin === 'local' && context.history.stream.backlog !== null) this.origin = 'former-master';
    if (assignment === 'same') return;
    this.assignment = assignment;
    this.master = null;
    if (state.kind === 'refusing')
      this.enter(assignment === 'operator' ? { kind: 'conceded', error: null } : FOLLOWING);
    else if (state.kind === 'cannot-save') this.enter(state.next);
  }

  /** This cluster node moves to another shard, and the master that it leaves is alive. */
  onLeftLiveMaster(): void {
    this.enter({ kind: 'secured', reason: 'lost', afterOffset: ALL_DATA });
  }

  onStreamEnded(lastStreamMs: number): void {
    if (this.source !== null) this.source.endedMs = lastStreamMs;
  }

  onSynchronized(): void {
    const facts = this.master?.facts;
    this.source = { runId: facts?.isMaster === true ? facts.runId : undefined, endedMs: Infinity };
    this.origin = 'copy';
    this.assignment = 'same';
  }

  onPromoted(): void {
    this.origin = 'local';
    this.source = null;
  }

  /** The dataset is considered complete and up to date: it was synchronized or reloaded, or this server was promoted. */
  onDatasetAccepted(): void {
    this.lacksDataset = false;
    this.enter(FOLLOWING);
  }

  /** Judges the master of a new handshake. @param report null if it reports nothing */
  onReport(report: ServerFacts | null): MasterVerdict {
    const { server } = this.context;
    const nowMs = server.steadyNowMs;
    const { facts: earlier = null, atMs = 0 } = this.master ?? {};
    const master = withEarlierReport(report ?? UNKNOWN_MASTER, earlier, nowMs - atMs);
    this.master = { facts: master, atMs: nowMs };
    if (master.isLoading) return { kind: 'wait' };
    const discard = this.discardBy(master);
    this.decideRefusal(master, discard);
    const { state, source } = this;
    if (state.kind === 'refusing') {
      this.failover.renew(this.context.sentinels(), [master.runId, source?.runId]);
      return { kind: 'refuse', reason: refusalText(state.reason) };
    }
    if (report !== null) this.judgeOwnData(report);
    // Only a replica that has kept running can tell that the master has lost nothing, because another one may be stale itself.
    return { kind: master.isHeld && discard === null && source !== null ? 'confirm' : 'follow' };
  }

  /** Whether the data are being saved before PSYNC. A replica as the source may be about to change, so that waits for its snapshot. */
  postponesSync(): boolean {
    const master = this.master?.facts;
    return master?.isMaster === true && !master.isHeld && !this.secure(this.discardBy(master));
  }

  /** Whether the snapshot that the master has announced may replace the dataset now. If not, the link connects again later. */
  allowsReplacement(position: AnnouncedPosition): boolean {
    const master = this.master?.facts ?? UNKNOWN_MASTER;
    const announced = historyOf(position?.replid, (position?.offset ?? 0) + 1);
    const isAdvance = master.histories.length === 0 || master.histories[0].replid === position?.replid;
    const histories = isAdvance ? [...announced, ...master.histories.slice(1)] : master.histories;
    return this.secure(this.discardBy({ ...master, histories }));
  }

  private discardBy(master: ServerFacts): Discard | null {
    const { server, hasOtherShardData } = this.context;
    const backlogTtlMs = 1000 * server.config.values['repl-backlog-ttl'] || Infinity;
    const wasStreaming = server.steadyNowMs - (this.source?.endedMs ?? -Infinity) < backlogTtlMs;
    const local = { ...this.dataset.facts, runId: this.source?.runId, wasStreaming };
    return discardOf(local, this.origin, hasOtherShardData() ? 'operator' : this.assignment, master);
  }

  private judgeOwnData({ keyCount, histories }: ServerFacts): void {
    const local = this.dataset.facts;
    const isNew = this.source === null && (local.keyCount === 0 || this.origin === 'local');
    const lacksAll = this.lacksDataset || (isNew && sharedPoint(local.histories, histories) === null);
    this.lacksDataset = keyCount > 0 && lacksAll;
  }

  /** A refusal goes on if the master restarts again, because that brings no lost write back. */
  private decideRefusal(master: ServerFacts, discard: Discard | null): void {
    const { state, context } = this;
    const { steadyNowMs: nowMs, log } = context.server;
    if (discard === null) return this.enter(FOLLOWING);
    if (state.kind === 'refusing') {
      if (!master.isMaster || master.isPromoted === true) return this.enter(FOLLOWING);
      if (nowMs < state.untilMs && isReplaceable(master)) return;
      log.warning('No failover has come in time, so this replica follows the master that has lost data.');
      return this.enter({ kind: 'conceded', error: null });
    }
    const hasConceded = state.kind === 'secured' ? state.reason === 'lost' : state.kind !== 'following';
    if (discard.refusal === null || hasConceded) return;
    this.enter({ kind: 'refusing', reason: discard.refusal, untilMs: nowMs + WINDOW_MS });
    context.onRefused();
  }

  /** Returns whether the data may be discarded now. If not, they are being saved. */
  private secure(discard: Discard | null): boolean {
    const { state, context } = this;
    if (discard === null) return true;
    if (this.holdsLink) return false;
    const reason = state.kind === 'conceded' ? 'lost' : discard.reason;
    const isSecured = state.kind === 'secured' && state.afterOffset <= (discard.shared?.offset ?? ALL_DATA);
    if (isSecured && (state.reason === 'lost' || reason !== 'lost')) return true;
    if (this.savesFiles) {
      this.save(reason, discard, 'error' in state ? state.error : null);
      return false;
    }
    if (reason === 'lost') context.server.log.warning(NO_FILE);
    this.enter(SKIPPED);
    return true;
  }

  private save(reason: SaveReason, { shared }: Discard, lastError: string | null): void {
    const { server, persistence, onIdle } = this.context;
    const saving: State = { kind: 'saving', error: lastError };
    this.enter(saving);
    const end = (afterOffset: number, error: string | null, isDiskFull = false): void => {
      // After a promotion the file may lack writes.
      if (this.state !== saving) return;
      server.beginTurn();
      if (error !== null && (reason === 'lost' || !isDiskFull))
        return this.retryLater(reason, error, lastError === null);
      if (error !== null) server.log.warning(`${error}. They are discarded, as in Redis.`);
      this.enter({ kind: 'secured', reason, afterOffset });
      onIdle();
    };
    const saveSnapshot = (): void =>
      persistence.rescuedFiles.saveSnapshot(reason, (error, isDiskFull) => end(ALL_DATA, error, isDiskFull));
    const tail = shared === null || reason === 'unknown' ? null : this.dataset.tailAfter(shared);
    if (shared === null || reason === 'unknown' || tail === null) return saveSnapshot();
    persistence.rescuedFiles.saveTail(reason, tail, shared.offset, (error) => {
      if (error === null || this.state !== saving) return end(shared.offset, null);
      if (lastError === null)
        server.log.notice(`Saving all data, because the last writes cannot be copied. ${error}`);
      saveSnapshot();
    });
  }

  private retryLater(reason: SaveReason, error: string, isFirst: boolean): void {
    const { server, onIdle } = this.context;
    if (isFirst) server.log.warning(errorText(error));
    const next: Unsecured = { kind: reason === 'lost' ? 'conceded' : 'following', error };
    const timer = server.platform.timers.after(SAVE_RETRY_MS, () => {
      server.beginTurn();
      this.enter(next);
      onIdle();
    });
    this.enter({ kind: 'cannot-save', error, next, timer });
  }

  private enter(state: State): void {
    if (this.state.kind === 'cannot-save') this.state.timer.cancel();
    if (this.state.kind === 'refusing') this.failover.cancel();
    this.state = state;
  }

  private get persists(): boolean {
    const { save, appendonly } = this.context.server.config.values;
    return save.length > 0 || appendonly;
  }

  /** False for a cache that may evict any key, and for a server that writes no data to disk even during a synchronization. */
  private get savesFiles(): boolean {
    const { values } = this.context.server.config;
    const isCache = values.maxmemory > 0 && values['maxmemory-policy'].startsWith('allkeys-');
    return !isCache && (this.persists || values['repl-diskless-load'] === 'disabled');
  }
}

function refusalText(reason: string): string {
  return `${reason}. This replica keeps its data, and waits up to ${WINDOW_MS / 1000} seconds for a failover`;
}

function errorText(error: string): string {
  return `${error}. This server keeps them, and waits. To discard them, send CONFIG SET data-loss-guards no`;
}
