/** Rules about members whose configuration or password files differ. */
import { textFromBytes } from '../../../../../base/resp/ascii.js';
import { listed } from '../../../../../base/text/format.js';
import type { AccessReport, Report } from '../../../../../member/model/status-report.js';
import type { GroupContext } from '../../managed/members.js';
import { serversOf, settingOf } from '../../topology.js';
import type { Explanations } from '../rule.js';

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

export function* differentConfigurations(context: GroupContext): Explanations {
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
    title: 'The --config files differ',
    setting: '--config',
    reason: `They disagree on ${listed(differing, 6)}, so a failover can change that. There is one file at ${groupsOfMembers.join('; another at ')}. Make the files equal, and restart the members whose file has changed.${flag}`,
  };
}

export function* differentPasswordFiles(context: GroupContext): Explanations {
  const members = membersIn(context);
  const files = membersByKey(members, ({ passwordHashes }) => [...new Set(passwordHashes)].sort().join());
  if (files.length > 1 && members.some(({ access }) => access.arePasswordsDisputed === true))
    yield {
      title: 'The password files differ',
      reason: `There is one file at ${files.join('; another at ')}, for longer than a rotation takes. The group accepts the passwords of all, and loses one with the last member that has it. Make the files equal.`,
    };
  for (const { name } of members.filter(({ access }) => access.hasOldPassword))
    yield {
      severity: 'advice',
      title: 'A member has an old password',
      reason: `${name} has a password that the group has retired, so clients cannot use it. Give that member the current one.`,
    };
  const closed = members.filter(({ access }) => access.isOpenToClients !== true).map(({ name }) => name);
  if (closed.length > 0 && closed.length < members.length)
    yield {
      title: 'Only some members accept clients without a password',
      reason: `--clients-without-password is missing at ${listed(closed, 6)}, so a failover can lock clients out or let them in. Give it to all members or to none.`,
    };
}

export function* openClients(context: GroupContext): Explanations {
  const members = membersIn(context);
  if (members.length === 0 || !members.every(({ access }) => access.isOpenToClients === true)) return;
  yield {
    title: 'Clients need no password',
    reason:
      'The members have --clients-without-password, so anybody who reaches their ports can read and change all data.',
  };
}

/** The names of the members, in one text for each key. */
function membersByKey<Item extends { readonly name: string }>(
  members: readonly Item[],
  keyOf: (member: Item) => string,
): string[] {
  return [...Map.groupBy(members, keyOf).values()]
    .map((alike) =>
      alike
        .map(({ name }) => name)
        .sort()
        .join(', '),
    )
    .sort();
}
