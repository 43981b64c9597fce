/**
 * Makes the model of a topology from the answers of its instances, in three steps: what was observed (`facts/`), what that means
 * (`findings/`, `diagnoses/`, `causes/`), and what to do (`advice/`). Pure.
 */
import { counted, listed } from '../format.js';
import type { Readings } from '../reading/reading.js';
import { Shell } from './advice/shell.js';
import { absentInstances } from './causes/absences.js';
import { causesOf, rootsIn } from './causes/causes.js';
import { outlookOf } from './causes/outlook.js';
import { clusterTopology } from './cluster-topology.js';
import { consistencyOf } from './consistency.js';
import { DIAGNOSES } from './diagnoses/diagnoses.js';
import { withResyncWarnings } from './diagnoses/lost-history.js';
import { COMMON_RULES, findingsFrom, MANUAL_RULES } from './findings/findings.js';
import type { Observation, Scene } from './findings/rule.js';
import { membersOf } from './members.js';
import { migrationStatus } from './migration.js';
import { sentinelTopology } from './sentinel-topology.js';
import type { Cause, Finding, GroupStatus, Health, Status } from './status.js';
import { hasAddress, type Topology } from './topology.js';
import { judge } from './verdict.js';

/** @param cli the words that begin a command of vedette-cli for these instances, with their options for TLS */
export function assess(readings: Readings, cli: readonly string[]): Status {
  if (readings.group !== undefined) return readings.group.assess(readings, cli);
  const topology = readings.mode === 'cluster' ? clusterTopology(readings) : sentinelTopology(readings);
  const scene = sceneOf(readings, topology, new Shell(cli, readings));
  const observations = withResyncWarnings(
    [...COMMON_RULES, ...MANUAL_RULES, ...DIAGNOSES].flatMap((rule) => [...rule(scene)]),
    scene,
  );
  const causes = causesOf(rootsIn(scene, observations, absentInstances(scene)), withNodeIds);
  return statusOf(scene, observations, causes, (health) => outlookOf(scene, health, causes));
}

export function sceneOf(readings: Readings, topology: Topology, shell: Shell): Scene {
  const groups = topology.groups.map((group) => ({ ...group, ...judge(group, readings.timeMs) }));
  return { readings, topology, groups, shell };
}

export function statusOf(
  { readings, topology, groups: judged }: Scene,
  observations: readonly Observation[],
  causes: readonly Cause[],
  outlookAt: (health: Health) => string,
): Status {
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
  const gravest = findings[0]?.severity ?? 'advice';
  const health = gravest === 'advice' ? 'healthy' : gravest;
  const migration = migrationStatus(judged);
  return {
    mode,
    timeMs,
    health,
    summary: summaryOf(health, groups, findings),
    members: membersOf(topology),
    groups,
    findings,
    causes,
    outlook: migration !== undefined && health !== 'down' ? migration.text : outlookAt(health),
    migration,
  };
}

/** A node without an address is called by its id. */
function withNodeIds(text: string): string {
  return text.replace(/\b\w{8}:0\b/g, (address) =>
    hasAddress({ address }) ? address : `node ${address.slice(0, 8)}`,
  );
}

function summaryOf(health: Health, groups: readonly GroupStatus[], findings: readonly Finding[]): string {
  const affected = groups.filter(({ verdict }) => verdict.health === health).map(({ master }) => master);
  switch (health) {
    case 'healthy':
      return groups.length === 1
        ? 'A failover would work now.'
        : `A failover would work now for each of the ${counted(groups.length, 'master')}.`;
    case 'at-risk': {
      if (affected.length === 0) return `${findings[0].title}.`;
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
