/** Shows the users and settings of a restore. It shows no rules, because they have the hashes of passwords. */
import type { AccessChange, AccessReport } from '../../../operations/backup/restoring/acl-and-config-plan.js';
import { printable } from '../../../client/printable-text.js';
import type { OutputPrinter } from '../output-printer.js';

export function accessFields({ made, left }: AccessReport = { made: [], left: [] }) {
  const names = (isWanted: (change: AccessChange) => boolean): string[] =>
    made.filter(isWanted).map(({ name }) => printable(name));
  return {
    users: names(({ kind }) => kind === 'user'),
    deletedUsers: names(({ kind }) => kind === 'deletion'),
    usersWithoutPassword: names(({ needsPassword }) => needsPassword === true),
    settings: Object.fromEntries(
      made.filter(({ kind }) => kind === 'setting').map(({ name, args }) => [name, printable(args[0])]),
    ),
    notRestored: left
      .filter(({ changes }) => changes.length > 0)
      .map(({ changes, reason }) => ({
        subjects: changes.map(
          ({ kind, name }) => `${kind === 'deletion' ? 'deletion of user' : kind} ${printable(name)}`,
        ),
        reason,
      })),
  };
}

export function printAccess(screen: OutputPrinter, report: AccessReport | undefined): void {
  const { users, deletedUsers, usersWithoutPassword, settings, notRestored } = accessFields(report);
  const values = Object.entries(settings).map(([name, value]) => `${name} ${value || '""'}`);
  for (const [label, items] of Object.entries({ users, revoked: deletedUsers, settings: values }))
    if (items.length > 0 && !screen.isJson) screen.field(label, items.join(', '));
  for (const { subjects, reason } of notRestored)
    screen.error(`vedette: Not restored: ${subjects.join(', ')}, because ${reason}`);
  if (usersWithoutPassword.length > 0)
    screen.error(
      `vedette: These users need a password, because the backup is not encrypted: ${usersWithoutPassword.join(', ')}. Send ACL SETUSER NAME >PASSWORD.`,
    );
}
