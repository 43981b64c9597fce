/**
 * The sessions that have added to the present execution unit, and the form of their marks.
 *
 * The clients whose commands arrive in one read of a shared link leave their short writes in the unit, one after the other. The unit
 * then costs one MULTI, one mark and one EXEC.
 */
import type { Propagation, UnitOwner } from '../../engine/server/dispatch/propagation.js';
import type { Recorder } from './recorder.js';
import type { Place } from './records.js';
import type { Session } from './session.js';
import type { SharedMarkWriter } from './shared-mark.js';

export class OpenUnit implements UnitOwner {
  /** The session whose commands are being executed. */
  running: Recorder | null = null;
  private readonly parked: Recorder[] = [];

  constructor(
    private readonly propagation: Propagation,
    private readonly mark: SharedMarkWriter,
  ) {}

  /** Keeps the unit open after the input of a client. */
  park(recorder: Recorder): void {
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

  /** Adds a session's replies between two places to the shared mark. Returns false if the session needs a mark of its own. */
  share(session: Session, after: Place, upTo: Place): boolean {
    return this.mark.add(session, after, upTo);
  }
}
