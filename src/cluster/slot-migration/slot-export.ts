/**
 * The source's side of one atomic slot migration. It makes no decisions: it turns what happens into events for export-state.ts, and
 * performs the resulting actions.
 */
import { MAX_STRING_BYTES } from '../../base/resp/string-limits.js';
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import { maxEpoch } from '../rules/slot-claims.js';
import type { KnownNode } from '../view/node.js';
import type { SlotSet } from '../view/slots.js';
import {
  epochToGrant,
  isOver,
  nextExportStep,
  type ExportAction,
  type ExportEvent,
  type ExportState,
} from './export-state.js';
import { TargetNodeLink, type ImportLinkOwner } from './target-node-link.js';
import type { MigrationEntry, MigrationDependencies } from './migration-types.js';
import { SnapshotPacer, MAX_PENDING_PROGRESS_CHECKS } from './snapshot-pacer.js';
import { OwnershipTransferResolver, type OutcomeListener } from './ownership-transfer-resolver.js';
import { formatProgress } from './progress-text.js';
import type { PendingOwnershipTransfer } from './pending-ownership-transfer.js';
import { SlotStream } from './slot-stream.js';
import { WritePause } from './write-pause.js';

/** The migration fails when the target is so slow that this many bytes are waiting for it. */
const MAX_BACKLOG_BYTES = 256 * 1024 * 1024;
/** Writes are paused once at most this much was sent during a progress check. The threshold doubles with each check. */
const INITIAL_PAUSE_LAG_BYTES = 64 * 1024;
/** How long writes may stay paused for the target. After that they resume, and the pause is attempted again. */
const MAX_PAUSE_MS = 1000;
const MAX_PAUSES = 5;
const PROGRESS_CHECK_INTERVAL_MS = 1000;

export class SlotExport implements ImportLinkOwner, OutcomeListener {
  state: ExportState = 'connecting';
  private link: TargetNodeLink | null = null;
  private stream: SlotStream | null = null;
  private isScheduled = false;
  /** The longest argument that the target accepts from this node. */
  private targetLimitBytes = MAX_STRING_BYTES;
  private readonly pace: SnapshotPacer;
  private progressRequestedAtMs = 0;
  private pendingProgressChecks = 0;
  private epoch: Epoch | null = null;
  private readonly localShardId: string;
  private pauseLagBytes = INITIAL_PAUSE_LAG_BYTES;
  private readonly pause: WritePause;
  private pauses = 0;
  private search: OwnershipTransferResolver | null = null;
  private cancelGrant: (() => void) | null = null;

  constructor(
    private readonly dependencies: MigrationDependencies,
    private readonly recordedGrant: PendingOwnershipTransfer,
    readonly entry: MigrationEntry,
    readonly slots: SlotSet,
    private readonly target: KnownNode,
    private readonly onOver: (job: SlotExport) => void,
  ) {
    this.localShardId = dependencies.context.view.myself.shardId;
    this.pause = new WritePause(dependencies.server);
    this.pace = new SnapshotPacer(dependencies.server);
  }

  begin(): void {
    const { server, context } = this.dependencies;
    const { target, entry } = this;
    this.changed();
    this.progressRequestedAtMs = context.nowMs;
    context.log.notice(`Moving slots ${entry.ranges} to ${target.id}.`);
    this.link = new TargetNodeLink(server, target, this);
  }

  /** Cancels the migration, unless the slots have already been granted. */
  cancel(): void {
    this.handle('cancel', 'cancelled by CLUSTER CANCELSLOTMIGRATIONS');
  }

  /** Ends the migration, because this node stops or has another role. */
  abandon(reason: string): void {
    if (!isOver(this.state)) this.finish('failed', reason, false);
  }

  private get isGranted(): boolean {
    return this.state === 'failover-granted';
  }

  get grantedEpoch(): Epoch | null {
    return this.isGranted ? this.epoch : null;
  }

  /** Notices that granted slots have another owner. Called at the end of each turn. */
  check(): void {
    if (!this.isGranted) return;
    const { view } = this.dependencies.context;
    const { myself } = view;
    if (this.slots.isSubsetOf(myself.slots)) return;
    // A replica that has replaced this master inherits the grant.
    const owner = view.ownerOf(this.slots.difference(myself.slots).first!);
    if (owner?.shardId !== this.localShardId) this.handle('taken');
  }

  /** Called ten times a second. */
  tick(): void {
    if (this.isGranted) {
      this.check();
      if (this.isGranted) this.search?.tick();
      return;
    }
    if (isOver(this.state) || this.endIfImpossible()) return;
    const { nowMs, values } = this.dependencies.context;
    const { stream, entry, link } = this;
    const lastContactMs = link?.lastContactMs ?? 0;
    entry.lastContactMs = lastContactMs;
    if (stream !== null) entry.message = formatProgress({ slots: stream.slotsSent, keys: stream.keysSent });
    if (this.state === 'waiting-to-pause') this.tryToPause();
    if (this.state === 'failover-paused' && this.pause.elapsedMs > MAX_PAUSE_MS) this.endLongPause();
    if (nowMs - Math.max(lastContactMs, this.progressRequestedAtMs) > values['repl-timeout'] * 1000)
      this.fail('the target made no progress in time');
    else if (nowMs - this.progressRequestedAtMs > PROGRESS_CHECK_INTERVAL_MS) this.requestProgress();
  }

