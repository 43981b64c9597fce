/**
 * Decides when to correct a replica that does not follow the monitored master: a returned old master, or a replica that was told to follow
 * another server.
 *
 * Corrections wait, because another sentinel may have a newer configuration that has not arrived yet. An early correction would undo its
 * failover. A returned master need not wait when a majority has just confirmed the configuration (latest-config-check.ts).
 *
 * In a durable group the terms of the servers show which configuration is the later one, and a server refuses to follow a master of an
 * earlier term. So a quick correction undoes nothing. It matters there, because a returned master is in sync again only when it follows the
 * new one. Pure.
 */

import { isFormed, isStrangerTo, type DurableReport } from '../instances/durable-mode-info.js';

/** How a server of a durable group that does not follow the monitored master compares with that master, by the terms in INFO. */
export type DurableOrdering =
  /** No comparison is possible: the group is not durable, the monitored master does not lead it, or the server has no master. */
  | 'unknown'
  /** The server follows a later master than the monitored one, or is that master. */
  | 'ahead'
  /** The monitored master is the latest one, and the server does not lead its group. */
  | 'behind';

export interface CorrectionFacts {
  readonly nowMs: number;
  /** The master has the expected role, is not suspected, and has replied to INFO recently. */
  readonly masterIsSane: boolean;
  readonly reportedRole: 'master' | 'replica';
  readonly reportedRoleSinceMs: number;
  readonly followsMaster: boolean;
  readonly masterSinceMs: number;
  readonly lastSuspectedMs: number | null;
  readonly lastCorrectedMs: number | null;
  /**
   * This sentinel has replaced the server as master because it had lost its data. Until it follows the new master, clients may write to it.
   */
  readonly cameBackEmpty: boolean;
  /** From when a majority of the sentinels counts as having confirmed the configuration; null if it has not. */
  readonly confirmedFromMs: number | null;
  readonly isBeingPromoted: boolean;
  readonly ordering: DurableOrdering;
  /** How many reachable sentinels correct a returned master of a durable group before this one. */
  readonly queuePosition: number;
  readonly publishPeriodMs: number;
  readonly failoverTimeoutMs: number;
}

export type Correction = 'convert-to-slave' | 'fix-slave-config';

/** The time for a hello with a newer configuration to arrive, in publish periods. */
const PROPAGATION_PUBLISH_PERIODS = 4;
/** The time between the corrections of two sentinels. The later one sees in INFO that the first has done it. */
const CORRECTION_SPACING_MS = 50;

export function durableOrdering(
  master: { readonly leadingTerm: number | null; readonly durable: DurableReport | null },
  server: { readonly durable: DurableReport | null },
): DurableOrdering {
  const { leadingTerm } = master;
  const { durable } = server;
  if (durable === null || leadingTerm === null || durable.state === 'standing') return 'unknown';
  // A server that has come back empty begins a group of its own, whose terms say nothing about this one.
  if (isStrangerTo(durable, master.durable)) return 'behind';
  if (!isFormed(durable) && durable.group !== master.durable?.group) return 'unknown';
  const isLater = durable.term > leadingTerm || isStrangerTo(master.durable, durable);
  if (!isLater || durable.state === 'not-leading') return 'behind';
  // The server's later master may be gone. Then the monitored master learns only from this server that it was replaced.
  return durable.state === 'apart' ? 'unknown' : 'ahead';
}

/** The needed correction and its earliest time; null if the replica needs none. */
export function correctionFor(
  facts: CorrectionFacts,
): { readonly kind: Correction; readonly fromMs: number } | null {
  if (facts.isBeingPromoted || facts.ordering === 'ahead') return null;
  const propagationMs = PROPAGATION_PUBLISH_PERIODS * facts.publishPeriodMs;
  if (facts.reportedRole === 'master') {
    if (facts.ordering === 'behind') {
      const repeatMs = facts.lastCorrectedMs === null ? 0 : facts.lastCorrectedMs + propagationMs;
      const fromMs = Math.max(
        facts.reportedRoleSinceMs + facts.queuePosition * CORRECTION_SPACING_MS,
        repeatMs,
      );
      return { kind: 'convert-to-slave', fromMs };
    }
    const regularMs = waitEndMs(facts, facts.reportedRoleSinceMs, facts.cameBackEmpty ? 0 : propagationMs);
    return { kind: 'convert-to-slave', fromMs: Math.min(regularMs, facts.confirmedFromMs ?? Infinity) };
  }
  if (facts.followsMaster) return null;
  const waitMs = facts.ordering === 'behind' ? propagationMs : facts.failoverTimeoutMs;
  return { kind: 'fix-slave-config', fromMs: waitEndMs(facts, facts.masterSinceMs, waitMs) };
}

export function mayCorrectNow(facts: CorrectionFacts, fromMs: number): boolean {
  return facts.masterIsSane && facts.nowMs > fromMs;
}

/** When the wait before a correction ends. It starts again after a suspicion and after a correction. */
function waitEndMs(facts: CorrectionFacts, sinceMs: number, waitMs: number): number {
  return Math.max(sinceMs, facts.lastSuspectedMs ?? sinceMs, facts.lastCorrectedMs ?? sinceMs) + waitMs;
}
