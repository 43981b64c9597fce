/** Makes the model of a topology from the answers of its members. Pure. */
import { counted, listed } from '../format.js';
import type { Readings } from '../reading/reading.js';
import { backupStatus } from './backup.js';
import { clusterTopology } from './cluster-topology.js';
import { causesIn } from './causes/causes.js';
import { outlookOf } from './causes/outlook.js';
import { withFailingDisks } from './failing-disks.js';
import { findingsFrom, observationsIn } from './findings/findings.js';
import { Shell } from './findings/shell.js';
import { membersOf } from './members.js';
import { migrationStatus } from './migration.js';
import { sentinelTopology } from './sentinel-topology.js';
import { ServedMembers } from './served-members.js';
import { servedTopology } from './served-topology.js';
import { withSilenceLimit } from './silence.js';
import type { Finding, GroupStatus, Health, Status } from './status.js';
import type { Topology } from './topology.js';
import { judge } from './verdict.js';
import { consistencyOf } from './consistency.js';

/** @param cli the words that begin a command of vedette-cli for these members, with their options for TLS */
export function assess(answers: Readings, cli: readonly string[]): Status {
  const { mode, timeMs } = answers;
  const seen = topologyOf(answers);
  const readings = withFailingDisks(answers, servedIn(answers, seen));
  const topology = readings === answers ? seen : topologyOf(readings);
  const served = servedIn(readings, topology);
  const judged = topology.groups.map((group) => ({
    ...group,
    ...judge(withSilenceLimit(group, served), timeMs),
  }));
  const shell = new Shell(cli, mode, readings.served, readings.logins);
  const scene = { readings, topology, groups: judged, shell, served };
  const observations = observationsIn(scene);
  const findings = findingsFrom(observations);
  const groups = judged.map(({ name, slotCount, master, replicas, limits, votes, verdict }) => ({
    name,
    slotCount,
    master: master.address,
    replicas: replicas.map(({ address }) => address),
    isDurable: limits.membersOnly,
    voters: votes,
    forecast: served?.named(verdict.text) ?? verdict.text,
    verdict,
    consistency: consistencyOf({ master, replicas }, timeMs, (server) =>
      slotCount === undefined || served === null ? server : served.nameOf(server),
    ),
  }));
  const gravest = findings[0]?.severity ?? 'advice';
  const health = gravest === 'advice' ? 'healthy' : gravest;
  const summary = summaryOf(health, groups, findings);
  const backup = backupStatus(readings.backups ?? [], timeMs);
  const members = membersOf(topology);
  const causes = causesIn(scene, observations);
  const migration = migrationStatus(readings, judged);
  const outlook =
    migration !== undefined && health !== 'down' ? migration.text : outlookOf(scene, health, causes);
  return {
    mode,
    timeMs,
    health,
    summary,
    members,
    groups,
    findings,
    causes,
    outlook,
    served: served?.rows(members, readings.overloads),
    backup,
    migration,
  };
}

/** Returns a function that calls the members of `vedette serve` in a text by their names. */
export function namerOf(readings: Readings): (text: string) => string {
  const served = servedIn(readings, topologyOf(readings));
  return (text) => served?.named(text) ?? text;
}

function topologyOf(readings: Readings): Topology {
  if (readings.mode === 'cluster') return clusterTopology(readings);
  const roster = readings.served?.roster?.();
  // Without a member's report the name may have led to sentinels that were started by hand.
  const hasSentinels = [...readings.byAddress.values()].some(
    ({ kind, answer }) => kind === 'sentinel' && answer !== null,
  );
  return roster === undefined || (!roster.electsByItself && hasSentinels)
    ? sentinelTopology(readings)
    : servedTopology(readings, roster);
}

function servedIn({ served, mode }: Readings, topology: Topology): ServedMembers | null {
  return served?.roster === undefined ? null : new ServedMembers(served.roster(), topology, mode);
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
        : `Could not check whether a failover would work for ${masters}.`;
    }
    case 'down':
      return affected.length === 0
        ? `${findings[0].title}.`
        : `No writes are possible at ${listed(affected, 2)}.`;
  }
}
