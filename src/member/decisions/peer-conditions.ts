/** The conditions that a member reports about its peers: missing members, and differences in member lists and passwords. Pure. */
import { describeList } from '../model/member-list.js';
import { missing, type MemberCondition } from '../model/status-conditions.js';
import { blockerCondition } from '../model/status-report.js';
import { differentListsCondition } from './group-formation.js';
import type { GroupView } from './group-view.js';

export function peerConditions({ localMember, contacts, others }: GroupView): MemberCondition[] {
  const absent = localMember.list.names.flatMap((name) => {
    const contact = contacts.get(name);
    if (contact?.kind === 'answered' && contact.report.trouble !== undefined)
      return [blockerCondition(contact.report.trouble)];
    if (contact?.kind === 'removed') return [];
    return contact !== undefined && 'reason' in contact ? [missing(name, contact)] : [];
  });
  const otherList = others.find(({ list }) => describeList(list) !== describeList(localMember.list));
  const otherPassword = others.find(
    ({ passwordHashes, access }) =>
      passwordHashes.join() !== localMember.passwordHashes.join() && access?.hasOldPassword !== true,
  );
  const oldPasswords = [localMember, ...others].flatMap(({ name, access }): MemberCondition[] =>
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
    ...(otherList === undefined ? [] : [differentListsCondition(localMember, otherList)]),
    ...oldPasswords,
    ...(otherPassword === undefined || localMember.access?.hasOldPassword === true
      ? []
      : [
          {
            kind: 'passwords-differ',
            text: `${otherPassword.name} has a different password than ${localMember.name}.`,
            detail: 'Clients may use either until all members have the same.',
          } as const,
        ]),
  ];
}
