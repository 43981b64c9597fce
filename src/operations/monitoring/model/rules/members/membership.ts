/** Rules about who is in a group: member lists that differ or are too short, and replicas that belong to no member. */
import { counted, enumerated } from '../../../../../base/text/format.js';
import { addressIn } from '../../../../../client/printable-text.js';
import { majorityOf } from '../../../../../failover/voting/vote-count.js';
import { describeList, type MemberList, type MemberName } from '../../../../../member/model/member-list.js';
import { hostsIn } from '../../../../../member/model/shard-layout.js';
import { hasData, type Report } from '../../../../../member/model/status-report.js';
import { advice, processStep } from '../../advice/step.js';
import { sanitized } from '../../managed/admin-command-advice.js';
import type { GroupContext } from '../../managed/members.js';
import type { ReportedGroup } from '../../managed/reported-group.js';
import { flagsOf } from '../../sentinel-views.js';
import type { Explanations } from '../rule.js';

const MIN_MEMBERS = 3;

export function* differentMemberLists({ group }: GroupContext): Explanations {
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
    title: `${enumerated(namesOf(outliers))} ${outliers.length === 1 ? 'has' : 'have'} a different member list`,
    members: namesOf(outliers),
    reason: `${lists.join(' ')} The group has ${flagsOf(list)}.`,
    commands: steps.filter((step) => step !== false),
    setting: '--members',
    // A member derives that setting from its list.
    explains: [
      { address: null, codes: ['even-voters'] },
      { address: null, codes: ['settings-differ'], setting: 'min-replicas-to-acknowledge' },
    ],
  };
}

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

export function* smallGroup({ group: { list, servers }, groups }: GroupContext): Explanations {
  if (list.isCluster || servers.length >= MIN_MEMBERS || groups.length === 0) return;
  const codes = [
    'no-replica',
    'no-successor',
    'no-quorum',
    'shared-host',
    'even-voters',
    'one-host',
  ] as const;
  yield {
    title: `The group has only ${counted(servers.length, 'member')}`,
    reason: 'A failover needs three members, of which one may be a witness.',
    commands: [advice('Add members on other machines (docs/operating.md has the steps).')],
    mayExplain: [{ address: null, codes }],
  };
}

export function* externalReplicas({ topology: { outsiders = [], ports = [] } }: GroupContext): Explanations {
  const listed = ports.flatMap(({ response }) => response?.masters.at(0)?.replicas ?? []);
  for (const { address, response } of outsiders) {
    const members = [address];
    yield {
      title: 'A server outside the member list is replicating the data',
      members,
      reason: 'It does not count toward the write quorum, and cannot become the master.',
      commands: [advice('If it should, add it as a member (docs/operating.md has the steps).')],
    };
    // This program has no login for external replicas, but the members may have one.
    const opinions = listed.filter((fields) => addressIn(fields) === address);
    const reached = opinions.filter((fields) => !flagsOf(fields).includes('s_down'));
    const isUnlinked = reached.some((fields) => fields.get('master-link-status') === 'err');
    if (response === null ? isUnlinked : response.info.get('master_link_status') === 'down')
      yield {
        title: 'An external replica has no link to the master',
        members,
        reason: 'It serves stale data meanwhile.',
        commands: [advice('Check its masterauth, and see its log.')],
      };
    if (opinions.length > 0 && reached.length === 0)
      yield {
        title: 'The members cannot repoint an external replica',
        members,
        reason:
          'It is running, but refuses them or is unreachable, so it serves stale data after a failover. If it has a password, give that to each member with --external-replica-password. Otherwise it needs "protected-mode no".',
      };
  }
}
