/** Finds out since when clients have waited in the run queue, and which command takes most of the time. */
import type { Client } from '../clients/client.js';

/** A shorter backlog is an ordinary burst. */
const OVERLOAD_MS = 1000;
/** The queue may be empty for so long within one overload, for example between two reads of a pipeline. */
const GAP_MS = 100;

export interface Overload {
  /** On the steady clock. */
  readonly sinceMs: number;
  readonly queuedClients: number;
  /** The full name of the command that has recently taken most of the time. */
  readonly command: string;
  /** The last client that has run this command. It may have closed since. */
  readonly client: Client;
}

export class OverloadMeter {
  private sinceMs = 0;
  /** Infinity while clients wait. */
  private untilMs = -Infinity;
  private command = '';
  private client: Client | null = null;
  /** The time that {@link command} has taken beyond all others: a majority vote, weighted by time. */
  private leadMs = 0;

  noteBacklog(nowMs: number): void {
    if (nowMs - this.untilMs > GAP_MS) {
      this.sinceMs = nowMs;
      this.leadMs = 0;
    }
    this.untilMs = Infinity;
  }

  noteIdle(nowMs: number): void {
    this.untilMs = Math.min(this.untilMs, nowMs);
  }

  /** A slice counts for its last command, because a slow command ends its slice. */
  noteSlice(client: Client, elapsedMs: number): void {
    if (client.command === null) return;
    const { fullName } = client.command;
    const isLeader = fullName === this.command;
    this.leadMs += isLeader ? elapsedMs : -elapsedMs;
    if (!isLeader && this.leadMs >= 0) return;
    this.leadMs = Math.min(Math.abs(this.leadMs), OVERLOAD_MS);
    this.command = fullName;
    this.client = client;
  }

  read(nowMs: number, queuedClients: number): Overload | null {
    const { sinceMs, command, client } = this;
    if (client === null || nowMs - this.untilMs > GAP_MS || nowMs - sinceMs < OVERLOAD_MS) return null;
    return { sinceMs, queuedClients, command, client };
  }
}
