/** Tracks the member's active conditions, and logs each one once, when it has lasted long enough to matter. */
import type { Logger } from '../base/log/logger.js';
import {
  reasonIn,
  conditionText,
  type MemberCondition,
  type ConditionKind,
} from './model/status-conditions.js';
import { hasReached, type Deadlines } from './model/reconcile-scheduler.js';
import { FAILOVER_MARGIN_MS, LOG_DELAY_MS, REPAIR_WARNING_DELAY_MS, WARNING_DELAY_MS } from './timeouts.js';

/** For each kind of condition: how long it must last to be logged as a notice, and as a warning. */
const DELAYS_MS: Readonly<Record<ConditionKind, readonly [notice: number, warning: number]>> = {
  // group-logger.ts logs missing members.
  missing: [Infinity, Infinity],
  outage: [Infinity, Infinity],
  // The warning is delayed, because the unreachable members may be starting too.
  'lost-copies': [Infinity, FAILOVER_MARGIN_MS],
  repairable: [Infinity, REPAIR_WARNING_DELAY_MS],
  dataset: [Infinity, LOG_DELAY_MS],
  problem: [Infinity, LOG_DELAY_MS],
  'only-copy': [LOG_DELAY_MS, WARNING_DELAY_MS],
  waiting: [LOG_DELAY_MS, WARNING_DELAY_MS],
  'lists-differ': [LOG_DELAY_MS, WARNING_DELAY_MS],
  'passwords-differ': [LOG_DELAY_MS, WARNING_DELAY_MS],
  information: [LOG_DELAY_MS, Infinity],
  weakness: [LOG_DELAY_MS, WARNING_DELAY_MS],
  fault: [Infinity, LOG_DELAY_MS],
};

interface Entry {
  readonly sinceMs: number;
  condition: MemberCondition;
  logged: 'nothing' | 'notice' | 'warning';
}

export class StatusConditionLog {
  private readonly active = new Map<string, Entry>();

  constructor(
    private readonly deadlines: Deadlines,
    private readonly log: Logger,
  ) {}

  get texts(): string[] {
    return this.all.map(conditionText);
  }

  get all(): MemberCondition[] {
    return [...this.active.values()].map(({ condition }) => condition);
  }

  replace(conditions: readonly MemberCondition[]): void {
    const nowMs = this.deadlines.monotonicMs();
    const byKey = new Map(conditions.map((condition) => [keyOf(condition), condition]));
    for (const key of this.active.keys()) if (!byKey.has(key)) this.active.delete(key);
    for (const [key, condition] of byKey) {
      const entry = this.active.getOrInsert(key, { sinceMs: nowMs, condition, logged: 'nothing' });
      entry.condition = condition;
      const [noticeMs, warningMs] = DELAYS_MS[condition.kind];
      const hasLasted = (forMs: number): boolean => hasReached(this.deadlines, entry.sinceMs + forMs);
      const level = hasLasted(warningMs) ? 'warning' : hasLasted(noticeMs) ? 'notice' : 'nothing';
      if (level === 'nothing' || level === entry.logged) continue;
      this.log[level](`${entry.logged === 'notice' ? 'For a minute now: ' : ''}${lineOf(condition)}`);
      entry.logged = level;
    }
  }
}

/**
 * The identity of a condition. A wait for a member stays the same condition when the last error changes, and a weakness when its
 * measurement changes.
 */
function keyOf(condition: MemberCondition): string {
  if (condition.kind === 'weakness' || condition.kind === 'fault') return condition.text;
  return condition.absent === undefined
    ? conditionText(condition)
    : `${condition.kind} ${condition.absent.name}`;
}

/**
 * The log line of a condition. It never suggests a command that discards writes while members are unreachable, because they may be working
 * on the other side of a partition.
 */
function lineOf(condition: MemberCondition): string {
  const { loss, text } = condition;
  if (loss === undefined || loss.silent.length === 0) return conditionText(condition);
  return `${text} ${reasonIn(condition)} Start the unreachable members, or check the network. If they are permanently lost, \`vedette status\` shows the next step.`;
}
