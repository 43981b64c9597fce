/** Findings about members whose configuration or password files differ. */
import { textFromBytes } from '../../../../../base/resp/ascii.js';
import type { AccessReport, Report } from '../../../../../member/model/status-report.js';
import { listed } from '../../../../../base/text/format.js';
import { serversOf } from '../../findings/rule.js';
import { settingOf } from '../../topology.js';
import type { GroupContext } from '../members.js';
import type { GroupRule } from './rule.js';

function membersIn({
  group,
}: GroupContext): (Omit<Report, 'name'> & { readonly name: string; readonly access: AccessReport })[] {
  return group.reports.flatMap(({ access, ...report }) =>
    access === undefined || report.phase === 'retired'
      ? []
      : { ...report, name: group.nameOf(report.name), access },
  );
}

function haveDifferentLimits({ groups }: GroupContext): boolean {
  return groups.some(
    (group) => new Set(serversOf(group).flatMap((server) => settingOf(server, 'maxmemory') ?? [])).size > 1,
  );
}

const differentConfigurations: GroupRule = function* (context) {
  const files = membersIn(context).flatMap(({ name, access }) =>
    access.files === null
      ? []
      : { name, lines: new Map(access.files.map(([subject, line]) => [textFromBytes(subject), line])) },
  );
  const subjects = [...new Set(files.flatMap(({ lines }) => [...lines.keys()]))].sort();
  const differing = subjects.filter((subject) =>
    files.some(({ lines }) => lines.get(subject) !== files[0].lines.get(subject)),
  );
  if (differing.length === 0) return;
  // The finding about the servers' values says more. But CONFIG SET can hide the difference until a restart.
  if (differing.every((subject) => subject === 'setting maxmemory') && haveDifferentLimits(context)) return;
  const groupsOfMembers = membersByKey(files, ({ lines }) =>
    differing.map((subject) => lines.get(subject)).join(),
  );
  const flag = differing.includes('setting maxmemory') ? ' --maxmemory counts as a line of the file.' : '';
  yield {
    code: 'settings-differ',
    severity: 'advice',
    title: 'The --config files differ',
    members: [],
    reason: `They disagree on ${listed(differing, 6)}, so a failover can change that. There is one file at ${groupsOfMembers.join('; another at ')}. Make the files equal, and restart the members whose file has changed.${flag}`,
    commands: [],
  };
};

const differentPasswords: GroupRule = function* (context) {
  const members = membersIn(context);
  const groupsOfMembers = membersByKey(members, ({ passwordHashes }) =>
    [...new Set(passwordHashes)].sort().join(),
  );
  if (groupsOfMembers.length > 1 && members.some(({ access }) => access.arePasswordsDisputed === true)) {
    yield {
      code: 'passwords-differ',
      severity: 'at-risk',
      title: 'The password files differ',
      members: [],
      reason: `There is one file at ${groupsOfMembers.join('; another at ')}, for longer than a rotation takes. The group accepts the passwords of all, and loses one with the last member that has it. Make the files equal.`,
      commands: [],
    };
  }
  for (const { name } of members.filter(({ access }) => access.hasOldPassword)) {
    yield {
      code: 'passwords-differ',
      severity: 'advice',
      title: 'A member has an old password',
      members: [],
      reason: `${name} has a password that the group has retired, so clients cannot use it. Give that member the current one.`,
      commands: [],
    };
  }
};

const openClients: GroupRule = function* (context) {
  const members = membersIn(context);
  const closed = members.filter(({ access }) => access.isOpenToClients !== true).map(({ name }) => name);
  if (closed.length === members.length) return;
  yield closed.length === 0
    ? {
        code: 'no-client-password',
        severity: 'advice',
        title: 'Clients need no password',
        members: [],
        reason:
          'The members have --clients-without-password, so anybody who reaches their ports can read and change all data.',
        commands: [],
      }
    : {
        code: 'passwords-differ',
        severity: 'at-risk',
        title: 'Only some members accept clients without a password',
        members: [],
        reason: `--clients-without-password is missing at ${listed(closed, 6)}, so a failover can lock clients out or let them in. Give it to all members or to none.`,
        commands: [],
      };
};

/** The names of the members, in one text for each key. */
function membersByKey<Member extends { readonly name: string }>(
  members: readonly Member[],
  keyOf: (member: Member) => string,
): string[] {
  const namesWith = (key: string): string[] =>
    members.filter((member) => keyOf(member) === key).map(({ name }) => name);
  return [...new Set(members.map(keyOf))].map((key) => namesWith(key).sort().join(', ')).sort();
}

export const FILE_RULES: readonly GroupRule[] = [differentConfigurations, differentPasswords, openClients];
