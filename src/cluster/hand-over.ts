/**
 * A master that is about to shut down lets a replica take over first. So its clients are redirected, and no write waits
 * for an election.
 *
 * The master sends the replica the message with which a replica begins a manual failover. The replica then begins one
 * (manual-failover.ts). Redis ignores that message, but a member of a durable group always runs Vedette.
 */
import type { Timers } from '../platform/platform.js';
import type { DurableGroup } from '../replication/group/durable-group.js';
import type { Replication } from '../replication/replication.js';
import type { ManualFailover } from './manual-failover.js';
import type { Messenger } from './messenger.js';
import type { NodeContext } from './node-context.js';
import type { KnownNode } from './view/node.js';
import { replicationPortOf } from './view/ports.js';
import type { WorkScheduler } from './work-scheduler.js';

/** The whole hand-over may last as long as a manual failover. */
const TIMEOUT_MS = 5000;
/** A replica that has not begun after this time is passed over. */
const ANSWER_MS = 500;

export interface HandOverParts {
  readonly context: NodeContext;
  readonly group: DurableGroup;
  readonly replication: Replication;
  readonly messenger: Messenger;
  readonly manualFailover: ManualFailover;
  readonly scheduler: WorkScheduler;
  readonly timers: Timers;
}

interface Attempt {
  readonly done: (problem: string | null) => void;
  readonly endMs: number;
  readonly asked: Set<KnownNode>;
  nextMs: number;
  isOver: boolean;
}

export class HandOver {
  private attempt: Attempt | null = null;

  constructor(private readonly parts: HandOverParts) {}

  get isUnderWay(): boolean {
    return this.attempt !== null;
  }

  /**
   * Lets the replica with the most data take over.
   * @param done gets null when this node is a replica and waiting clients have been redirected; else why it is still
   * the master
   */
  begin(done: (problem: string | null) => void): void {
    const { context, group, scheduler } = this.parts;
    if (!context.view.myself.isMaster) done(null);
    else if (!group.isEnabled) done('this node is no member of a durable group');
    else if (this.attempt !== null) done('a hand-over is in progress');
    else {
      const { nowMs } = context;
      this.attempt = { done, endMs: nowMs + TIMEOUT_MS, asked: new Set(), nextMs: nowMs, isOver: false };
      scheduler.wake();
    }
  }

  /** Returns the next deadline. */
  runDue(nowMs: number): number {
    const { attempt } = this;
    const { context, manualFailover, messenger } = this.parts;
    if (attempt === null || attempt.isOver) return Infinity;
    if (!context.view.myself.isMaster) return this.end(null);
    if (nowMs >= attempt.endMs) return this.end('no replica has taken over in time');
    if (manualFailover.isPausing) return attempt.endMs;
    if (nowMs < attempt.nextMs) return attempt.nextMs;
    const replica = this.bestReplica(attempt.asked);
    if (replica === null) return this.end('no replica can take over');
    context.log.notice(`Asking replica ${replica.id} to take over before this node shuts down.`);
    attempt.asked.add(replica);
    attempt.nextMs = nowMs + ANSWER_MS;
    messenger.startManualFailover(replica);
    return attempt.nextMs;
  }

  private end(problem: string | null): number {
    const { attempt } = this;
    if (attempt === null) return Infinity;
    attempt.isOver = true;
    // The replies to clients that were waiting are written at the end of this turn.
    this.parts.timers.after(0, () => {
      this.attempt = null;
      attempt.done(problem);
    });
    return Infinity;
  }

  /** The connected member with the most data among the working replicas. */
  private bestReplica(asked: ReadonlySet<KnownNode>): KnownNode | null {
    const { context, group, replication } = this.parts;
    const members = group.record?.members ?? [];
    let best: KnownNode | null = null;
    let bestOffset = -1;
    for (const node of context.view.myself.replicas) {
      const session = replication.replicas.find(node.host, replicationPortOf(node, context.view));
      if (asked.has(node) || !node.isUsable || node.neverFailsOver || session?.isOnline !== true) continue;
      const isMember = members.some(({ id }) => id === session.memberId);
      if (!isMember || session.ackOffset <= bestOffset) continue;
      best = node;
      bestOffset = session.ackOffset;
    }
    return best;
  }
}
