/**
 * Limits the number of TLS handshake steps in one turn of the event loop. The handshake queue starts handshakes one after the other, but
 * those of slow clients stay in progress, and hundreds of these clients may then respond at the same time.
 */
import { eventLoop } from '../event-loop.js';

/** A step is the response to a client's first or second message. Each takes about a millisecond. */
const STEPS_PER_TURN = 4;

export interface Handshake {
  stopReading(): void;
  startReading(): void;
}

export class HandshakeThrottle {
  private readonly inProgress = new Set<Handshake>();
  private stopped = new Set<Handshake>();
  private steps = 0;

  add(handshake: Handshake): void {
    this.inProgress.add(handshake);
  }

  remove(handshake: Handshake): void {
    this.inProgress.delete(handshake);
    if (this.stopped.delete(handshake)) handshake.startReading();
  }

  recordStep(): void {
    if (++this.steps === 1) eventLoop.immediate(() => this.endTurn());
    if (this.steps !== STEPS_PER_TURN) return;
    this.stopped = new Set(this.inProgress);
    for (const handshake of this.stopped) handshake.stopReading();
  }

  private endTurn(): void {
    this.steps = 0;
    for (const handshake of this.stopped) handshake.startReading();
    this.stopped.clear();
  }
}
