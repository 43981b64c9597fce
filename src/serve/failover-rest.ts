/** A member rests when its proxy has lost the master. Its questions and reports would slow the failover down. */
import type { Clock } from '../platform/platform.js';
import { isPlainBesideWitness } from './decisions/stale-copy.js';
import type { MemberList } from './model/member-list.js';
import type { Group } from './model/report.js';

const REST_MS = 1000;

export class FailoverRest {
  private seenPauses = 0;
  private endMs = -Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly list: MemberList,
  ) {}

  /** @param pauses how often the proxy has paused its clients so far */
  isResting(pauses: number, group: Group | null): boolean {
    const nowMs = this.clock.monotonicMs();
    // Rests do not follow each other directly, and a smaller group waits for a restart, which is this member's work.
    const mayRest = nowMs > this.endMs + REST_MS && this.list.names.length > 2;
    if (pauses !== this.seenPauses && mayRest) this.endMs = nowMs + REST_MS;
    this.seenPauses = pauses;
    // A stale copy must end before the sentinels promote it.
    return !isPlainBesideWitness(this.list, group) && nowMs < this.endMs;
  }
}
