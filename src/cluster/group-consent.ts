/**
 * Asks the durable group of this replica's shard whether the replica may take over without losing an acknowledged
 * write, and keeps the answer until the votes are asked for.
 *
 * The first question is sent while the replica waits for its election. It makes the group stop acknowledging the old
 * master. Another candidate may ask the group later, so the answer must be new when the votes are asked for.
 */
import type { CampaignCause } from '../failover/durable/steps.js';
import type { DurableGroup } from '../replication/group/durable-group.js';
import type { NodeContext } from './node-context.js';
import type { WorkScheduler } from './work-scheduler.js';

/** An older answer is asked for again. */
const VALID_MS = 100;

export type Consent = 'given' | 'refused' | 'awaited';

export class GroupConsent {
  /** The group's reason against this replica in its latest answer; null without a reason or an answer. */
  refusal: string | null = null;
  private answeredAtMs = -Infinity;
  /** The question that is under way; null: none. */
  private question: object | null = null;

  constructor(
    private readonly context: NodeContext,
    private readonly group: DurableGroup,
    private readonly scheduler: WorkScheduler,
  ) {}

  /** Asks the group. The scheduler runs when the answer is there. */
  ask(cause: CampaignCause): void {
    if (!this.group.isEnabled) return;
    const question = {};
    this.question = question;
    this.group.campaign(cause, (refusal) => {
      if (this.question !== question) return;
      this.question = null;
      this.refusal = refusal;
      this.answeredAtMs = this.context.nowMs;
      this.scheduler.wake();
    });
  }

  /** The present answer. If there is none, the group is asked. */
  get(cause: CampaignCause): Consent {
    if (!this.group.isEnabled) return 'given';
    if (this.question === null && !this.isNew) this.ask(cause);
    if (this.question !== null) return 'awaited';
    return this.refusal === null ? 'given' : 'refused';
  }

  /** Makes the next {@link get} ask again. */
  expire(): void {
    this.answeredAtMs = -Infinity;
  }

  /** Forgets the answer and the question. */
  reset(): void {
    this.refusal = null;
    this.question = null;
    this.answeredAtMs = -Infinity;
  }

  private get isNew(): boolean {
    return this.context.nowMs - this.answeredAtMs <= VALID_MS;
  }
}
