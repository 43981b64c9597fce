/** Finds out since when clients have waited in the run queue or for large transfers, and which command takes most of the time. */
import type { Client } from '../clients/client.js';

/** A shorter backlog is an ordinary burst. */
const OVERLOAD_MS = 1000;
/** The queue may be empty for so long within one overload, for example between two reads of a pipeline. */
const GAP_MS = 100;
/** An overload ends only after this time without a backlog, because clients that time out and retry come in waves. */
const RECOVERY_MS = 1000;
/** Transfers are sampled by the periodic work, so a sample stands for this long. */
const TRANSFER_SAMPLE_MS = 250;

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
  private hasBacklog = false;
  /** The end of the last backlog or transfer. */
  private untilMs = -Infinity;
  private command = '';
  private client: Client | null = null;
  /** The time that {@link command} has taken beyond all others: a majority vote, weighted by time. */
  private leadMs = 0;

  noteBacklog(nowMs: number): void {
    if (this.hasEnded(nowMs)) {
      this.sinceMs = nowMs;
      this.leadMs = 0;
    }
    this.hasBacklog = true;
  }

  noteIdle(nowMs: number): void {
    if (this.hasBacklog) this.untilMs = Math.max(this.untilMs, nowMs);
    this.hasBacklog = false;
  }

  /** Clients wait for the transfer of this client's large request. */
  noteTransfer(nowMs: number, command: string, client: Client): void {
    if (this.hasEnded(nowMs)) this.sinceMs = nowMs;
    this.untilMs = nowMs + TRANSFER_SAMPLE_MS;
    // While a slow command leads, it is what holds up the transfers.
    if (this.hasBacklog && this.leadMs > TRANSFER_SAMPLE_MS) return;
    this.leadMs = TRANSFER_SAMPLE_MS;
    this.command = command;
    this.client = client;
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
    if (client === null || this.hasEnded(nowMs) || nowMs - sinceMs < OVERLOAD_MS) return null;
    return { sinceMs, queuedClients, command, client };
  }

  private hasEnded(nowMs: number): boolean {
    const { hasBacklog, sinceMs, untilMs } = this;
    return !hasBacklog && nowMs - untilMs > (untilMs - sinceMs >= OVERLOAD_MS ? RECOVERY_MS : GAP_MS);
  }
}
