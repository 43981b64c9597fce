/**
 * Tracks the sessions that have written in the current execution unit, and chooses the format of their marks.
 *
 * Clients whose commands arrive in one read of a shared link put their short writes into the same unit, one after the other. Together they
 * then cost one MULTI, one mark and one EXEC.
 */
import type { Propagation, UnitOwner } from '../../engine/server/dispatch/propagation.js';
import type { ReplyPosition } from './session-records.js';
import type { Session } from './session.js';
import type { SharedMarkWriter } from './shared-session-mark.js';

/** A session that writes in the unit (session-recorder.ts). */
export interface UnitWriter {
  isParked: boolean;
  /** Both return true if they have added a mark. */
  completeUnit(): boolean;
  addMark(): boolean;
  onUnitEnded(): void;
}

export class SharedExecutionUnit implements UnitOwner {
  /** The session whose commands are being executed. */
  running: UnitWriter | null = null;
  private readonly parked: UnitWriter[] = [];

  constructor(
    private readonly propagation: Propagation,
    private readonly mark: SharedMarkWriter,
  ) {}

  /** Keeps the execution unit open after a client's input, so that further clients can share it. */
  park(recorder: UnitWriter): void {
    if (recorder.isParked) return;
    recorder.isParked = true;
    this.parked.push(recorder);
    this.propagation.isShared = true;
  }

  endSharedUnit(): void {
    const { parked, propagation } = this;
    propagation.endUnit();
    propagation.isShared = false;
    for (let recorder; (recorder = parked.pop()) !== undefined;) recorder.onUnitEnded();
  }

  completeUnit(): boolean {
    const { parked } = this;
    let isMarked = this.running !== null && this.running.completeUnit();
    for (let i = 0; i < parked.length; i++) if (parked[i].addMark()) isMarked = true;
    if (isMarked) this.mark.propagate(this.propagation);
    return isMarked;
  }

  /** Adds a session's replies between two positions to the shared mark. Returns false if the session needs its own mark. */
  share(session: Session, after: ReplyPosition, upTo: ReplyPosition): boolean {
    return this.mark.add(session, after, upTo);
  }
}
