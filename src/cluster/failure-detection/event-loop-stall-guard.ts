/**
 * Detects that this master's event loop has stalled for longer than the node timeout, because the process was stopped or ran one long
 * command. A replica may have replaced the master meanwhile. The message that reports this is still unread in a socket, and the master
 * could execute client commands before it reads that message.
 *
 * So after a stall the master serves no keys for a while, as a Redis master does when it returns from a minority partition. It also holds
 * the unsent replies to writes. If a replica has replaced it, it closes those connections instead of replying, because the writes are lost.
 */
import type { Timer } from '../../base/platform/platform.js';
import { BeforeRepliesRank } from '../../engine/server/pre-reply-hooks.js';
import type { Server } from '../../engine/server/server.js';
import type { NodeContext } from '../node-context.js';
import type { StateMonitor } from './state-monitor.js';
import type { WorkScheduler } from '../work-scheduler.js';

type ServerParts = Pick<
  Server,
  'beforeReplies' | 'beginTurn' | 'clients' | 'platform' | 'propagation' | 'runningCommand' | 'standstillAtMs'
>;

/** The interval of the timer that shows that the event loop runs. */
const CHECK_INTERVAL_MS = 100;
/** Shorter stalls are ignored even with a shorter node timeout, because they are normal on a shared CPU. */
const MIN_STALL_MS = 5 * CHECK_INTERVAL_MS;

interface HeldReplies {
  readonly release: () => void;
  readonly discard: () => void;
}

export class EventLoopStallGuard {
  private timer: Timer | null = null;
  private held: HeldReplies[] = [];
  /** The replication offset when the event loop was last known to run. */
  private lastOffset = 0;

  constructor(
    private readonly server: ServerParts,
    private readonly context: NodeContext,
    private readonly state: StateMonitor,
    private readonly scheduler: WorkScheduler,
  ) {
    // Detects a long command at the end of its own turn, before its reply is sent.
    server.beforeReplies.add(BeforeRepliesRank.Standstill, () => {
      if (server.platform.clock.monotonicMs() > server.standstillAtMs) this.handleStall();
    });
  }

  /** Starts or stops the timer. With shard elections the leader's lease already protects against stalls. */
  update(): void {
    if (this.context.view.usesShardElections) return this.close();
    if (this.timer !== null) return;
    this.extendDeadline();
    this.timer = this.server.platform.timers.every(CHECK_INTERVAL_MS, () => {
      // This calls `onStandstill` if the deadline has passed.
      this.server.beginTurn();
      this.extendDeadline();
    });
  }

  close(): void {
    this.timer?.cancel();
    this.timer = null;
    this.server.standstillAtMs = Infinity;
  }

  /** Sends or discards the held replies, once this node knows whether it is still a master. */
  settleReplies(): void {
    if (this.held.length === 0) return;
    const { myself, isServing } = this.context.view;
    if (myself.isMaster && !isServing) return;
    const { held } = this;
    this.held = [];
    for (const { release, discard } of held) {
      if (!myself.isMaster) discard();
      release();
    }
  }

  private extendDeadline(): void {
    const limitMs = Math.max(this.context.nodeTimeoutMs, MIN_STALL_MS);
    this.server.standstillAtMs = this.server.platform.clock.monotonicMs() + limitMs;
    this.lastOffset = this.server.propagation.streamOffset;
  }

  /**
   * Whether the stall was a slow command, which the other nodes wait for. If they did not wait, the replicas of a durable shard acknowledge
   * none of this master's writes.
   */
  private get isExcused(): boolean {
    const { runningCommand, standstillAtMs, platform } = this.server;
    const { durationMs, endMs } = runningCommand.lastSlow;
    if (!runningCommand.toleratesSlowCommands || !this.context.isDurable) return false;
    const isRecent = endMs > standstillAtMs - this.context.nodeTimeoutMs;
    return isRecent && platform.clock.monotonicMs() - durationMs <= standstillAtMs;
  }

  handleStall(): void {
    const { lastOffset, isExcused } = this;
    this.extendDeadline();
    if (isExcused) return;
    const { view, log } = this.context;
    // Only a serving master with replicas can have been replaced.
    if (!view.myself.isMaster || !view.isServing || view.myself.replicas.size === 0) return;
    log.warning(
      'This node stalled for longer than the node timeout. It resumes serving once the other nodes ' +
        'have had time to report whether a replica has replaced it.',
    );
    for (const client of this.server.clients.all()) {
      if (client.kind !== 'normal' || client.reply.pendingBytes === 0) continue;
      if (client.lastWriteOffset <= lastOffset) continue;
      this.held.push({ release: client.holdReplies(), discard: () => client.close() });
    }
    this.state.treatAsPartitioned();
    this.scheduler.wake();
  }
}
