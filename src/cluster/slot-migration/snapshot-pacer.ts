/**
 * Decides when the next batch of a slot migration's snapshot is sent, and how large it is.
 *
 * While it serves clients, the source asks the target for its progress every few batches, and stays only slightly ahead of the responses.
 * So it works in short steps, and no backlog delays the target's clients.
 */
import type { Server } from '../../engine/server/server.js';

const BATCHES_PER_PROGRESS_CHECK = 4;
/** With only one progress check in flight the target would be idle until the next batches arrive. */
export const MAX_PENDING_PROGRESS_CHECKS = 2;
/** The server counts as serving clients for this long after a command. */
const SERVING_MS = 100;
/** A batch grows by one slice for each such amount of client traffic since the last batch. */
const TRAFFIC_PER_SLICE_BYTES = 128 * 1024;
/** This limits how far the source gets ahead of the target under load: about 8 MB. */
const MAX_SLICES = 16;

export class SnapshotPacer {
  private batchCount = 0;
  private commands = 0;
  private servedMs = -Infinity;
  private trafficBytes = Infinity;

  constructor(private readonly server: Server) {}

  /** The number of slices in the next batch. A busy server has few, long turns, and would never finish with one slice in each. */
  nextSlices(): number {
    const { totalNetInputBytes, totalNetOutputBytes } = this.server.statistics;
    const trafficBytes = totalNetInputBytes + totalNetOutputBytes;
    // CONFIG RESETSTAT lowers the counters.
    const newBytes = Math.max(0, trafficBytes - this.trafficBytes);
    this.trafficBytes = trafficBytes;
    return Math.min(MAX_SLICES, 1 + Math.floor(newBytes / TRAFFIC_PER_SLICE_BYTES));
  }

  /** Called after each batch. Returns whether to ask the target for its progress now. */
  shouldCheckProgress(): boolean {
    const { steadyNowMs, statistics } = this.server;
    if (statistics.totalCommandsProcessed !== this.commands) this.servedMs = steadyNowMs;
    this.commands = statistics.totalCommandsProcessed;
    return ++this.batchCount % BATCHES_PER_PROGRESS_CHECK === 0 && steadyNowMs - this.servedMs < SERVING_MS;
  }
}
