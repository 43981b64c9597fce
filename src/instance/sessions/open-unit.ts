/**
 * The sessions that have added to the present execution unit, and the form of their marks.
 *
 * The clients whose commands arrive in one read of a shared link leave their short writes in the unit, one after the other. The unit
 * then costs one MULTI, one mark and one EXEC.
 */
import type { Replicas } from '../../replication/master/replicas.js';
import type { Propagation, UnitOwner } from '../../engine/server/dispatch/propagation.js';
import type { Recorder } from './recorder.js';
import type { Place } from './records.js';
import type { Session } from './session.js';
import type { SharedMarkWriter } from './shared-mark.js';

export class OpenUnit implements UnitOwner {
  /** The session whose commands are being executed. */
  running: Recorder | null = null;
  private readonly parked: Recorder[] = [];
  /** The stream has a shared mark that no whole states have followed. */
  private hasSharedMarks = false;
  private knownReplicas: Replicas['list'] | null = null;
  private hasEarlierRelease = false;

  constructor(
    private readonly propagation: Propagation,
    private readonly replicas: Replicas,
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
    if (this.hasReplicaOfEarlierRelease() || !this.mark.add(session, after, upTo)) return false;
    this.hasSharedMarks = true;
    return true;
  }

  /**
   * Returns true, once, when a replica of an earlier release has connected after shared marks. It may have read them from the
   * backlog, and has then dropped all its sessions.
   */
  takeNeedForWholeStates(): boolean {
    if (!this.hasSharedMarks || !this.hasReplicaOfEarlierRelease()) return false;
    this.hasSharedMarks = false;
    return true;
  }

  /** Stock replicas and backups ignore marks of any form. */
  private hasReplicaOfEarlierRelease(): boolean {
    const { list } = this.replicas;
    if (list !== this.knownReplicas) {
      this.knownReplicas = list;
      this.hasEarlierRelease = list.some(
        ({ options }) => options.readsAllDialects && !options.readsSharedMarks,
      );
    }
    return this.hasEarlierRelease;
  }
}
