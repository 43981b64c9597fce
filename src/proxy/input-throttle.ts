/**
 * Bounds the time that a proxy spends on input in one turn of the event loop. Node would read megabytes from each of thousands of sockets
 * before it runs a timer, and the heartbeat of a member is such a timer.
 *
 * Shared links have a budget of their own.
 */
import type { Connection, Platform } from '../base/platform/platform.js';

/** Input is handled as it arrives for this long in each turn. Deferred input gets the same budget again. */
const TURN_MS = 10;
/** The turn is timed only after this much input, so that a quiet proxy rarely reads the clock. */
const UNTIMED_BYTES = 128 * 1024;
/** The fixed cost of one read, expressed as the number of bytes that take equally long. */
const READ_COST_BYTES = 256;
/** A connection with less waiting input is not paused, because that costs two system calls. */
const READ_AHEAD_BYTES = 4096;

/** Shares the time of a turn among connections, and serves them round-robin once it is used up. */
export class InputQueue {
  private readonly waiting = new Set<InputThrottle>();
  private untimedBytes = 0;
  /** Infinity while this turn is not timed. */
  private turnEndMs = Infinity;

  constructor(private readonly platform: Pick<Platform, 'clock' | 'timers'>) {}

  /** Whether this turn has time for further input. */
  admits(bytes: number): boolean {
    if (this.turnEndMs !== Infinity) return this.platform.clock.monotonicMs() < this.turnEndMs;
    this.untimedBytes += bytes + READ_COST_BYTES;
    if (this.untimedBytes >= UNTIMED_BYTES) this.timeTurn();
    return true;
  }

  add(input: InputThrottle): void {
    this.waiting.add(input);
  }

  private timeTurn(): void {
    this.turnEndMs = this.platform.clock.monotonicMs() + TURN_MS;
    this.platform.timers.endOfTurn(this.endTurn);
  }

  private readonly endTurn = (): void => {
    const { waiting } = this;
    const { clock } = this.platform;
    const endMs = clock.monotonicMs() + TURN_MS;
    for (const input of waiting) {
      waiting.delete(input);
      if (input.deliverNext()) waiting.add(input);
      if (clock.monotonicMs() >= endMs) break;
    }
    this.untimedBytes = 0;
    this.turnEndMs = Infinity;
    if (waiting.size > 0) this.timeTurn();
  };
}

export interface InputOwner {
  /** The chunk is only valid during the call. */
  onInput(chunk: Buffer): void;
}

export class InputThrottle {
  private readonly held: Buffer[] = [];
  private heldBytes = 0;
  private isPausedByOwner = false;
  private isPaused = false;

  constructor(
    private readonly queue: InputQueue,
    private readonly connection: Pick<Connection, 'pause' | 'resume'>,
    private readonly owner: InputOwner,
  ) {}

  push(chunk: Buffer): void {
    if (this.heldBytes === 0 && this.queue.admits(chunk.length)) return this.owner.onInput(chunk);
    this.held.push(Buffer.from(chunk));
    this.heldBytes += chunk.length;
    this.queue.add(this);
    this.updatePause();
  }

  /** Stops reading. Input that has been read is still delivered. */
  setPaused(isPaused: boolean): void {
    this.isPausedByOwner = isPaused;
    this.updatePause();
  }

  /** Delivers all waiting input. The owner calls it before it handles the end of the connection. */
  flush(): void {
    while (this.deliverNext());
  }

  /** Returns true if more input waits. */
  deliverNext(): boolean {
    const chunk = this.held.shift();
    if (chunk === undefined) return false;
    this.heldBytes -= chunk.length;
    this.owner.onInput(chunk);
    this.updatePause();
    return this.heldBytes > 0;
  }

  private updatePause(): void {
    const isPaused = this.isPausedByOwner || this.heldBytes >= READ_AHEAD_BYTES;
    if (isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    if (isPaused) this.connection.pause();
    else this.connection.resume();
  }
}
