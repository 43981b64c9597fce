/** Keeps a member running after a request to stop, until its group can do without it. */
import type { Logger } from '../../../base/log/logger.js';
import type { Clock, Platform } from '../../../base/platform/platform.js';
import {
  awaitedStartingMember,
  decideStop,
  type StopDecision,
} from '../../../member/decisions/shutdown-order.js';
import type { Member } from '../../../member/member.js';
import { StatusConditionTimer } from '../../../member/model/status-condition-timer.js';
import { waiting } from '../../../member/model/status-conditions.js';
import { StatusConditionLog } from '../../../member/status-condition-log.js';
import { STOP_LIMIT_MS } from '../../../member/timeouts.js';

/**
 * With this default, the wait plus a typical stop fit into Kubernetes's grace period of 30 seconds, and the wait plus the slowest stop into
 * a minute.
 */
export const DEFAULT_STOP_WAIT_MS = STOP_LIMIT_MS;
const POLL_INTERVAL_MS = 100;
const DEPARTING: StopDecision = {
  kind: 'wait',
  reason: 'Waiting to stop until the group has a quorum without this member.',
};

/** Decides at each poll whether the member may stop. A short wait has no `reason` to log. */
type StopRule = () => { readonly mayStop: boolean; readonly reason?: string };

/**
 * Returns the function for each request to stop. The second request does not wait.
 * @param stopWaitMs the value of `--stop-wait`
 */
export function gracefulStop(
  { clock, timers }: Pick<Platform, 'clock' | 'timers'>,
  member: Member,
  log: Logger,
  stopWaitMs: number | undefined,
  stop: () => void,
): () => void {
  const conditions = new StatusConditionTimer<'asked'>(clock);
  const stopConditions = new StatusConditionLog(clock, log);
  const rule = stopWaitMs === undefined ? afterStartingMembers(member) : inTurn(clock, member);
  let hasStopped = false;
  const stopOnce = (): void => {
    if (!hasStopped) stop();
    hasStopped = true;
  };
  const poll = (): void => {
    if (hasStopped) return;
    const { mayStop, reason } = rule();
    if (mayStop) return stopOnce();
    stopConditions.replace(
      reason === undefined ? [] : [waiting(reason, 'A second signal stops this member immediately.')],
    );
    if (conditions.hasHeld('asked', true, stopWaitMs ?? DEFAULT_STOP_WAIT_MS)) {
      log.warning('The --stop-wait timeout has expired. Stopping, although the group may need this member.');
      return stopOnce();
    }
    timers.after(POLL_INTERVAL_MS, poll);
  };
  return () => {
    if (member.isLeaving || stopWaitMs === 0) return stopOnce();
    member.isLeaving = true;
    member.schedule.onEvent();
    // Refreshes the reports first, because another member may have started since the last round.
    if (stopWaitMs === undefined) member.afterRound(poll);
    else poll();
  };
}

function afterStartingMembers(member: Member): StopRule {
  return () => {
    const name = awaitedStartingMember(member.report, member.otherReports);
    return name === null
      ? { mayStop: true }
      : { mayStop: false, reason: `Waiting to stop until ${name} is ready.` };
  };
}

function inTurn(clock: Clock, member: Member): StopRule {
  const conditions = new StatusConditionTimer<'decided'>(clock);
  let formerDelayMs: number | null = null;
  let areReportsNew: (() => boolean) | null = null;
  return () => {
    const turn = member.isDeparting ? DEPARTING : decideStop(member.report, member.otherReports);
    const delayMs = turn.kind === 'stop' ? turn.afterMs : null;
    const isSame = delayMs !== null && delayMs === formerDelayMs;
    formerDelayMs = delayMs;
    // Requests fresh reports, because the report of a member that has gone silent is kept until a request to it times out.
    if (conditions.hasHeld('decided', isSame, delayMs ?? 0)) areReportsNew ??= member.refreshReports();
    else areReportsNew = null;
    // A delay of 0 means that all members are stopping. A member that waited for fresh reports would then be left alone, and keep waiting.
    const mayStop = areReportsNew !== null && (delayMs === 0 || areReportsNew());
    return { mayStop, reason: turn.kind === 'wait' ? turn.reason : undefined };
  };
}
