/**
 * When the next part of a snapshot is sent. While clients are served, the source waits for the target after every few parts.
 * Otherwise source and target would keep two processors busy, and clients would wait for them on a small machine.
 */
import type { Server } from '../../server/server.js';

const PARTS_AT_ONCE = 3;
/** Clients count as served for this time after a command. */
const SERVING_MS = 100;

export class Pace {
  private parts = 0;
  private commands = 0;
  private servedMs = -Infinity;

  constructor(private readonly server: Server) {}

  /** Called after each part. Returns whether the target must have executed it before the next one is sent. */
  mustWait(): boolean {
    const { steadyNowMs, statistics } = this.server;
    if (statistics.totalCommandsProcessed !== this.commands) this.servedMs = steadyNowMs;
    this.commands = statistics.totalCommandsProcessed;
    return ++this.parts % PARTS_AT_ONCE === 0 && steadyNowMs - this.servedMs < SERVING_MS;
  }
}
