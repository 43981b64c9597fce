/** Finds out since when clients have waited in the run queue or for large transfers, and which command takes most of the time. */
import type { Client } from '../clients/client.js';

/** A shorter backlog is an ordinary burst. */
const OVERLOAD_MS = 1000;
/** The queue may be empty for this long within one overload, for example between two reads of a pipeline. */
const GAP_MS = 100;
/** An overload is still reported for this long after its end, because clients that time out and retry come in waves. */
const RECOVERY_MS = 1000;
/** A command with a greater lead in time is what holds up the transfers, so it is still reported as the cause. */
const TRANSFER_LEAD_MS = 500;

export interface Overload {
  /** On the steady clock. */
  readonly sinceMs: number;
  /** The full name of the command that has recently taken most of the time. */
  readonly command: string;
  /** The last client that has run this command. It may have closed since. */
  readonly client: Client;
}

export class OverloadMeter {
  private sinceMs = 0;
  private hasBacklog = false;
  private hasTransfers = false;
  private reportedUntilMs = -Infinity;
  /** The end of the last backlog or transfer. */
  private untilMs = -Infinity;
  private command = '';
  private client: Client | null = null;
  /** The time that {@link command} has taken beyond all others: a majority vote, weighted by time. */
  private leadMs = 0;

  recordBacklog(nowMs: number): void {
    this.beginWait(nowMs);
    this.hasBacklog = true;
  }

  recordIdle(nowMs: number): void {
    if (this.hasBacklog) this.endWait(nowMs);
    this.hasBacklog = false;
  }

  /** Records that clients wait for the transfer of large requests such as this client's, until {@link recordTransfersEnded}. */
  recordTransfer(nowMs: number, command: string, client: Client): void {
    this.beginWait(nowMs);
    this.hasTransfers = true;
    if (this.hasBacklog && this.leadMs > TRANSFER_LEAD_MS) return;
    this.leadMs = TRANSFER_LEAD_MS;
    this.command = command;
    this.client = client;
  }

  recordTransfersEnded(nowMs: number): void {
    if (this.hasTransfers) this.endWait(nowMs);
    this.hasTransfers = false;
  }

  /** A slice counts for its last command, because a slow command ends its slice. */
  recordSlice(client: Client, elapsedMs: number): void {
    if (client.command === null) return;
    const { fullName } = client.command;
    const isLeader = fullName === this.command;
    this.leadMs += isLeader ? elapsedMs : -elapsedMs;
    if (!isLeader && this.leadMs >= 0) return;
    this.leadMs = Math.min(Math.abs(this.leadMs), OVERLOAD_MS);
    this.command = fullName;
    this.client = client;
  }

  read(nowMs: number): Overload | null {
    const { sinceMs, command, client } = this;
    const isLasting = this.isWaiting && nowMs - sinceMs >= OVERLOAD_MS;
    if (client === null || !(isLasting || nowMs < this.reportedUntilMs)) return null;
    return { sinceMs, command, client };
  }

  private get isWaiting(): boolean {
    return this.hasBacklog || this.hasTransfers;
  }

  private beginWait(nowMs: number): void {
    if (this.isWaiting || nowMs - this.untilMs <= GAP_MS) return;
    this.sinceMs = nowMs;
    if (nowMs >= this.reportedUntilMs) this.leadMs = 0;
  }

  private endWait(nowMs: number): void {
    this.untilMs = nowMs;
    if (nowMs - this.sinceMs >= OVERLOAD_MS) this.reportedUntilMs = nowMs + RECOVERY_MS;
  }
}
