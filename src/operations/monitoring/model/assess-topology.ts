/**
 * Builds the status from the responses of the instances, and under `vedette serve` from the reports of the members. Pure.
 *
 * These are joined into one topology, and each group gets the verdict on its failover. Then the rules of rules/registry.ts run, and
 * what they find is folded into root causes. The most severe finding decides the health.
 */
import type { Readings } from '../reading/instance-responses.js';
import { AdviceWriter } from './advice/advice-writer.js';
import { availabilityOf, summaryOf } from './availability-summary.js';
import { clusterTopology } from './cluster-topology.js';
import { consistencyOf } from './consistency-check-results.js';
import { exposureOf } from './data-loss-exposure.js';
import { judge } from './failover-verdict.js';
import { GroupAdviceWriter } from './managed/group-advice-writer.js';
import { rowsOf } from './managed/member-rows.js';
import { isGroupContext, Members, type GroupContext } from './managed/members.js';
import { managedTopology, withReports } from './managed/topology.js';
import { rescuedFilesOf } from './rescued-files.js';
import { causesOf, findingsFrom, gravestOf, rootsIn } from './root-causes.js';
import { withResyncWarnings } from './rules/data-loss.js';
import { backupOf } from './rules/members/backup.js';
import { withChangedSettings } from './rules/members/changed-settings.js';
import { migrationStatus } from './rules/outages.js';
import { applyRules } from './rules/registry.js';
import type { AssessmentContext } from './rules/rule.js';
import { sentinelTopology } from './sentinel-topology.js';
import { membersOf } from './status-table-rows.js';
import type { Status } from './status.js';
import { rememberedTopology, standaloneTopology } from './topology-without-sentinels.js';
import { addressesOf, nameAt, type Topology } from './topology.js';

/** @param cli the start of a vedette-cli command line for these instances, with their TLS options */
export function assess(readings: Readings, cli: readonly string[]): Status {
  const context = contextOf(readings, cli);
  const managed = isGroupContext(context) ? context : undefined;
  const nameOf = (address: string): string => managed?.members.nameOf(address) ?? nameAt(address);
  const observations = withResyncWarnings(applyRules(context), context);
  const roots = rootsIn(observations);
  const causes = causesOf(managed ? withChangedSettings(roots, managed) : roots, nameOf);
  const findings = findingsFrom(observations);
  const severity = gravestOf(findings);
  const health = severity === 'advice' ? 'healthy' : severity;
  const members = membersOf(context.topology);
  const migration = migrationStatus(context.groups);
  const { mode, timeMs, group } = readings;
  return {
    mode,
    timeMs,
    health,
    summary: summaryOf(health, context.groups, findings),
    members,
    groups: context.groups.map(({ name, slots, slotCount, master, replicas, limits, votes, verdict }) => ({
      name,
      slots,
      slotCount,
      master: master.address,
      replicas: addressesOf(replicas),
      isDurable: limits.membersOnly,
      voters: votes,
      forecast: verdict.text,
      verdict,
      consistency: consistencyOf({ master, replicas }, timeMs, group?.layout ? nameOf : undefined),
    })),
    findings,
    causes,
    outlook:
      migration !== undefined && health !== 'down' ? migration.text : availabilityOf(context, health, causes),
    migration,
    rescuedFiles: rescuedFilesOf(context),
    exposure: health === 'healthy' && managed === undefined ? exposureOf(context) : undefined,
    served: managed && rowsOf(managed, members),
    backup: managed && backupOf(managed),
  };
}

function contextOf(probes: Readings, cli: readonly string[]): AssessmentContext | GroupContext {
  const { group } = probes;
  const readings = group === undefined ? probes : withReports(probes, group);
  const topology = group === undefined ? topologyOf(readings) : managedTopology(group, readings);
  const groups = topology.groups.map((each) => ({ ...each, ...judge(each, readings.timeMs) }));
  if (group === undefined)
    return { readings, topology, groups, adviceWriter: new AdviceWriter(cli, readings) };
  const members = new Members(group, topology);
  const adviceWriter = new GroupAdviceWriter(cli, readings, topology, group, members);
  return { readings, topology, groups, adviceWriter, group, members };
}

export function topologyOf(readings: Readings): Topology {
  if (readings.mode === 'cluster') return clusterTopology(readings);
  if (readings.mode === 'standalone') return standaloneTopology(readings);
  const topology = sentinelTopology(readings);
  return topology.sentinels.length > 0 ? topology : (rememberedTopology(readings) ?? topology);
}
