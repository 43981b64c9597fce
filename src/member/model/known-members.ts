/** Finds the members and their list from reports that may disagree. Pure. */
import { hostsOf } from './layout.js';
import { describeList, type MemberList, type MemberName } from './member-list.js';
import type { Report } from './report.js';

/** The members to ask after this one. A wrong list lacks some with which it has worked. A copy under a new name never worked with those. */
export function namesKnownTo(report: Report): MemberName[] {
  const { name, list, group, agreedNames = [], reachedRuns } = report;
  // A new member also works with the one that it replaces.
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

/** The list that most members have. Among equals it is the one on which they last agreed, or else the best fit to those that answer. */
export function usualList(reports: readonly Report[]): MemberList | undefined {
  const answering = [
    ...new Set(reports.flatMap((report) => [report, ...report.reachedRuns]).map(({ name }) => name)),
  ];
  const holders = (list: MemberList): number =>
    reports.filter((each) => describeList(each.list) === describeList(list)).length;
  const agreements = ({ names }: MemberList): number =>
    reports.filter(({ agreedNames }) => agreedNames?.toSorted().join() === names.toSorted().join()).length;
  const misfits = ({ names }: MemberList): number =>
    names.filter((name) => !answering.includes(name)).length +
    answering.filter((name) => !names.includes(name)).length;
  return reports
    .map(({ list }) => list)
    .sort((a, b) => holders(b) - holders(a) || agreements(b) - agreements(a) || misfits(a) - misfits(b))
    .at(0);
}
