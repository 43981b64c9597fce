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
    const namesByFile = new Map<string, string[]>();
    for (const { name, lines } of files) {
      const key = differing.map((subject) => lines.get(subject)).join();
      namesByFile.set(key, [...(namesByFile.get(key) ?? []), name].sort());
    }
    const camps = [...namesByFile.values()].map((names) => names.join(', ')).sort();
    yield {
      code: 'settings-differ',
      severity: 'advice',
      title: 'The files of --config differ',
      members: [],
      reason: `They disagree on ${listed(differing, 6)}, so a failover can change that. There is one file at ${camps.join('; another at ')}. Make the files equal, and restart the members whose file has changed.`,
      commands: [],
    };
  }
  for (const { name } of members.filter(({ hasOldPassword }) => hasOldPassword)) {
    yield {
      code: 'passwords-differ',
      severity: 'advice',
      title: 'A member has an old password',
      members: [],
      reason: `${name} has a password that the group has given up, so clients cannot use it. Give that member the present one.`,
      commands: [],
    };
  }
};
