/** The notes of a formed group's member about the other members. Pure. */
import { describeList } from '../member-list.js';
import { sentenceOf } from '../report.js';
import { differentLists } from './formation.js';
import type { Outlook } from './outlook.js';

export function disagreements({ own, contacts, others }: Outlook): string[] {
  const absent = own.list.names.flatMap((name) => {
    const contact = contacts.get(name);
    if (contact?.kind === 'answered' && contact.report.trouble !== undefined)
      return [sentenceOf(contact.report.trouble)];
    if (contact?.kind === 'removed') return [];
    return contact !== undefined && 'reason' in contact ? [`${name} is missing: ${contact.reason}.`] : [];
  });
  const otherList = others.find(({ list }) => describeList(list) !== describeList(own.list));
  const otherPassword = others.find(
    ({ passwordHashes, access }) =>
      passwordHashes.join() !== own.passwordHashes.join() && access?.hasOldPassword !== true,
  );
  const oldPasswords = [own, ...others].flatMap(({ name, access }) =>
    access?.hasOldPassword === true
      ? [`${name} has a password that the group has given up. Clients cannot use it.`]
      : [],
  );
  return [
    ...absent,
    ...(otherList === undefined ? [] : [differentLists(own, otherList)]),
    ...oldPasswords,
    ...(otherPassword === undefined || own.access?.hasOldPassword === true
      ? []
      : [
          `${otherPassword.name} has another password than ${own.name}. Clients may use either until all members have the same.`,
        ]),
  ];
}