  onReady(): void {
    const { name, ranges } = this.entry;
    const { myself } = this.dependencies.context.view;
    this.link?.sendStep(['LIMIT'], (reply) => {
      if (typeof reply === 'number') this.targetLimitBytes = reply;
    });
    this.link?.sendStep(['BEGIN', name, myself.id, ...ranges.split(' ')], () => this.handle('accepted'));
  }

  onRefused(text: string): void {
    // Other errors, such as UNCONFIRMED, leave open whether a successor of the target takes the slots.
    if (this.isGranted && !text.startsWith('ERR ')) return;
    this.handle(this.isGranted ? 'not-taken' : 'failure', `the target refused: ${text}`);
  }

  onLost(): void {
    this.link = null;
    this.handle('link-lost', 'the connection to the target was lost');
  }

  onDrain(): void {
    this.schedule();
  }

  /** The target has the slots. Its claim may still be on the way over the bus. */
  onTaken(owner: KnownNode, epoch: Epoch): void {
    const { context, ownership, scheduler } = this.dependencies;
    if (context.view.usesShardElections) ownership.concede(this.slots, owner);
    const slots = owner.slots.copy();
    slots.addAll(this.slots);
    ownership.handleUpdate({ type: 'update', owner: owner.id, configEpoch: epoch, slots: slots.bitmap });
    scheduler.wake();
    this.check();
  }

  /** Keeps the slots, and raises the epoch above the granted one, so that no later claim of the target can win. */
  onNotTaken(reason: string): void {
    // The new epoch could also outbid a replica that is replacing this master, so only a leader proceeds. The queries continue meanwhile.
    if (!this.dependencies.replication.group.isLeading) return;
    this.handle('not-taken', reason);
    this.dependencies.ownership.raiseEpoch();
    this.dependencies.scheduler.wake();
  }

  private handle(event: ExportEvent, message = ''): void {
    const step = nextExportStep(this.state, event);
    if (step === null) return;
    if (step.action === 'end') {
      this.finish(step.state, message, true);
      return;
    }
    this.state = step.state;
    this.changed();
    this.perform(step.action);
  }

  private fail(reason: string): void {
    this.handle('failure', reason);
  }

  private perform(action: Exclude<ExportAction, 'end'>): void {
    const { server, slotIndex, context } = this.dependencies;
    switch (action) {
      case 'send-snapshot': {
        const write = (bytes: Buffer): boolean => this.link?.write(bytes) === true;
        this.stream = new SlotStream(server, slotIndex, this.slots, write, () => this.schedule());
        this.stream.maxArgumentBytes = this.targetLimitBytes;
        this.schedule();
        return;
      }
      case 'ask-progress':
        this.requestProgress();
        return;
      case 'wait-for-pausable':
        this.tryToPause();
        return;
      case 'pause':
        this.pauseWrites();
        return;
      case 'resume':
        this.pause.end();
        this.requestProgress();
        return;
      case 'ask-outcome':
        this.search?.skipTimeLimit();
        context.log.warning(
          'The connection broke after slots were granted. Asking whether the target has them.',
        );
        return;
      case 'nothing':
        return;
    }
  }

  /** Schedules the next batch of the snapshot, and the collected changes, for the end of this turn. */
  private schedule(): void {
    if (this.isScheduled || isOver(this.state)) return;
    this.isScheduled = true;
    this.dependencies.server.platform.timers.endOfTurn(this.pump);
  }

  private readonly pump = (): void => {
    this.isScheduled = false;
    const { stream, link, dependencies } = this;
    if (stream === null || link === null || isOver(this.state)) return;
    if (dependencies.server.suspension.isActive) {
      // A slow script is changing values and propagates its writes only at its end, so the target would get them twice.
      this.isScheduled = true;
      dependencies.server.suspension.afterwards(() =>
        dependencies.server.platform.timers.endOfTurn(this.pump),
      );
      return;
    }
    dependencies.server.beginTurn();
    if (link.unwrittenBytes > MAX_BACKLOG_BYTES) {
      this.fail('the target is too slow for the writes of the clients');
    } else if (this.state === 'snapshotting' && link.unwrittenBytes === 0 && this.mayRequestProgress) {
      this.sendBatch(stream);
    } else {
      stream.flush();
    }
    dependencies.server.scheduleTurnEnd();
  };

  private sendBatch(stream: SlotStream): void {
    for (let slices = this.pace.nextSlices(); slices > 0; slices--) {
      if (stream.slice()) continue;
      this.handle('snapshot-sent');
      return;
    }
    if (stream.isAtCommandBoundary && this.pace.shouldCheckProgress()) this.requestProgress();
    if (this.mayRequestProgress) this.schedule();
  }

  private get mayRequestProgress(): boolean {
    return this.pendingProgressChecks < (this.state === 'snapshotting' ? MAX_PENDING_PROGRESS_CHECKS : 1);
  }

