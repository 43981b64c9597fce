/**
 * Asks the shard's durable group whether this replica can take over without losing an acknowledged write, and caches the response until the
 * replica requests votes.
 *
 * The first request is sent during the election delay, and makes the group stop acknowledging the old master. Another candidate may ask the
 * group later, so the response must be fresh when votes are requested.
 */
import type { CampaignCause } from '../failover/durable/steps.js';
import type { DurableGroup } from '../replication/group/durable-group.js';
import type { NodeContext } from './node-context.js';
import type { WorkScheduler } from './work-scheduler.js';

/** A response older than this is requested again. */
const VALID_MS = 100;

export type Consent = 'given' | 'refused' | 'awaited';

export class GroupConsent {
  /** Why the group refused this replica in its latest response; null if it consented or has not responded. */
  refusal: string | null = null;
  private answeredAtMs = -Infinity;
  /** A token for the request in flight; null if there is none. */
  private question: object | null = null;

  constructor(
    private readonly context: NodeContext,
    private readonly group: DurableGroup,
    private readonly scheduler: WorkScheduler,
  ) {}

  /** Requests the group's consent, and wakes the scheduler when the response arrives. */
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

  /** Returns the current state of the consent, and sends a request if there is no fresh response. */
  get(cause: CampaignCause): Consent {
    if (!this.group.isEnabled) return 'given';
    if (this.question === null && !this.isNew) this.ask(cause);
    if (this.question !== null) return 'awaited';
    return this.refusal === null ? 'given' : 'refused';
  }

  /** Makes the next {@link get} send a new request. */
  expire(): void {
    this.answeredAtMs = -Infinity;
  }

  /** Discards the response and any request in flight. */
  reset(): void {
    this.refusal = null;
    this.question = null;
    this.answeredAtMs = -Infinity;
  }

  private get isNew(): boolean {
    return this.context.nowMs - this.answeredAtMs <= VALID_MS;
  }
}
