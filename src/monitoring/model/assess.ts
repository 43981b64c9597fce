/** Makes the model of a topology from the answers of its members. Pure. */
import { counted, listed } from '../format.js';
import type { Readings } from '../reading/reading.js';
import { backupStatus } from './backup.js';
import { clusterTopology } from './cluster-topology.js';
import { findingsIn } from './findings/findings.js';
import { Shell } from './findings/shell.js';
import { membersOf } from './members.js';
import { sentinelTopology } from './sentinel-topology.js';
import type { Finding, GroupStatus, Health, Status } from './status.js';
import { judge } from './verdict.js';

/** @param cli the words that begin a command of vedette-cli for these members, with their options for TLS */
export function assess(readings: Readings, cli: readonly string[]): Status {
  const { mode, timeMs } = readings;
  const topology = mode === 'sentinel' ? sentinelTopology(readings) : clusterTopology(readings);
  const judged = topology.groups.map((group) => ({ ...group, ...judge(group, mode, timeMs) }));
  const findings = findingsIn({
    readings,
    topology,
    groups: judged,
    shell: new Shell(cli, mode, readings.served),
  });
  const groups = judged.map(({ name, master, replicas, limits, votes, verdict }) => ({
    name,
    master: master.address,
    replicas: replicas.map(({ address }) => address),
    isDurable: limits.membersOnly,
    voters: votes,
    verdict,
  }));
  const gravest = findings[0]?.severity ?? 'advice';
  const health = gravest === 'advice' ? 'healthy' : gravest;
  const summary = summaryOf(health, groups, findings);
  const backup = backupStatus(readings.backups ?? [], timeMs);
  return { mode, timeMs, health, summary, members: membersOf(topology), groups, findings, backup };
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
        : `It could not be checked whether a failover would work for ${masters}.`;
    }
    case 'down':
      return affected.length === 0
        ? `${findings[0].title}.`
        : `No writes are possible at ${listed(affected, 2)}.`;
  }
}
