/** The finding about members whose member lists differ. */
import { hostsIn } from '../../../../../member/model/shard-layout.js';
import { describeList, type MemberList, type MemberName } from '../../../../../member/model/member-list.js';
import { hasData, type Report } from '../../../../../member/model/status-report.js';
import { enumerated } from '../../../../../base/text/format.js';
import { majorityOf } from '../../../../../failover/vote-count.js';
import { advice, processStep } from '../../advice/step.js';
import { sanitized } from '../admin-command-advice.js';
import type { ReportedGroup } from '../reported-group.js';
import type { GroupRule } from './rule.js';

export const LIST_SETTING = '--members';

const differentMemberLists: GroupRule = function* ({ group }) {
  const { outliers, list } = group;
  if (outliers.length === 0) return;
  const namesOf = (reports: readonly Report[]): string[] => reports.map(({ name }) => group.nameOf(name));
  const flagsOf = (each: MemberList): string =>
    sanitized(
      describeList(each)
        .replace('--shards N', `--shards ${each.shardCount}`)
        .replaceAll(/[^ ,]+:\d+/g, (name) => group.nameOf(name as MemberName)),
    );
  const unlisted = outliers.filter(({ name }) => !list.names.includes(name));
  const listed = namesOf(outliers.filter((report) => !unlisted.includes(report)));
  const needed = unlisted.filter((report) => !isDispensable(report, unlisted, group));
  const surplus = namesOf(unlisted.filter((report) => !needed.includes(report)));
  const lists = [...new Set(outliers.map((report) => flagsOf(report.list)))].map((flags) => {
    const names = namesOf(outliers.filter((report) => flagsOf(report.list) === flags));
    return `${enumerated(names)} ${names.length === 1 ? 'has' : 'have'} ${flags}.`;
  });
  const steps = [
    listed.length > 0 &&
      processStep(
        `If that is a mistake, restart ${enumerated(listed)} with ${flagsOf(list)}.`,
        'restart',
        listed,
      ),
    surplus.length > 0 && processStep(`If that is a mistake, stop ${enumerated(surplus)}.`, 'stop', surplus),
    needed.length > 0 &&
      advice(`Keep ${enumerated(namesOf(needed))} running, because the group may still need the data there.`),
    advice(
      'If you are changing the list, restart each member that has the old one with the new one, one by one.',
    ),
  ];
  yield {
    code: 'settings-differ',
    severity: 'at-risk',
    title: `${enumerated(namesOf(outliers))} ${outliers.length === 1 ? 'has' : 'have'} a different member list`,
    members: namesOf(outliers),
    reason: `${lists.join(' ')} The group has ${flagsOf(list)}.`,
    commands: steps.filter((step) => step !== false),
    setting: LIST_SETTING,
  };
};

/** Whether the reports show that every shard has its data and a majority without the members that would stop. */
function isDispensable(
  report: Report,
  stopping: readonly Report[],
  { view, layout }: ReportedGroup,
): boolean {
  if (view === null || hostsIn(layout).includes(report.name)) return false;
  const stays = (name: MemberName): boolean => !stopping.some((each) => each.name === name);
  return (
    (!hasData(report) && view.health !== 'unavailable') ||
    view.shards.every((shard) => {
      const voters = shard.voters ?? shard.members;
      const working = voters.filter(
        (name) =>
          stays(name) &&
          view.reportOf(name)?.isReady === true &&
          (shard.isInSync(name) || view.reportOf(name)?.list.witnesses.includes(name) === true),
      );
      // With votes, a majority that is in sync elects a master that has every write.
      const keepsMaster = shard.voters !== null || (shard.master !== null && stays(shard.master.name));
      return shard.isWritable && keepsMaster && working.length >= majorityOf(voters.length);
    })
  );
}

export const MEMBER_LIST_RULES: readonly GroupRule[] = [differentMemberLists];
