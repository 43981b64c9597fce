/** Finds the members and their list from reports that may disagree. Pure. */
import { hostsOf } from './shard-layout.js';
import { describeList, type MemberList, type MemberName } from './member-list.js';
import type { Report } from './status-report.js';

/**
 * The members that a tool should query after this one. They include its last agreed list, because a wrong `--members` lacks some of those,
 * except for a copied directory under a new name, which never worked with them.
 */
export function namesKnownTo(report: Report): MemberName[] {
  const { name, list, group, agreedNames = [], reachedRuns } = report;
  // The peers that the member reaches are included, because a new member also works with the member that it replaces.
  const reached = isActive(report) ? reachedRuns.map((run) => run.name) : [];
  const ofShards = group?.layout?.shards.flatMap(hostsOf) ?? [];
  return [
    ...new Set([
      name,
      ...list.names,
      ...ofShards,
      ...reached,
      ...(agreedNames.includes(name) ? agreedNames : []),
    ]),
  ];
}

export function isActive({ phase, group }: Report): boolean {
  return phase === 'running' && group !== null;
}

/**
 * The list that most members have. In a tie it is the one on which they last agreed, or else the closest match to the reachable members.
 */
export function prevailingList(reports: readonly Report[]): MemberList | undefined {
  const responding = [
    ...new Set(reports.flatMap((report) => [report, ...report.reachedRuns]).map(({ name }) => name)),
  ];
  const holders = (list: MemberList): number =>
    reports.filter((each) => describeList(each.list) === describeList(list)).length;
  const agreements = ({ names }: MemberList): number =>
    reports.filter(({ agreedNames }) => agreedNames?.toSorted().join() === names.toSorted().join()).length;
  const mismatches = ({ names }: MemberList): number =>
    names.filter((name) => !responding.includes(name)).length +
    responding.filter((name) => !names.includes(name)).length;
  return reports
    .map(({ list }) => list)
    .sort((a, b) => holders(b) - holders(a) || agreements(b) - agreements(a) || mismatches(a) - mismatches(b))
    .at(0);
}
