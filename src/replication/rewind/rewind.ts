/**
 * Rewinds a running replica of a durable group to the last position mark that its AOF shares with the master: it searches the AOF,
 * truncates it, and loads it again if data have changed since that mark. The link to the master is paused meanwhile, and then resumes from
 * there.
 *
 * From the truncation to the end of the load the server reports to candidates that it is loading, so that none mistakes it for a server
 * without their writes.
 */
import { RewindPoints, type PositionMark } from '../../failover/durable/rewind-points.js';
import type { LoadedDataset } from '../../failover/durable/server-facts.js';
import type { LoadedAof } from '../../engine/persistence/aof/aof-loader.js';
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import { discardDataset, type SnapshotLoadContext } from '../replica/dataset-replacement.js';
import type { HistoryQuery } from '../replica/handshake.js';
import { StartupRewind } from './startup-rewind.js';
import { describeTruncation, planRewind, type Truncation, type RewindPlan } from './rewind-plan.js';
import type { GroupStatus } from '../group/group-status.js';

/** This server as a member of its durable group. */
export interface RewindingMember {
  status(): GroupStatus;
  readonly hasSavedClaim: boolean;
  onReloaded(dataset: LoadedDataset | null, isIntact: boolean): void;
}

export interface RewindContext extends SnapshotLoadContext {
  readonly group: () => RewindingMember;
  /** The dataset stays, and is about to get another position. */
  readonly leavePosition: () => void;
  /**
   * The dataset is now that of the AOF.
   * @param position null if the AOF does not end with one
   */
  readonly adoptPosition: (position: StreamPosition | null) => void;
  /** The link may connect again. */
  readonly onIdle: () => void;
}

/** `unloaded`: the server has started without loading its AOF, and waits for a snapshot. */
type Stage = 'idle' | 'searching' | 'cutting' | 'loading' | 'unloaded';

export class Rewind {
  stage: Stage = 'idle';
  /** Called before the AOF is truncated, and when a start leaves it unloaded. */
  readonly listeners: (() => void)[] = [];
  /** The last search, and the term of the master for which it was made. */
  private last: { readonly term: string; readonly mustWait: boolean } | null = null;
  private positionAtStart: StreamPosition | null = null;

  constructor(private readonly context: RewindContext) {}

  get holdsLink(): boolean {
    return this.stage !== 'idle' && this.stage !== 'unloaded';
  }

  /** Whether the files have more data than the server can report now. */
  get hidesDataset(): boolean {
    return this.stage !== 'idle' && this.stage !== 'searching';
  }

  /** The last position of the log, while the server runs without having loaded it. */
  get unloadedPosition(): StreamPosition | null {
    return this.stage === 'unloaded' ? this.positionAtStart : null;
  }

  /**
   * Checks at startup whether the AOF must be rewound before it is loaded.
   * @param done gets false if the AOF is not to be loaded
   */
  beforeLoad(done: (loads: boolean) => void): void {
    const { server, persistence } = this.context;
    new StartupRewind(
      server,
      persistence,
      () => this.announce(),
      (unloaded) => {
        if (unloaded !== null) this.stage = 'unloaded';
        this.positionAtStart = unloaded;
        done(unloaded === null);
      },
    ).run();
  }

  onStarted(): void {
    const { persistence, detachReplicas } = this.context;
    if (this.stage !== 'unloaded') return;
    this.announce();
    detachReplicas();
    persistence.datasetLoss.begin();
    persistence.loading.begin(0, false);
  }

  /** The master may be gone, so the group may need the unloaded AOF after all. */
  onAttemptFailed(): void {
    if (this.stage !== 'unloaded') return;
    this.context.server.log.notice("The master's snapshot did not arrive. Loading the AOF.");
    this.emptyDataset();
    this.load(null);
  }

  onSynchronized(): void {
    this.last = null;
    if (this.stage !== 'unloaded') return;
    this.stage = 'idle';
    this.context.persistence.loading.end();
  }

  /** Null if this server could not rewind anyway. */
  historyQuery(position: PositionMark | null): HistoryQuery | null {
    if (!this.isPossible) return null;
    return {
      memberId: this.context.group().status().memberId,
      postponesSync: (reply) => {
        const offer = RewindPoints.parse(reply);
        return offer !== null && (position === null || !offer.resumesFrom(position)) && this.begin(offer);
      },
    };
  }

  /** A writable replica cannot rewind, because its AOF has writes that are in no history. */
  private get isPossible(): boolean {
    const { server, persistence } = this.context;
    const { record, hasDiskProblem } = this.context.group().status();
    const isReadOnly = server.role === 'replica' && server.config.values['replica-read-only'];
    return isReadOnly && record !== null && !hasDiskProblem && persistence.aof.hasDataset;
  }

