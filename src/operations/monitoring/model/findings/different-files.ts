/** Findings about members of `vedette serve` whose files differ. */
import { listed } from '../../format.js';
import type { Rule } from './rule.js';

export const differentFiles: Rule = function* ({ readings }) {
  const members = readings.served?.files?.() ?? [];
  const files = members.flatMap(({ name, lines }) => (lines === null ? [] : [{ name, lines }]));
  const subjects = [...new Set(files.flatMap(({ lines }) => [...lines.keys()]))].sort();
  const differing = subjects.filter((subject) =>
    files.some(({ lines }) => lines.get(subject) !== files[0].lines.get(subject)),
  );
  if (differing.length > 0) {
    const camps = campsOf(files, ({ lines }) => differing.map((subject) => lines.get(subject)).join());
    const flag = differing.includes('setting maxmemory') ? ' --maxmemory counts as a line of the file.' : '';
    yield {
      code: 'settings-differ',
      severity: 'advice',
      title: 'The --config files differ',
      members: [],
      reason: `They disagree on ${listed(differing, 6)}, so a failover can change that. There is one file at ${camps.join('; another at ')}. Make the files equal, and restart the members whose file has changed.${flag}`,
      commands: [],
    };
  }
  const passwordCamps = campsOf(members, ({ passwordFile }) => passwordFile);
  if (passwordCamps.length > 1 && members.some(({ arePasswordsDisputed }) => arePasswordsDisputed)) {
    yield {
      code: 'passwords-differ',
      severity: 'at-risk',
      title: 'The password files differ',
      members: [],
      reason: `There is one file at ${passwordCamps.join('; another at ')}, for longer than a rotation takes. The group accepts the passwords of all, and loses one with the last member that has it. Make the files equal.`,
      commands: [],
    };
  }
  for (const { name } of members.filter(({ hasOldPassword }) => hasOldPassword)) {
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

/** The names of the members, in one text for each key. */
function campsOf<Member extends { readonly name: string }>(
  members: readonly Member[],
  keyOf: (member: Member) => string | number,
): string[] {
  const namesWith = (key: string | number): string[] =>
    members.filter((member) => keyOf(member) === key).map(({ name }) => name);
  return [...new Set(members.map(keyOf))].map((key) => namesWith(key).sort().join(', ')).sort();
}
