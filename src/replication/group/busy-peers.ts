/**
 * Tracks how much of a peer's silence a slow command explains: one of the peer, which the members report, or a local one, during which this
 * server has read nothing. That only delays suspicion. It extends no lease and acknowledges nothing, so safety does not depend on it.
 */
import type { Server } from '../../engine/server/server.js';
import { BUSY_REPORT_MEMORY_MS } from './master-timings.js';

export class BusyPeers {
  /** When each peer was last reported busy, by member name or node id. All times here are on the steady clock. */
  private readonly reportedAtMs = new Map<string, number>();

  constructor(
    private readonly server: Pick<Server, 'runningCommand' | 'steadyClock'>,
    private readonly onReport: () => void,
  ) {}

  recordReport(peers: readonly string[], ageMs: number): void {
    const { reportedAtMs } = this;
    const nowMs = this.server.steadyClock.nowMs();
    for (const [peer, atMs] of reportedAtMs)
      if (nowMs - atMs > BUSY_REPORT_MEMORY_MS) reportedAtMs.delete(peer);
    for (const peer of peers) reportedAtMs.set(peer, nowMs - ageMs);
    this.onReport();
  }

  /**
   * The time up to which slow commands explain a peer's silence; -Infinity if they explain none of it. Only the latest local command
   * counts, so that a series of them cannot hide a dead peer.
   */
  excusedUntilMs(peer: string | undefined, silentSinceMs: number): number {
    const { runningCommand, steadyClock } = this.server;
    if (!runningCommand.toleratesSlowCommands) return -Infinity;
    const reportedAtMs = this.reportedAtMs.get(peer ?? '') ?? -Infinity;
    const { durationMs, endMs } = runningCommand.lastSlow;
    const shiftedMs = Math.max(silentSinceMs, reportedAtMs) + Math.ceil(durationMs);
    return Math.max(reportedAtMs, Math.min(shiftedMs, steadyClock.at(endMs)));
  }
}