  private isRequiredBy(offer: RewindPoints): boolean {
    const { record, promised, history } = this.context.group().status();
    return this.isPossible && offer.isValidFor(record?.group, promised) && offer.supersedes(history.term);
  }

  /** The rewind waits while an earlier durability claim may still be on disk, because the truncation could falsify that claim. */
  private get isReady(): boolean {
    const { suspension, shutdown } = this.context.server;
    return this.context.group().hasSavedClaim && !suspension.isActive && !shutdown.isInProgress;
  }

  /** Starts a rewind, or waits for one to become possible. Returns false if only a full resynchronization helps. */
  private begin(offer: RewindPoints): boolean {
    const { server, persistence } = this.context;
    const { aof, loading } = persistence;
    const last = this.last?.term === offer.storedTerm ? this.last : null;
    if (!this.isRequiredBy(offer) || last?.mustWait === false) return false;
    if (!this.isReady || (last !== null && offer.fields.isSettling)) return true;
    // Postpone an AOF rewrite, because its new base would contain the writes that must be dropped.
    aof.postponeRewrite();
    if (aof.rewrites.isRunning) return true;
    this.stage = 'searching';
    // No AOF rewrite begins while the server is loading.
    loading.begin(0, true);
    aof.settle((error) => {
      const { increments } = aof.directory.manifest;
      const { aofPosition } = server;
      const applyPlan = (plan: RewindPlan): void => {
        server.beginTurn();
        const areFilesSame =
          !aof.rewrites.isRunning &&
          aof.directory.manifest.increments === increments &&
          server.aofPosition === aofPosition;
        if (areFilesSame && this.isRequiredBy(offer) && this.isReady) this.applyPlan(offer, plan);
        else this.end();
      };
      if (error === null) planRewind(server, aof, offer, applyPlan);
      else applyPlan({ kind: 'barred', reason: error });
    });
    return true;
  }

  private applyPlan(offer: RewindPoints, plan: RewindPlan): void {
    this.last = { term: offer.storedTerm, mustWait: plan.kind === 'wait' };
    if (plan.kind === 'cut') return this.cut(plan);
    if ('reason' in plan)
      this.context.server.log.notice(`This server needs a full resynchronization: ${plan.reason}.`);
    this.end();
  }

  private cut(cut: Truncation): void {
    const { server, persistence, leavePosition } = this.context;
    const { aof } = persistence;
    const { point, tail, changesData } = cut;
    const resume = (error: string | null): void => {
      server.beginTurn();
      if (error !== null) server.log.warning(`The AOF cannot be truncated: ${error}`);
      // The AOF that opens next considers this offset as written.
      server.propagation.streamOffset = 0;
      if (changesData) return this.load(point.position, error === null);
      const finish = (): void => this.finish(point.position, datasetAt(point.position), true);
      if (error === null) aof.reopen(cut.end, finish);
      else finish();
    };
    server.log.notice(describeTruncation(cut));
    this.announce();
    this.stage = 'cutting';
    aof.close((error) =>
      server.platform.timers.endOfTurn(() => (error === null ? tail.cutOff(resume) : resume(error))),
    );
    if (changesData) this.emptyDataset();
    else leavePosition();
  }

  private announce(): void {
    for (const listener of this.listeners) listener();
  }

  private emptyDataset(): void {
    const { persistence } = this.context;
    discardDataset(this.context);
    persistence.snapshots.installFunctions([]);
    persistence.loading.begin(0, false);
  }

  /** @param mark the position that the AOF must reach for this server to stay intact */
  private load(mark: PositionMark | null, isDurable = true): void {
    const { server, persistence } = this.context;
    const { aof } = persistence;
    this.stage = 'loading';
    aof.loadAtStart((error, position) => {
      if (error !== null) server.log.warning(`The AOF cannot be reused: ${error}`);
      if (error !== null && position === null) {
        this.emptyDataset();
        return this.end();
      }
      if (!isDurable) aof.rewrites.schedule();
      const known = aof.lastLoadedPosition;
      const dataset = known && datasetAt(known, aof.loaded);
      this.finish(position, dataset, mark !== null && known !== null && known.offset >= mark.offset);
    });
  }

  private finish(position: StreamPosition | null, dataset: LoadedDataset | null, isIntact: boolean): void {
    const { server, persistence, adoptPosition, group } = this.context;
    server.beginTurn();
    adoptPosition(position);
    // An AOF that could not be opened is created anew.
    persistence.aof.resume();
    group().onReloaded(dataset, isIntact);
    this.end();
  }

  private end(): void {
    this.stage = 'idle';
    this.context.persistence.loading.end();
    this.context.onIdle();
  }
}

export function datasetAt({ replid, offset, term }: StreamPosition, aof?: LoadedAof): LoadedDataset {
  const { ending, isAhead } = aof?.kind === 'loaded' ? aof : ({ ending: 'mark', isAhead: false } as const);
  return { replicationId: replid, offset, term, ending, isAhead };
}
