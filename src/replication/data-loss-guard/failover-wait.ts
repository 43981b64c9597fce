/**
 * How long a replica that refuses its master waits for a failover. Stock sentinels do not notice the refusal, so the replica sends SENTINEL
 * FAILOVER to one of them.
 */
import { HELLO_CHANNEL } from '../../engine/server/hello-channel.js';
import type { Server } from '../../engine/server/server.js';
import type { SentinelAnnouncements } from '../switchover/sentinel-announcements.js';
import { SentinelRequests } from '../switchover/sentinel-requests.js';

/**
 * Whether a failover can come. `possible`: sentinels or voters can replace the master, or may do so when more of them are back.
 * `impossible`: they exist, but will not promote this replica. `none`: no sentinel or voter has shown itself.
 */
export type FailoverProspect = 'possible' | 'impossible' | 'none';

/** Sentinels that watch a group show themselves to a replica within this time. */
const HELLO_MS = 3000;
/**
 * The wait for a failover that does not look possible yet. After a cold start the sentinels may come later than the servers, and another
 * replica may be about to take over.
 */
const FAILOVER_TIMEOUT_MS = 15_000;
/** The maximum wait for a failover. Clients write to the master meanwhile, and a late failover would discard all that. */
const MAX_WAIT_MS = 300_000;
const REQUERY_INTERVAL_MS = 3000;

export interface WaitFacts {
  /** The run ids of the refused master and of the process before it, which a stock sentinel shows for up to ten seconds. */
  readonly masterRunIds: readonly (string | null)[];
  /** This process has had a master's stream, and with it the hello messages of any sentinels. */
  readonly hasBeenLinked: boolean;
  readonly canSave: boolean;
  /** Whether the cluster can fail over; null outside a cluster. */
  readonly clusterProspect: FailoverProspect | null;
}

export class FailoverWait {
  private sinceMs: number | null = null;
  private inquiry: { readonly sentinels: SentinelRequests; readonly sinceMs: number } | null = null;
  private hasRequestedFailover = false;
  /** When the sentinels first turned out to be stock ones that do not accept SENTINEL FAILOVER. */
  private refusingSinceMs: number | null = null;

  constructor(
    private readonly server: Server,
    private readonly announcement: () => SentinelAnnouncements,
  ) {
    server.closeListeners.push(() => this.reset());
  }

  /** Called for each refusal, which the link repeats every second. Returns why the wait is over; null while it goes on. */
  reasonToEnd(facts: WaitFacts): string | null {
    const nowMs = this.server.steadyNowMs;
    const waitedMs = nowMs - (this.sinceMs ??= nowMs);
    switch (facts.clusterProspect ?? this.sentinelProspect(facts.masterRunIds, nowMs)) {
      case 'none':
        return waitedMs < (facts.hasBeenLinked ? HELLO_MS : FAILOVER_TIMEOUT_MS)
          ? null
          : 'No sentinel watches this server';
      case 'impossible':
        return waitedMs < FAILOVER_TIMEOUT_MS ? null : 'No failover can promote this replica';
      case 'possible':
        // Without a file the data would be gone for good, although a failover may still come.
        return waitedMs < MAX_WAIT_MS || !facts.canSave
          ? null
          : `No failover has come in ${MAX_WAIT_MS / 1000} seconds`;
    }
  }

  reset(): void {
    this.inquiry?.sentinels.close();
    this.inquiry = this.sinceMs = this.refusingSinceMs = null;
  }

  private sentinelProspect(masterRunIds: WaitFacts['masterRunIds'], nowMs: number): FailoverProspect {
    const { server, inquiry } = this;
    const announcement = this.announcement();
    if (!announcement.hasHeardSentinel && server.pubsub.countSubscribers(HELLO_CHANNEL) === 0) return 'none';
    if (server.config.values['replica-priority'] === 0) return 'impossible';
    if (inquiry === null || nowMs - inquiry.sinceMs >= REQUERY_INTERVAL_MS) {
      inquiry?.sentinels.close();
      this.hasRequestedFailover = false;
      const { replicaof } = server.config.values;
      const sentinels = new SentinelRequests(
        server,
        announcement.sentinels,
        () => this.requestFailover(),
        (fields) =>
          masterRunIds.includes(fields.get('runid') ?? '') ||
          (fields.get('ip') === replicaof?.host && Number(fields.get('port')) === replicaof?.port),
      );
      this.inquiry = { sentinels, sinceMs: nowMs };
    }
    return this.refusingSinceMs !== null && nowMs - this.refusingSinceMs >= FAILOVER_TIMEOUT_MS
      ? 'impossible'
      : 'possible';
  }

  private requestFailover(): void {
    const { inquiry, server } = this;
    if (inquiry === null || this.hasRequestedFailover) return;
    const { sentinels, sinceMs } = inquiry;
    if (!sentinels.isSettled(server.steadyNowMs - sinceMs)) return;
    if (!sentinels.acceptsFailoverCommand) {
      this.refusingSinceMs = sentinels.needsFailoverCommand ? (this.refusingSinceMs ?? sinceMs) : null;
      return;
    }
    // Vedette's sentinels act by themselves, unless they are too few for the quorum.
    if (
      !sentinels.needsFailoverCommand &&
      server.steadyNowMs - (this.sinceMs ?? sinceMs) < FAILOVER_TIMEOUT_MS
    )
      return;
    this.hasRequestedFailover = true;
    // Check the quorum first: SENTINEL FAILOVER needs no votes, so in a minority it could compete with a failover of the majority.
    sentinels.checkQuorum((hasQuorum) => {
      if (!hasQuorum) return void (this.refusingSinceMs = null);
      server.log.notice('Asking a sentinel for SENTINEL FAILOVER, so that the data stay in the group.');
      sentinels.requestFailover((outcome) => {
        if (typeof outcome !== 'string') return;
        server.log.warning(`The sentinel does not fail over: ${outcome}`);
        this.refusingSinceMs ??= sinceMs;
      });
    });
  }
}
