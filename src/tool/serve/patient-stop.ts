/** `--stop-wait`: keeps a member running after the request to stop, until its group can spare it. */
import type { Logger } from '../../log/logger.js';
import type { Platform } from '../../platform/platform.js';
import { decideStopTurn, type StopTurn } from '../../serve/decisions/stop-turn.js';
import type { Member } from '../../serve/member.js';
import { ConditionTimer } from '../../serve/model/condition-timer.js';
import { waiting } from '../../serve/model/note-kinds.js';
import { Notes } from '../../serve/notes.js';

const LOOK_MS = 100;
const DEPARTING: StopTurn = {
  kind: 'wait',
  reason: 'Waiting to stop until the others can do without the vote of this member.',
};

/** Returns the function for each request to stop. The second request does not wait. */
export function patientStop(
  { clock, timers }: Pick<Platform, 'clock' | 'timers'>,
  member: Member,
  log: Logger,
  limitMs: number,
  stop: () => void,
): () => void {
  const conditions = new ConditionTimer<'asked' | 'decided'>(clock);
  const notes = new Notes(clock, log);
  let hasStopped = false;
  let formerDelayMs: number | null = null;
  let areReportsNew: (() => boolean) | null = null;
  const stopOnce = (): void => {
    if (!hasStopped) stop();
    hasStopped = true;
  };
  const look = (): void => {
    if (hasStopped) return;
    const turn = member.isDeparting ? DEPARTING : decideStopTurn(member.report, member.otherReports);
    notes.replace(
      turn.kind === 'wait' ? [waiting(turn.reason, 'A second signal stops this member at once.')] : [],
    );
    const delayMs = turn.kind === 'stop' ? turn.afterMs : null;
    const isSame = delayMs !== null && delayMs === formerDelayMs;
    formerDelayMs = delayMs;
    // The report of a member that has gone silent stays until a question times out.
    if (conditions.hasHeld('decided', isSame, delayMs ?? 0)) areReportsNew ??= member.renewReports();
    else areReportsNew = null;
    // Without a delay all members end. One that hesitated would be left alone, and wait.
    if (areReportsNew !== null && (delayMs === 0 || areReportsNew())) return stopOnce();
    if (conditions.hasHeld('asked', true, limitMs)) {
      log.warning('The time of --stop-wait is over. Stopping, although the group may need this member.');
      return stopOnce();
    }
    timers.after(LOOK_MS, look);
  };
  return () => {
    if (member.isLeaving) return stopOnce();
    member.isLeaving = true;
    look();
  };
}
