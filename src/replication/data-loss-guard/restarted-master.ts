/**
 * A master's side of the window (dataset/restart-window.ts). While it may lack writes it replies LOADING, so that it acknowledges nothing
 * that a failover would discard.
 *
 *     unconfirmed -> serving -> settled
 *           |          |           ^
 *           +----> refused --------+
 *           |          |           |
 *           +----> demoted --------+
 */
import type { Timer } from '../../base/platform/platform.js';
import { LOADING } from '../../engine/persistence/loading.js';
import { revealsData } from '../../engine/server/clients/data-independent-replies.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/command-gates.js';
import type { Server } from '../../engine/server/server.js';
import { WINDOW_MS } from '../../failover/restart-window.js';
import type { StartFacts } from '../dataset/server-facts.js';
import { QUICK_RETRY_MS } from '../replica/retry-schedule.js';
import { announceChange } from '../switchover/sentinel-announcements.js';

/** The first replies about data wait this long, so that the replicas which have kept running are heard before them. */
const LISTENING_MS = 2 * QUICK_RETRY_MS;
const COMMANDS_OF_REPLICAS = ['ping', 'psync', 'sync'];

type State = 'unconfirmed' | 'serving' | 'refused' | 'demoted' | 'settled';

export interface RefusingReplica {
  readonly runId: string;
  readonly address: string;
  readonly port: number;
}

export class RestartedMaster {
  private state: State = 'settled';
  private timer: Timer | null = null;
  /** The dataset at the end of its load. Null before that. */
  private load: {
    readonly kind: StartFacts['loaded'];
    readonly atMs: number;
    readonly changeCount: number;
  } | null = null;
  private hasBeenReplica = false;
  /** By run id, because several replicas can have one address. */
  private readonly refusals = new Map<string, RefusingReplica & { readonly atMs: number }>();
  /** Unlike the gate of a real load it admits REPLICAOF, with which a failover ends. */
  private readonly gate: Gate = {
    rank: GateRank.Loading,
    refusal: (client, command, request) => {
      if (command.allowedWhileLoading && command.name !== 'exec') return null;
      const holdsReplica = this.isHeld && COMMANDS_OF_REPLICAS.includes(command.name);
      return holdsReplica || revealsData(client, command, request) ? LOADING : null;
    },
  };

  constructor(private readonly server: Server) {
    server.closeListeners.push(() => this.timer?.cancel());
  }

  get isHeld(): boolean {
    return this.state === 'unconfirmed' || this.state === 'refused';
  }

  /** Null while the dataset is being loaded. */
  get facts(): StartFacts | null {
    const { server, load, isHeld } = this;
    if (load === null) return null;
    return {
      loaded: load.kind,
      ageMs: server.steadyClock.nowMs() - load.atMs,
      hasWritten: server.keyspace.dirty !== load.changeCount,
      isPromoted: this.hasBeenReplica && server.role === 'master',
      isHeld,
    };
  }

  /** Sentinels must learn of these replicas from their master, because they may be the only ones that have the data. */
  get refusingReplicas(): RefusingReplica[] {
    for (const [runId, { atMs }] of this.refusals)
      if (this.server.steadyNowMs - atMs > WINDOW_MS) this.refusals.delete(runId);
    return [...this.refusals.values()];
  }

  onLoaded(hasFoundLog: boolean): void {
    const { keyspace, steadyClock, role } = this.server;
    const kind = keyspace.size === 0 ? 'nothing' : hasFoundLog ? 'log' : 'snapshot';
    this.load = { kind, atMs: steadyClock.nowMs(), changeCount: keyspace.dirty };
    this.hasBeenReplica = role === 'replica';
  }

  /** @param wasInGroup the server's files show that it was in a group, and not that it has all writes */
  openWindow(wasInGroup: boolean): void {
    const { platform, keyspace, log } = this.server;
    this.enter(wasInGroup ? 'unconfirmed' : 'serving');
    if (wasInGroup)
      log.warning(
        `This master may lack writes that its replicas have. It replies LOADING until one confirms its data, for at most ${WINDOW_MS / 1000} seconds.`,
      );
    // An empty master may have lost the trace of its group together with its data.
    if (wasInGroup || keyspace.size === 0) this.listenForReplicas();
    this.timer = platform.timers.after(WINDOW_MS, () => {
      if (this.isHeld)
        log.warning('The wait for replicas and a failover is over. This master serves the data that it has.');
      this.closeWindow();
    });
  }

  listenForReplicas(): void {
    const { pause } = this.server;
    pause.begin('listening for replicas', LISTENING_MS, true);
    pause.extendToReads('listening for replicas');
  }

  closeWindow(): void {
    this.timer?.cancel();
    this.timer = null;
    this.enter('settled');
    this.server.pause.end('listening for replicas');
  }

  /** A held master goes on refusing reads, because some clients take it for the master until their sentinel has learned of the failover. */
  onDemoted(): void {
    const { isHeld, state } = this;
    this.hasBeenReplica = true;
    this.refusals.clear();
    if (state === 'demoted') return;
    this.closeWindow();
    if (!isHeld) return;
    this.enter('demoted');
    this.timer = this.server.platform.timers.after(WINDOW_MS, () => this.closeWindow());
  }

  /** This server has synchronized, or was promoted. */
  onDatasetAccepted(): void {
    if (this.state === 'demoted') this.closeWindow();
  }

  onVerdict(verdict: 'confirm' | 'refuse', replica: RefusingReplica): void {
    const { server, state, refusals } = this;
    if (verdict === 'confirm') {
      if (state !== 'unconfirmed') return;
      server.log.notice(`The replica ${replica.address}:${replica.port} has confirmed this master's data.`);
      return this.enter('serving');
    }
    const isNew = this.refusingReplicas.every(({ runId }) => runId !== replica.runId);
    refusals.set(replica.runId, { ...replica, atMs: server.steadyNowMs });
    if (!isNew) return;
    server.log.warning(`The replica ${replica.address}:${replica.port} has writes that this master lacks.`);
    if (state === 'unconfirmed' || state === 'serving') this.enter('refused');
    announceChange(server.pubsub);
  }

  private enter(state: State): void {
    const { gates, persistenceStatus } = this.server;
    this.state = state;
    persistenceStatus.isDatasetInDoubt = this.isHeld;
    if (this.isHeld || state === 'demoted') gates.add(this.gate);
    else gates.remove(this.gate);
  }
}
