/** The steps of an assessment that manually configured instances and members of `vedette serve` share. Pure. */
import { counted, listed } from '../../../base/text/format.js';
import type { Readings } from '../reading/instance-responses.js';
import type { AdviceWriter } from './advice/advice-writer.js';
import { consistencyOf } from './consistency-check-results.js';
import { findingsFrom } from './findings/findings.js';
import type { Observation, AssessmentContext } from './findings/rule.js';
import { membersOf } from './status-table-rows.js';
import { migrationStatus } from './migration-status.js';
import { rescuedFilesOf } from './rescued-files.js';
import type { Cause, Finding, FindingCode, Health, Status } from './status.js';
import type { Topology } from './topology.js';
import { judge } from './failover-verdict.js';

/** The titles of these findings say more than the forecast of a failover. */
const HEADLINE_FINDINGS: readonly FindingCode[] = ['split-brain', 'no-sentinels'];

export function assessmentContextOf(
  readings: Readings,
  topology: Topology,
  adviceWriter: AdviceWriter,
): AssessmentContext {
  const groups = topology.groups.map((group) => ({ ...group, ...judge(group, readings.timeMs) }));
  return { readings, topology, groups, adviceWriter };
}

export function statusOf(
  context: AssessmentContext,
  observations: readonly Observation[],
  causes: readonly Cause[],
  availabilityAt: (health: Health) => string,
): Status {
  const { readings, topology, groups: judged } = context;
  const { mode, timeMs } = readings;
  const findings = findingsFrom(observations);
  const groups = judged.map(
    ({ name, ownedSlots, isNamedShard, master, replicas, limits, votes, verdict }) => ({
      name,
      slotCount: isNamedShard === true ? ownedSlots : undefined,
      master: master.address,
      replicas: replicas.map(({ address }) => address),
      isDurable: limits.membersOnly,
      voters: votes,
      forecast: verdict.text,
      verdict,
      consistency: consistencyOf({ master, replicas }, timeMs),
    }),
  );
  const worstSeverity = findings[0]?.severity ?? 'advice';
  const health = worstSeverity === 'advice' ? 'healthy' : worstSeverity;
  const migration = migrationStatus(judged);
  return {
    mode,
    timeMs,
    health,
    summary: summaryOf(health, judged, findings),
    members: membersOf(topology),
    groups,
    findings,
    causes,
    outlook: migration !== undefined && health !== 'down' ? migration.text : availabilityAt(health),
    migration,
    rescuedFiles: rescuedFilesOf(context),
  };
}

function summaryOf(
  health: Health,
  groups: AssessmentContext['groups'],
  findings: readonly Finding[],
): string {
  const affected = groups.filter(({ verdict }) => verdict.health === health).map(({ master }) => master.name);
  switch (health) {
    case 'healthy':
      return groups.length === 1
        ? 'A failover would work now.'
        : `A failover would work now for each of the ${counted(groups.length, 'master')}.`;
    case 'at-risk': {
      if (affected.length === 0 || HEADLINE_FINDINGS.includes(findings[0].code))
        return `${findings[0].title}.`;
      const verdicts = groups.map(({ verdict }) => verdict).filter((verdict) => verdict.health === health);
      const masters = listed(affected, 2);
      if (verdicts.some(({ obstacle }) => obstacle !== null))
        return `A failover would not work now for ${masters}.`;
      return verdicts.some(({ risks }) => risks.length > 0)
        ? `A failover is not safe now for ${masters}.`
        : `It is unknown whether a failover would work for ${masters}.`;
    }
    case 'down':
      return affected.length === 0
        ? `${findings[0].title}.`
        : `No writes are possible at ${listed(affected, 2)}.`;
  }
}
