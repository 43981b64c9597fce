/**
 * When the next part of a snapshot is sent, and how large it is.
 *
 * While clients are served, the source asks the target for its progress after every few parts, and stays only a little ahead of
 * the answers. So it works in short steps, and nothing piles up before the target's clients.
 */
import type { Server } from '../../engine/server/server.js';

const PARTS_AT_ONCE = 4;
/** With one question the target would be idle until the next parts arrive. */
export const QUESTIONS_UNDER_WAY = 2;
/** Clients count as served for this time after a command. */
const SERVING_MS = 100;
/** A part grows by one slice for this much traffic of the clients since the last part. */
const TRAFFIC_PER_SLICE_BYTES = 128 * 1024;
/** This limits how far the source gets ahead of the target under load: about 8 MB. */
const MOST_SLICES = 16;

export class Pace {
  private parts = 0;
  private commands = 0;
  private servedMs = -Infinity;
  private trafficBytes = Infinity;

  constructor(private readonly server: Server) {}

  /** The number of slices in the next part. A busy server has few and long turns, and with one slice each it would not finish. */
  nextSlices(): number {
    const { totalNetInputBytes, totalNetOutputBytes } = this.server.statistics;
    const trafficBytes = totalNetInputBytes + totalNetOutputBytes;
    // CONFIG RESETSTAT lowers the counters.
    const newBytes = Math.max(0, trafficBytes - this.trafficBytes);
    this.trafficBytes = trafficBytes;
    return Math.min(MOST_SLICES, 1 + Math.floor(newBytes / TRAFFIC_PER_SLICE_BYTES));
  }

  /** Called after each part. Returns whether to ask the target now. */
  mustAsk(): boolean {
    const { steadyNowMs, statistics } = this.server;
    if (statistics.totalCommandsProcessed !== this.commands) this.servedMs = steadyNowMs;
    this.commands = statistics.totalCommandsProcessed;
    return ++this.parts % PARTS_AT_ONCE === 0 && steadyNowMs - this.servedMs < SERVING_MS;
  }
}
