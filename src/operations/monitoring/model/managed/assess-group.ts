/**
 * Builds the status of a `vedette serve` group. Pure.
 *
 * There are two sources, and neither is enough. The members' reports say which servers belong to the group and why one does not work, but a
 * member may hang while its server serves, and members may disagree. The probes of the servers are more recent and work without the
 * members, but show only symptoms, and a firewall may block them.
 *
 * So the reports decide who is in the group, and the probes decide how each server is doing. Each fault is shown once, as one cause, under
 * the name of its member. Where a member knows the reason, its report replaces what the probes only suggest.
 *
 * `assessGroup` works in four steps. It joins the group view and the probes into a topology (topology.ts, members.ts), and corrects the
 * probes with what the members know, such as a failed disk or an overload. It then runs the rules that hold for any instances, and those in
 * rules/ that read reports; each yields findings. Next it folds the findings that only follow from others into root causes, and adds the
 * conditions that the members report (causes/). Finally it derives the health from the most severe finding, and adds the availability
 * summary, the table of members and the state of the backup.
 */
import type { Check } from '../../../../failover/failover-checks.js';
import { assessmentContextOf, statusOf } from '../shared-assessment-steps.js';
import { causesOf, rootsIn } from '../causes/root-causes.js';
import { consistencyOf } from '../consistency-check-results.js';
import { COMMON_RULES } from '../findings/findings.js';
import { describeStall } from '../../../../member/model/stalled-command-report.js';
import type { Status } from '../status.js';
import { printable } from '../../../../client/printable-text.js';
import type { Reading, Readings } from '../../reading/instance-responses.js';
import { absentMembers } from './causes/down-members.js';
import { withMemberConditions } from './causes/member-conditions.js';
import { GroupAdviceWriter } from './group-advice-writer.js';
import { Members, type GroupContext, type Member } from './members.js';
import { groupAvailabilitySummary } from './availability-summary.js';
import type { ReportedGroup } from './reported-group.js';
import { rowsOf } from './member-rows.js';
import { backupOf, DATA_RULES } from './rules/data-rules.js';
import { FILE_RULES } from './rules/config-file-rules.js';
import { MEMBER_LIST_RULES } from './rules/member-list-rules.js';
import { MACHINE_RULES } from './rules/machine-rules.js';
import { PROCESS_RULES, withMemberFaults } from './rules/process-rules.js';
import { topologyOf } from './topology.js';

const RULES = [
  ...COMMON_RULES,
  ...PROCESS_RULES,
  ...MEMBER_LIST_RULES,
  ...MACHINE_RULES,
  ...FILE_RULES,
  ...DATA_RULES,
];

const FAILED_DISK: Check = {
  subject: 'file',
  name: '',
  code: 'unwritable',
  reason: 'its member cannot write to its data directory',
};

export function assessGroup(group: ReportedGroup, probes: Readings, cli: readonly string[]): Status {
  const context = groupContextOf(group, probes, cli);
  const { members, readings } = context;
  const nameOf = (address: string): string => members.nameOf(address);
  const observations = withMemberFaults(
    RULES.flatMap((rule) => [...rule(context)]),
    context,
  );
  const roots = withMemberConditions(rootsIn(context, observations, absentMembers(context)), context);
  const causes = causesOf(roots, nameOf);
  const status = statusOf(context, observations, causes, (health) =>
    groupAvailabilitySummary(context, health, causes),
  );
  return {
    ...status,
    groups: status.groups.map((each, index) => ({
      ...each,
      consistency:
        group.layout === null
          ? each.consistency
          : consistencyOf(context.groups[index], readings.timeMs, nameOf),
    })),
    served: rowsOf(context, status.members),
    backup: backupOf(context),
  };
}

function groupContextOf(group: ReportedGroup, probes: Readings, cli: readonly string[]): GroupContext {
  // Build the topology twice, because only it shows which probe belongs to which member.
  const probed = new Members(group, topologyOf(group, probes));
  const byAddress = new Map(
    [...probes.byAddress].map(([address, reading]) => [address, withReport(reading, probed.at(address))]),
  );
  const readings = { ...probes, byAddress };
  const topology = topologyOf(group, readings);
  const members = new Members(group, topology);
  const adviceWriter = new GroupAdviceWriter(cli, readings, topology, group, members);
  return { ...assessmentContextOf(readings, topology, adviceWriter), group, members };
}

/**
 * Corrects a probe's reading with its member's report. A member knows why its server is silent, and tests its entire data directory, so it
 * notices failures that the server's dry run misses.
 */
function withReport(reading: Reading, member: Member | undefined): Reading {
  const { response, problem, kind } = reading;
  if (response !== null && member?.state === 'disk fails') {
    const selfChecks = new Map(response.checks.selfChecks).set('', [
      ...(response.checks.selfChecks.get('') ?? []),
      FAILED_DISK,
    ]);
    return { ...reading, response: { ...response, checks: { ...response.checks, selfChecks } } };
  }
  const { overload, stall } = member?.server ?? {};
  if (problem === null || problem.kind === 'denied' || kind === 'sentinel') return reading;
  const busy = (text: string): Reading => ({
    ...reading,
    problem: { ...problem, kind: 'busy', isReported: true, text },
  });
  if (overload !== undefined) return busy('it is overloaded');
  return stall?.outcome === 'running' ? busy(printable(`it ${describeStall(stall)}`)) : reading;
}
