/** Decides which users and settings of a backup a group gets. Pure. */
import { fingerprintOf } from '../../../instance/administration/acl-and-config-origins.js';
import type { Hashing } from '../../../base/platform/platform.js';
import { isHash } from '../format/users-and-settings.js';
import type { Access } from '../format/types.js';
import type { GroupAccess } from '../taking/acl-and-config-reader.js';
import type { Args } from '../taking/source-connections.js';

/** One difference between the backup and the target. Texts are bytes. */
export interface AccessChange {
  readonly kind: 'user' | 'deletion' | 'setting';
  readonly name: string;
  /** The rules for ACL SETUSER, or the value. */
  readonly args: Args;
  /** Where the entry comes from. `target`: only the target has it. */
  readonly origin: 'command' | 'file' | 'target';
  readonly needsPassword?: boolean;
}

export interface AccessReport {
  readonly made: readonly AccessChange[];
  readonly left: readonly { readonly changes: readonly AccessChange[]; readonly reason: string }[];
}

/** The rules that reset a user's permissions but not its passwords, because the user `default` keeps those of its group. */
const RESET_RIGHTS = ['resetkeys', 'resetchannels', 'clearselectors', '-@all'];

export function differences(
  hash: Hashing,
  backup: Access,
  target: Pick<GroupAccess, 'users' | 'settings'>,
): AccessChange[] {
  const changes: AccessChange[] = [];
  const settings = new Map(target.settings.map((setting) => [setting.name, setting]));
  for (const { name, value, isFromFile } of backup.settings) {
    if (settings.get(name)?.value !== value)
      changes.push({ kind: 'setting', name, args: [value], origin: isFromFile ? 'file' : 'command' });
    settings.delete(name);
  }
  for (const { name, value, startValue } of settings.values())
    if (value !== startValue) changes.push({ kind: 'setting', name, args: [startValue], origin: 'target' });

  const users = new Map(target.users.map(({ name, rules }) => [name, rules]));
  for (const { name, rules, isFromFile, lacksPasswords } of backup.users) {
    const present = users.get(name) ?? [];
    users.delete(name);
    if (present.filter((rule) => !lacksPasswords || !isHash(rule)).join(' ') === rules.join(' ')) continue;
    const hashes = lacksPasswords ? present.filter(isHash) : [];
    changes.push({
      kind: 'user',
      name,
      args: [...(name === 'default' ? RESET_RIGHTS : ['reset']), ...hashes, ...rules],
      origin: isFromFile ? 'file' : 'command',
      needsPassword: lacksPasswords && hashes.length === 0,
    });
  }
  const revoked = new Set(backup.overriddenUsers);
  for (const name of users.keys())
    changes.push({
      kind: 'deletion',
      name,
      args: [],
      origin: revoked.has(fingerprintOf(hash, name)) ? 'command' : 'target',
    });
  return changes;
}

/**
 * The changes that need no explicit option, because they cannot undo a decision made at the target. Removing a line from `--config` is such
 * a decision too, and leaves no trace.
 */
export function safeChanges(
  all: readonly AccessChange[],
  target: GroupAccess,
  replacesData: boolean,
): AccessReport {
  const way = 'Add --replace-users to restore them';
  const changes = all.filter(({ origin }) => origin !== 'target');
  if (target.hasChanges)
    return { made: [], left: [{ changes, reason: `the group has changes of its own. ${way}` }] };
  if (!target.hasFile && !replacesData) return { made: changes, left: [] };
  return {
    made: changes.filter(({ origin }) => origin === 'command'),
    left: [
      {
        changes: changes.filter(({ origin }) => origin === 'file'),
        reason: `they follow the target's own --config. ${way}`,
      },
    ],
  };
}
