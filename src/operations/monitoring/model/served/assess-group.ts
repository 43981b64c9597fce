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
import type { Check } from '../../../../failover/checks.js';
import { sceneOf, statusOf } from '../scene.js';
import { causesOf, rootsIn } from '../causes/causes.js';
import { consistencyOf } from '../consistency.js';
import { COMMON_RULES } from '../findings/findings.js';
import { describeStall } from '../../../../member/model/stall.js';
import type { Status } from '../status.js';
import { printable } from '../../../../client/reply-text.js';
import type { Reading, Readings } from '../../reading/reading.js';
import { absentMembers } from './causes/absences.js';
import { withMemberNotes } from './causes/member-notes.js';
import { GroupShell } from './group-shell.js';
import { Members, type GroupScene, type Member } from './members.js';
import { groupOutlook } from './outlook.js';
import type { ReportedGroup } from './reported-group.js';
import { rowsOf } from './rows.js';
import { backupOf, DATA_RULES } from './rules/data.js';
import { FILE_RULES } from './rules/files.js';
import { LIST_RULES } from './rules/lists.js';
import { MACHINE_RULES } from './rules/machines.js';
import { PROCESS_RULES, withTroubles } from './rules/processes.js';
import { topologyOf } from './topology.js';

const RULES = [
  ...COMMON_RULES,
  ...PROCESS_RULES,
  ...LIST_RULES,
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
  const scene = groupScene(group, probes, cli);
  const { members, readings } = scene;
  const nameOf = (address: string): string => members.nameOf(address);
  const observations = withTroubles(
    RULES.flatMap((rule) => [...rule(scene)]),
    scene,
  );
  const roots = withMemberNotes(rootsIn(scene, observations, absentMembers(scene)), scene);
  const causes = causesOf(roots, nameOf);
  const status = statusOf(scene, observations, causes, (health) => groupOutlook(scene, health, causes));
  return {
    ...status,
    groups: status.groups.map((each, index) => ({
      ...each,
      consistency:
        group.layout === null
          ? each.consistency
          : consistencyOf(scene.groups[index], readings.timeMs, nameOf),
    })),
    served: rowsOf(scene, status.members),
    backup: backupOf(scene),
  };
}

function groupScene(group: ReportedGroup, probes: Readings, cli: readonly string[]): GroupScene {
  // Build the topology twice, because only it shows which probe belongs to which member.
  const probed = new Members(group, topologyOf(group, probes));
  const byAddress = new Map(
    [...probes.byAddress].map(([address, reading]) => [address, withReport(reading, probed.at(address))]),
  );
  const readings = { ...probes, byAddress };
  const topology = topologyOf(group, readings);
  const members = new Members(group, topology);
  const shell = new GroupShell(cli, readings, topology, group, members);
  return { ...sceneOf(readings, topology, shell), group, members };
}

/**
 * Corrects a probe's reading with its member's report. A member knows why its server is silent, and tests its entire data directory, so it
 * notices failures that the server's dry run misses.
 */
function withReport(reading: Reading, member: Member | undefined): Reading {
  const { answer, problem, kind } = reading;
  if (answer !== null && member?.state === 'disk fails') {
    const own = new Map(answer.checks.own).set('', [...(answer.checks.own.get('') ?? []), FAILED_DISK]);
    return { ...reading, answer: { ...answer, checks: { ...answer.checks, own } } };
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
