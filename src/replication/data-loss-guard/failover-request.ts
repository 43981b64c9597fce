/** Sends SENTINEL FAILOVER for a replica that refuses its master, because stock sentinels do not notice the refusal. */
import type { Server } from '../../engine/server/server.js';
import type { HeardSentinel } from '../switchover/sentinel-announcements.js';
import { SentinelRequests } from '../switchover/sentinel-requests.js';

/** Sentinels repeat their hellos within this time, so one that was away or had no quorum is tried again. */
const REPEAT_MS = 3000;

export class FailoverRequest {
  private attempt: {
    readonly sentinels: SentinelRequests;
    readonly sinceMs: number;
    isSent: boolean;
  } | null = null;

  constructor(private readonly server: Server) {
    server.closeListeners.push(() => this.cancel());
  }

  /**
   * Called for each refusal.
   * @param masterRunIds of the refused master and of the process before it, which a stock sentinel shows for up to ten seconds
   */
  renew(heard: readonly HeardSentinel[], masterRunIds: readonly (string | undefined)[]): void {
    const { server, attempt } = this;
    const { replicaof, 'replica-priority': priority } = server.config.values;
    if (heard.length === 0 || priority === 0) return;
    if (attempt !== null && server.steadyNowMs - attempt.sinceMs < REPEAT_MS) return this.send();
    this.cancel();
    const isMaster = (fields: ReadonlyMap<string, string>): boolean =>
      masterRunIds.includes(fields.get('runid') ?? '') ||
      (fields.get('ip') === replicaof?.host && Number(fields.get('port')) === replicaof?.port);
    const sentinels = new SentinelRequests(server, heard, () => this.send(), isMaster);
    this.attempt = { sentinels, sinceMs: server.steadyNowMs, isSent: false };
  }

  cancel(): void {
    this.attempt?.sentinels.close();
    this.attempt = null;
  }

  private send(): void {
    const { attempt, server } = this;
    if (attempt === null || attempt.isSent) return;
    const { sentinels, sinceMs } = attempt;
    const isNeeded = sentinels.isSettled(server.steadyNowMs - sinceMs) && sentinels.needsFailoverCommand;
    if (!isNeeded || !sentinels.acceptsFailoverCommand) return;
    attempt.isSent = true;
    // Check the quorum first: SENTINEL FAILOVER needs no votes, so in a minority it could compete with a failover of the majority.
    sentinels.checkQuorum((hasQuorum) => {
      if (!hasQuorum) return;
      server.log.notice('Asking a sentinel for SENTINEL FAILOVER, so that the data stay in the group.');
      sentinels.requestFailover((outcome) => {
        if (typeof outcome === 'string') server.log.warning(`The sentinel does not fail over: ${outcome}`);
      });
    });
  }
}
