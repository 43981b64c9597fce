/**
 * Asks the shard's durable group whether this replica can take over without losing an acknowledged write, and caches the response until the
 * replica requests votes.
 *
 * The first request is sent during the election delay, and makes the group stop acknowledging the old master. Another candidate may ask the
 * group later, so the response must be fresh when votes are requested.
 */
import type { CampaignCause } from '../../failover/durable/state-machine-types.js';
import type { DurableGroup } from '../../replication/group/durable-group.js';
import type { NodeContext } from '../node-context.js';
import type { WorkScheduler } from '../work-scheduler.js';

/** A response older than this is requested again. */
const RESPONSE_TTL_MS = 100;

export type Consent = 'given' | 'refused' | 'awaited';

export class LosslessFailoverCheck {
  /** Why the group refused this replica in its latest response; null if it consented or has not responded. */
  refusal: string | null = null;
  private respondedAtMs = -Infinity;
  /** A token for the request in flight; null if there is none. */
  private pendingRequest: object | null = null;

  constructor(
    private readonly context: NodeContext,
    private readonly group: DurableGroup,
    private readonly scheduler: WorkScheduler,
  ) {}

  /** Requests the group's consent, and wakes the scheduler when the response arrives. */
  request(cause: CampaignCause): void {
    if (!this.group.isEnabled) return;
    const pendingRequest = {};
    this.pendingRequest = pendingRequest;
    this.group.campaign(cause, (refusal) => {
      if (this.pendingRequest !== pendingRequest) return;
      this.pendingRequest = null;
      this.refusal = refusal;
      this.respondedAtMs = this.context.nowMs;
      this.scheduler.wake();
    });
  }

  /** Sends a request if there is no fresh response. */
  get(cause: CampaignCause): Consent {
    if (!this.group.isEnabled) return 'given';
    if (this.pendingRequest === null && !this.isFresh) this.request(cause);
    if (this.pendingRequest !== null) return 'awaited';
    return this.refusal === null ? 'given' : 'refused';
  }

  /** Makes the next {@link get} send a new request. */
  expire(): void {
    this.respondedAtMs = -Infinity;
  }

  /** Discards the response and any request in flight. */
  reset(): void {
    this.refusal = null;
    this.pendingRequest = null;
    this.respondedAtMs = -Infinity;
  }

  private get isFresh(): boolean {
    return this.context.nowMs - this.respondedAtMs <= RESPONSE_TTL_MS;
  }
}
