/** The conditions that a member reports about its peers: missing members, and differences in member lists and passwords. Pure. */
import { describeList } from '../model/member-list.js';
import { missing, type Note } from '../model/note-kinds.js';
import { noteOf } from '../model/report.js';
import { differentLists } from './formation.js';
import type { GroupView } from './group-view.js';

export function disagreements({ own, contacts, others }: GroupView): Note[] {
  const absent = own.list.names.flatMap((name) => {
    const contact = contacts.get(name);
    if (contact?.kind === 'answered' && contact.report.trouble !== undefined)
      return [noteOf(contact.report.trouble)];
    if (contact?.kind === 'removed') return [];
    return contact !== undefined && 'reason' in contact ? [missing(name, contact)] : [];
  });
  const otherList = others.find(({ list }) => describeList(list) !== describeList(own.list));
  const otherPassword = others.find(
    ({ passwordHashes, access }) =>
      passwordHashes.join() !== own.passwordHashes.join() && access?.hasOldPassword !== true,
  );
  const oldPasswords = [own, ...others].flatMap(({ name, access }): Note[] =>
    access?.hasOldPassword === true
      ? [
          {
            kind: 'problem',
            text: `${name} has a password that the group has retired.`,
            detail: 'Clients cannot use it.',
          },
        ]
      : [],
  );
  return [
    ...absent,
    ...(otherList === undefined ? [] : [differentLists(own, otherList)]),
    ...oldPasswords,
    ...(otherPassword === undefined || own.access?.hasOldPassword === true
      ? []
      : [
          {
            kind: 'passwords-differ',
            text: `${otherPassword.name} has a different password than ${own.name}.`,
            detail: 'Clients may use either until all members have the same.',
          } as const,
        ]),
  ];
}
