/**
 * When the next part of a snapshot is sent. While clients are served, the source asks the target for its progress after every few
 * parts, and stays only a little ahead of the answers. So it works in short steps, and nothing piles up before the target's clients.
 */
import type { Server } from '../../server/server.js';

const PARTS_AT_ONCE = 4;
/** With one question the target would be idle until the next parts arrive. */
export const QUESTIONS_UNDER_WAY = 2;
/** Clients count as served for this time after a command. */
const SERVING_MS = 100;

export class Pace {
  private parts = 0;
  private commands = 0;
  private servedMs = -Infinity;

  constructor(private readonly server: Server) {}

  /** Called after each part. Returns whether to ask the target now. */
  mustAsk(): boolean {
    const { steadyNowMs, statistics } = this.server;
    if (statistics.totalCommandsProcessed !== this.commands) this.servedMs = steadyNowMs;
    this.commands = statistics.totalCommandsProcessed;
    return ++this.parts % PARTS_AT_ONCE === 0 && steadyNowMs - this.servedMs < SERVING_MS;
  }
}
