/**
 * CLUSTER FAILOVER and CLUSTER FAILOVER FORCE, on the replica and on its master.
 *
 * Without FORCE the master pauses writes and sends its offset. The replica catches up to that offset, then starts an election. So no write
 * is lost, and the master need not have failed.
 */
import type { Replication } from '../../replication/replication.js';
import type { ClientPause } from '../../engine/server/dispatch/client-pause.js';
import type { Shutdown } from '../../engine/server/shutdown.js';
import type { BusLink } from '../bus/link.js';
import type { MessageHeader } from '../bus/message.js';
import type { ElectionAttempt } from './election-attempt.js';
import { describeNode } from '../events/failover-event-publisher.js';
import type { DatasetLineage } from './dataset-lineage.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import { MANUAL_FAILOVER_MS } from '../rules/voting.js';
import type { KnownNode } from '../view/node.js';

export type ManualFailoverKind = 'coordinated' | 'force' | 'takeover';

/** The pause of writes may last twice as long as the failover, in case the replica wins late. */
const PAUSE_MS = 2 * MANUAL_FAILOVER_MS;
/** How long CLUSTER INFO shows why the failover was refused. */
const REFUSAL_SHOWN_MS = 60_000;
/** How often a paused master sends its offset to the replica. */
const OFFSET_INTERVAL_MS = 100;

type State =
  | { readonly kind: 'none' }
  /** On the replica: it waits for the master's final offset. */
  | { readonly kind: 'asking'; readonly endMs: number }
  | { readonly kind: 'catching-up'; readonly endMs: number; readonly offset: number }
  | {
      readonly kind: 'ready';
      readonly endMs: number;
      readonly acceptsLoss: boolean;
      readonly isTakeover: boolean;
    }
  | { readonly kind: 'refused'; readonly endMs: number }
  /** On the master: writes are paused. */
  | { readonly kind: 'pausing'; readonly endMs: number; readonly replica: KnownNode; nextOffsetMs: number };

const NONE: State = { kind: 'none' };

export interface ManualFailoverDependencies {
  /** On the master: whether manual failovers are currently refused. */
  readonly isBlocked: () => boolean;
  readonly context: NodeContext;
  readonly messenger: BusMessageSender;
  readonly lineage: DatasetLineage;
  readonly replication: Replication;
  readonly pause: ClientPause;
  readonly election: ElectionAttempt;
  readonly shutdown: Pick<Shutdown, 'isInProgress'>;
}

export class ManualFailover {
  private state: State = NONE;

  constructor(private readonly dependencies: ManualFailoverDependencies) {}

  /** On the replica: the election may begin. */
  get isReady(): boolean {
    return this.state.kind === 'ready';
  }

  get acceptsLoss(): boolean {
    return this.state.kind === 'ready' && this.state.acceptsLoss;
  }

  /** Whether this is CLUSTER FAILOVER TAKEOVER, which needs no votes. */
  get isTakeover(): boolean {
    return this.state.kind === 'ready' && this.state.isTakeover;
  }

  /** On the replica: the last failover was refused a short time ago. */
  get isRefused(): boolean {
    return this.state.kind === 'refused';
  }

  /** On the master: the replica that is taking over; null without one. */
  get successor(): KnownNode | null {
    return this.state.kind === 'pausing' ? this.state.replica : null;
  }

  /** Starts a manual failover on the replica, and discards the votes of earlier elections. */
  begin(kind: ManualFailoverKind, acceptsLoss = false): void {
    const { context, messenger, election } = this.dependencies;
    const { nowMs, view, log } = context;
    this.reset();
    election.reset();
    // The other nodes may not know this replica's master yet, and would ignore its vote requests.
    messenger.broadcastPong();
    const endMs = nowMs + MANUAL_FAILOVER_MS;
    if (kind !== 'coordinated') {
      const isTakeover = kind === 'takeover';
      log.notice(
        isTakeover ? 'Taking over the master (user request).' : 'Forced failover user request accepted.',
      );
      this.state = { kind: 'ready', endMs, acceptsLoss, isTakeover };
      return;
    }
    log.notice('Manual failover user request accepted.');
    this.state = { kind: 'asking', endMs };
    if (view.myself.master !== null) messenger.startManualFailover(view.myself.master);
  }

  /** Handles MFSTART: a replica asks this master to pause writes, or this replica's master asks it to take over (switchover.ts). */
  handleRequest(replica: KnownNode, link: BusLink): void {
    const { context, messenger, pause, shutdown } = this.dependencies;
    const { view, nowMs, log } = context;
    if (replica === view.myself.master) {
      if (shutdown.isInProgress) return;
      log.notice('My master is shutting down and asks me to take over.');
      this.begin('coordinated');
      return;
    }
    if (!view.myself.isMaster || replica.master !== view.myself) return;
    if (this.dependencies.isBlocked()) {
      log.notice('A manual failover was refused, because another master is taking slots from this node.');
      return;
    }
    this.reset();
    this.state = {
      kind: 'pausing',
      endMs: nowMs + MANUAL_FAILOVER_MS,
      replica,
      nextOffsetMs: nowMs + OFFSET_INTERVAL_MS,
    };
    view.isPausedForFailover = true;
    pause.begin('failover', PAUSE_MS, true);
    log.notice(`Manual failover requested by replica ${describeNode(replica)}.`);
    messenger.sendHeader(link);
  }

  /** The header of the paused master contains its final offset. */
  handleHeader(sender: KnownNode, header: MessageHeader): void {
    const { state } = this;
    const { view, log } = this.dependencies.context;
    if (state.kind !== 'asking' || !header.isPaused || sender !== view.myself.master) return;
    log.notice(`Received replication offset for paused master manual failover: ${header.offset}`);
    this.state = { kind: 'catching-up', endMs: state.endMs, offset: header.offset };
    this.checkOffset();
  }

  /** Returns true when the replica has just reached the master's final offset. */
  checkOffset(): boolean {
    const { state } = this;
    const { context, lineage, replication } = this.dependencies;
    // Before the first synchronization the offsets are not comparable.
    if (state.kind !== 'catching-up' || !lineage.isSynchronized) return false;
    if (replication.processedOffset !== state.offset) return false;
    context.log.notice('All master replication stream processed, manual failover can start.');
    this.state = { kind: 'ready', endMs: state.endMs, acceptsLoss: false, isTakeover: false };
    return true;
  }

  /** Ends the failover on the replica, because it could lose acknowledged writes. */
  refuse(): void {
    this.state = { kind: 'refused', endMs: this.dependencies.context.nowMs + REFUSAL_SHOWN_MS };
  }

  /** Ends the failover after its timeout, and sends the offset of a paused master. Returns the next deadline. */
  runDue(nowMs: number): number {
    const { state } = this;
    const { context, messenger } = this.dependencies;
    if (state.kind === 'none') return Infinity;
    if (nowMs > state.endMs) {
      if (state.kind !== 'refused') context.log.warning('Manual failover timed out.');
      this.reset();
      return Infinity;
    }
    if (state.kind !== 'pausing') return state.endMs + 1;
    if (nowMs >= state.nextOffsetMs) {
      messenger.ping(state.replica);
      state.nextOffsetMs = nowMs + OFFSET_INTERVAL_MS;
    }
    return Math.min(state.nextOffsetMs, state.endMs + 1);
  }

  /** Ends the manual failover, and the pause of writes on a master. */
  reset(): void {
    const { state } = this;
    this.state = NONE;
    if (state.kind !== 'pausing') return;
    this.dependencies.context.view.isPausedForFailover = false;
    this.dependencies.pause.end('failover');
  }
}