  /** Asks the target for its progress, and pauses writes once it has nearly caught up. */
  private requestProgress(): void {
    const { stream } = this;
    if (stream === null || !this.mayRequestProgress || !stream.isAtCommandBoundary) return;
    stream.flush();
    const sentBytes = stream.totalBytes;
    this.pendingProgressChecks++;
    this.progressRequestedAtMs = this.dependencies.context.nowMs;
    this.link?.sendStep(['CONFIRM', String(sentBytes)], () => {
      this.pendingProgressChecks--;
      if (this.state === 'snapshotting') this.schedule();
      if (this.state !== 'replicating') return;
      if (stream.totalBytes - sentBytes <= this.pauseLagBytes) {
        this.handle('close-behind');
        return;
      }
      this.pauseLagBytes *= 2;
      this.requestProgress();
    });
  }

  /** Pauses writes once other pauses, scripts and failovers have ended, so that nothing changes the dataset afterwards. */
  private tryToPause(): void {
    const { pause, suspension, dispatcher } = this.dependencies.server;
    if (pause.isActive || suspension.isActive || dispatcher.isExecuting) return;
    this.handle('pausable');
  }

  private pauseWrites(): void {
    const number = ++this.pauses;
    this.pause.begin();
    this.stream?.flush();
    this.link?.sendStep(['PREPARE'], (reply) => {
      const epoch = parseEpoch(String(reply));
      if (this.state !== 'failover-paused' || number !== this.pauses) return;
      if (epoch === null) this.fail('the target sent an invalid epoch');
      else this.grant(epoch);
    });
  }

  private endLongPause(): void {
    if (this.pauses === MAX_PAUSES) this.fail('the target did not get the last changes in time');
    else this.handle('pause-over');
  }

  /** @param known the greatest epoch that the target knows */
  private grant(known: Epoch): void {
    const { view } = this.dependencies.context;
    if (this.endIfImpossible()) return;
    view.ledger.observe(known);
    view.ledger.observe(maxEpoch(view));
    const epoch = epochToGrant(view.currentEpoch, view.myself.id, this.target.id);
    if (epoch === null) return this.fail('no configuration epoch is left');
    view.ledger.observe(epoch);
    this.epoch = epoch;
    this.search = new OwnershipTransferResolver(this.dependencies, this.entry, this.target, this);
    this.handle('prepared');
    this.pause.extendToReads(MAX_PAUSE_MS, () => {
      // Resume the clients of other slots. The granted slots are not served until their owner is known.
      view.slotsInDoubt = this.slots;
      this.pause.end();
    });
    this.recordedGrant.begin(this.entry);
    this.cancelGrant = this.dependencies.commitWaiter.after(() =>
      this.link?.sendStep(['TAKE', String(epoch)], () => this.onTaken(this.target, epoch)),
    );
  }

  /** @param isSettled false if it is not known who has the granted slots */
  private finish(state: ExportState, message: string, isSettled: boolean): void {
    const { view, log } = this.dependencies.context;
    const { entry, stream, slots, pause } = this;
    this.state = state;
    entry.message = message;
    this.changed();
    stream?.close();
    this.link?.close();
    this.link = null;
    this.search?.close();
    this.cancelGrant?.();
    if (isSettled && this.epoch !== null && view.myself.isMaster) this.recordedGrant.settle();
    if (view.slotsInDoubt === slots) view.slotsInDoubt = null;
    pause.end();
    if (state === 'success') {
      const tookMs = entry.changedMs - entry.createdMs;
      log.notice(
        `Moved slots ${entry.ranges} to ${entry.targetId} in ${tookMs} ms: ${stream?.keysSent ?? 0} keys, ` +
          `${stream?.totalBytes ?? 0} bytes. Clients waited for ${pause.waitedMs} ms.`,
      );
    } else {
      log.warning(`Slots ${entry.ranges} were not moved to ${entry.targetId}: ${message}.`);
    }
    this.onOver(this);
  }

  /** Returns whether the migration has ended. */
  private endIfImpossible(): boolean {
    const blocker = this.blocker();
    if (blocker !== null) this.fail(blocker);
    return blocker !== null;
  }

  private blocker(): string | null {
    const { context, manualFailover } = this.dependencies;
    const { view } = context;
    const { target, stream } = this;
    if (!view.myself.isMaster) return 'this node is not a master any more';
    if (manualFailover.successor !== null) return 'a replica is taking over from this node';
    if (view.find(target.id) !== target || !target.isMaster) return 'the target is not a master any more';
    if (target.health === 'failed') return 'the target has failed';
    if (stream?.isBroken === true) return 'the dataset was emptied or replaced';
    const foreign = this.slots.difference(view.myself.slots).first;
    if (foreign !== null) return `slot ${foreign} belongs to another node`;
    for (const slot of view.migratingTo.keys()) {
      if (this.slots.has(slot)) return `slot ${slot} is in state migrating`;
    }
    return null;
  }

  private changed(): void {
    this.entry.state = this.state;
    this.entry.changedMs = this.dependencies.context.nowMs;
  }
}
