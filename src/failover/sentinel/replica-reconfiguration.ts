/** Reconfigures the other replicas to follow the promoted one: a limited number at a time, each watched until it follows. */
import type { ReconfigurationStage } from '../events.js';
import type { LeadershipAction, LeadershipFacts, ObservedReplica } from './sentinel-leadership-types.js';

interface Progress {
  stage: 'sent' | 'in-progress' | 'done';
  readonly sentMs: number;
  readonly sentAtReport: number;
}

export class Reconfigurations {
  readonly #progress = new Map<string, Progress>();

  stageOf(replica: string): Progress['stage'] | null {
    return this.#progress.get(replica)?.stage ?? null;
  }

  get isAnyDone(): boolean {
    return this.#progress.values().some(({ stage }) => stage === 'done');
  }

  /** When the earliest REPLICAOF that has had no effect times out; Infinity if none is pending. */
  deadlineMs({ reconfigurationTimeoutMs }: LeadershipFacts): number {
    let earliestMs = Infinity;
    for (const { stage, sentMs } of this.#progress.values()) {
      if (stage === 'sent') earliestMs = Math.min(earliestMs, sentMs + reconfigurationTimeoutMs);
    }
    return earliestMs;
  }

  /**
   * Processes the replicas' reports, and sends REPLICAOF to further replicas.
   * @returns the replicas that do not follow yet, without those that are down
   */
  step(
    promoted: string,
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): readonly ObservedReplica[] {
    const others = facts.replicas.filter(
      ({ name, isProtected }) => name !== promoted && isProtected !== true,
    );
    for (const replica of others) this.#followProgress(replica, nowMs, facts, actions);
    this.#sendReplicaOf(promoted, others, nowMs, facts, actions);
    return others.filter(({ name, suspected }) => !suspected && this.stageOf(name) !== 'done');
  }

  /** Sends REPLICAOF to the replicas that have not been sent one yet, without waiting for the result. */
  reconfigureRemaining(
    promoted: string,
    unfinished: readonly ObservedReplica[],
    actions: LeadershipAction[],
  ): void {
    for (const { name, connected } of unfinished) {
      if (!connected || this.#progress.has(name)) continue;
      actions.push({ do: 'point', replica: name, to: promoted }, report(name, 'sent-best-effort'));
    }
  }

  #followProgress(
    replica: ObservedReplica,
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): void {
    const progress = this.#progress.get(replica.name);
    if (progress === undefined) return;
    const reported = replica.reportNumber > progress.sentAtReport;
    if (progress.stage === 'sent' && reported && replica.followsPromoted) {
      progress.stage = 'in-progress';
      actions.push(report(replica.name, 'in-progress'));
    }
    if (progress.stage === 'in-progress' && replica.followsPromoted && replica.masterLinkUp) {
      progress.stage = 'done';
      actions.push(report(replica.name, 'done'));
      if (facts.limits.membersOnly) for (const action of remainingSteps(replica.name)) actions.push(action);
    }
    if (progress.stage === 'sent' && nowMs >= progress.sentMs + facts.reconfigurationTimeoutMs) {
      progress.stage = 'done';
      actions.push(report(replica.name, 'timed-out'));
      if (facts.limits.membersOnly) for (const action of remainingSteps(replica.name)) actions.push(action);
    }
  }

  #sendReplicaOf(
    promoted: string,
    others: readonly ObservedReplica[],
    nowMs: number,
    facts: LeadershipFacts,
    actions: LeadershipAction[],
  ): void {
    let inFlight = 0;
    for (const { name, suspected } of others) {
      const stage = this.stageOf(name);
      if (!suspected && (stage === 'sent' || stage === 'in-progress')) inFlight++;
    }
    for (const { name, connected, isAwaited, reportNumber } of others) {
      if (inFlight >= Math.max(1, facts.parallelSyncs)) return;
      if (!connected || isAwaited === true || this.#progress.has(name)) continue;
      this.#progress.set(name, { stage: 'sent', sentMs: nowMs, sentAtReport: reportNumber });
      inFlight++;
      actions.push({ do: 'point', replica: name, to: promoted }, report(name, 'sent'));
    }
  }
}

function report(replica: string, stage: ReconfigurationStage): LeadershipAction {
  return { do: 'report', occurrence: { kind: 'reconfiguration', replica, stage } };
}

/**
 * The steps that are deferred for a replica of a durable group. It gets only REPLICAOF at first, because the new master's first write waits
 * for it.
 */
function remainingSteps(replica: string): LeadershipAction[] {
  return [
    { do: 'save-role', replica },
    { do: 'disconnect-clients', replica },
  ];
}
