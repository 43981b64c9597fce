/**
 * How long commands take: for their statistics, the slow log and the latency events.
 *
 * A run is a sequence of the same quick command from one client. It is timed as a whole, because reading the clock
 * costs up to a sixth of a GET. Any other command ends the run first, so that it reads exact statistics.
 */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { Server } from '../server.js';
import type { Command } from './command.js';

type ServerParts = Pick<
  Server,
  'keyspace' | 'platform' | 'recordSlow' | 'slowCommandMs' | 'statistics' | 'tracksLatency'
>;

/** Below this threshold for slow commands, every command is timed by itself. */
const MIN_SLOW_THRESHOLD_FOR_RUNS_MS = 1;
/** A reply of this size takes noticeable time, so the run ends with its command. */
const LARGE_REPLY_BYTES = 16 * 1024;
/** For writes of up to this duration, the size of the AOF predicts their replay time well enough. */
const USUAL_WRITE_MS = 0.02;

export class CommandTiming {
  /** The time that all writes have taken beyond the usual duration. A replay of the AOF takes that time again. */
  slowWriteMs = 0;
  private dirtyAtSlowWrite = 0;
  /** The end time of the last command, which is the start time of the next one. Valid within one turn. */
  lastTimeMs = 0;
  private runCommand: Command | null = null;
  private runClient: Client | null = null;
  private runLength = 0;
  /** The part of the current script's time that its commands have recorded. */
  private calledMs = 0;

  constructor(private readonly server: ServerParts) {}

  beginTurn(nowMs: number): void {
    this.lastTimeMs = nowMs;
  }

  begin(command: Command): void {
    if (command !== this.runCommand) this.endRun();
  }

  /** Records the duration of a command, also for the slow log and the latency events. */
  time(client: Client, command: Command, request: Request): void {
    const elapsedMs = this.elapsedMs();
    const totalMs = elapsedMs + this.calledMs;
    this.addTime(client, command, elapsedMs, 1);
    if (totalMs >= this.server.slowCommandMs) this.server.recordSlow(client, command, request, totalMs);
  }

  /** As in Redis, the time of a script includes that of its commands. Called before the script is timed. */
  endScript(startMs: number): void {
    this.calledMs = Math.max(0, this.lastTimeMs - startMs);
  }

  /** Counts a slice of a suspended script for its client. */
  endSlice(client: Client): void {
    client.commandMs += this.elapsedMs();
  }

  /** Keeps the time of a hidden command from counting for the next one. */
  skip(): void {
    this.calledMs = 0;
    this.endRun();
    this.elapsedMs();
  }

  addToRun(client: Client, command: Command): void {
    this.runCommand = command;
    this.runClient = client;
    this.runLength++;
    if (
      client.reply.pendingBytes > LARGE_REPLY_BYTES ||
      this.server.slowCommandMs < MIN_SLOW_THRESHOLD_FOR_RUNS_MS
    ) {
      this.endRun();
    }
  }

  /** Ends the run and records its duration. Called after each batch of a pipeline. */
  endRun(): void {
    const { runCommand: command, runClient: client, runLength } = this;
    if (command === null || client === null) return;
    this.runCommand = null;
    this.runClient = null;
    this.runLength = 0;
    const elapsedMs = this.elapsedMs();
    this.addTime(client, command, elapsedMs, runLength);
    // A slow command in a run has an external cause, such as garbage collection or a large value. A command with a
    // large reply is always the last of its run, so the last one is recorded.
    if (elapsedMs >= this.server.slowCommandMs)
      this.server.recordSlow(client, command, client.request, elapsedMs);
  }

  private elapsedMs(): number {
    const endMs = this.server.platform.clock.monotonicMs();
    const elapsedMs = endMs - this.lastTimeMs;
    this.lastTimeMs = endMs;
    return elapsedMs;
  }

  /** @param count number of calls that took this time together */
  private addTime(client: Client, command: Command, elapsedMs: number, count: number): void {
    (client.caller ?? client).commandMs += elapsedMs;
    const totalMs = elapsedMs + this.calledMs;
    this.calledMs = 0;
    command.microseconds += totalMs * 1000;
    if (this.server.tracksLatency) command.recordLatency(totalMs / count, count);
    this.server.statistics.commandMilliseconds += elapsedMs;
    if (elapsedMs > count * USUAL_WRITE_MS && command.isWrite)
      this.addSlowWrite(elapsedMs - count * USUAL_WRITE_MS);
  }

  private addSlowWrite(extraMs: number): void {
    const { dirty } = this.server.keyspace;
    // Only commands that changed data count. SORT without STORE, for example, is not written to the AOF.
    if (dirty !== this.dirtyAtSlowWrite) this.slowWriteMs += extraMs;
    this.dirtyAtSlowWrite = dirty;
  }
}
