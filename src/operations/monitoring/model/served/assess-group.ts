/** The status of a group of `vedette serve`, from its members' reports and the probes of its servers. Pure. */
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
  // Only the topology tells which probe belongs to which member.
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

/** A member knows why its server is silent. It also tries its whole directory, so it notices failures that the server's trial misses. */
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
