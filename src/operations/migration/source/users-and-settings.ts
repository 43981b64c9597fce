/** The users of a migration's source, and its settings on which applications depend. Pure. */
import { subjectOf, type Assignment } from '../../../instance/administration/config-changes.js';
import { INTERNAL_USER_PREFIX } from '../../../instance/administration/member-protocol.js';
import { fieldsOf, ReplyError, type Reply } from '../../../client/reply.js';
import { DIRECTIVES, type DirectiveName } from '../../../base/config/directives/index.js';
import type { Directive } from '../../../base/config/directive.js';
import { isRoleRule } from '../../../base/config/unsupported-directives.js';
import { printable } from '../../../client/printable-text.js';
import { isChannelRule, parseUsers, unfencedUsers } from './read-fence.js';

/**
 * The settings that are copied, because they change what commands do or what clients may send. The others depend on the machine, and the
 * members have their own.
 */
const COPIED_SETTINGS: readonly DirectiveName[] = [
  'acl-pubsub-default',
  'client-output-buffer-limit',
  'client-query-buffer-limit',
  'hll-sparse-max-bytes',
  'lfu-decay-time',
  'lfu-log-factor',
  'maxmemory-policy',
  'maxmemory-samples',
  'notify-keyspace-events',
  'proto-max-bulk-len',
  'stream-node-max-bytes',
  'stream-node-max-entries',
  'timeout',
  'tracking-table-max-keys',
];

/** The settings that are not copied but reported, because applications may depend on a value above the default. */
const REPORTED_SETTINGS = [
  'maxmemory',
  'databases',
  'maxclients',
  'busy-reply-threshold',
  'hash-max-listpack-entries',
  'hash-max-listpack-value',
  'set-max-intset-entries',
  'set-max-listpack-entries',
  'set-max-listpack-value',
  'zset-max-listpack-entries',
  'zset-max-listpack-value',
] as const;

const UNRESTRICTED = ['~*', '&*', '+@all'];
const UNREADABLE = 'of the source could not be read';
const UNSUPPORTED = 'which Vedette does not support';

export const SOURCE_QUERIES = [
  ['ACL', 'LIST'],
  ['CONFIG', 'GET', '*'],
] as const;

export interface SourceAccess {
  readonly assignments: readonly Assignment[];
  /** Sentences about everything that is not copied. */
  readonly remarks: readonly string[];
}

export function accessOfSource([users, settings]: readonly Reply[]): SourceAccess {
  const parts = [usersIn(users), settingsIn(settings)];
  return {
    assignments: parts.flatMap((part) => part.assignments),
    remarks: parts.flatMap((part) => part.remarks),
  };
}

/** Whether a remark says that the target lacks users or settings, because they are unreadable or unsupported. */
export function isGap(remark: string): boolean {
  return remark.includes(UNREADABLE) || remark.includes(UNSUPPORTED);
}

/** The remark about a user that the target would refuse. */
export function unsupportedUser(name: string, feature: string, step: string): string {
  return `The user ${name} is not copied, because it has ${feature}, ${UNSUPPORTED}. At the source, ${step}.`;
}

function unreadable(what: string, reply: Reply): SourceAccess {
  const reason = reply instanceof ReplyError ? reply.message : 'its reply is not that of Redis';
  return {
    assignments: [],
    remarks: [`The ${what} ${UNREADABLE}, so the group will not have them: ${reason}`],
  };
}

function usersIn(reply: Reply): SourceAccess {
  if (!Array.isArray(reply)) return unreadable('users', reply);
  const assignments: Assignment[] = [];
  const remarks: string[] = [];
  const isGroup = reply.some((line) => String(line).startsWith(`user ${INTERNAL_USER_PREFIX}member `));
  for (const [name, rules] of unfencedUsers(parseUsers(reply))) {
    const role = rules.find(isRoleRule);
    // Redis 6.0 has no rules for channels.
    const channels = rules.some(isChannelRule) ? [] : ['&*'];
    if (name === 'default') continue;
    if (role !== undefined)
      remarks.push(
        unsupportedUser(
          name,
          `an ACL role (${role})`,
          "give it the role's rules as a selector, and remove the role",
        ),
      );
    else if (!name.startsWith(INTERNAL_USER_PREFIX))
      assignments.push([subjectOf('user', name), [...channels, ...rules]]);
    else if (!isGroup)
      remarks.push(`The user ${name} is not copied, because its name is reserved for the members.`);
  }
  return { assignments, remarks };
}

/** A user whose logins at the source the target refuses. With `open` it needs no password at the source. */
export interface LoginMismatch {
  readonly user: string;
  /** How many of the source's passwords the target accepts. */
  readonly overlap: 'none' | 'some' | 'open';
}

/** @param users the replies to ACL LIST */
export function loginMismatches(...users: [ofSource: Reply, ofTarget: Reply]): LoginMismatch[] {
  if (!users.every((reply) => Array.isArray(reply))) return [];
  const [ofSource, ofTarget] = users.map((reply) => unfencedUsers(parseUsers([reply].flat())));
  const isGroup = ofSource.has(`${INTERNAL_USER_PREFIX}member`);
  return [...ofSource].flatMap(([user, rules]): LoginMismatch | [] => {
    const accepted = ofTarget.get(user)?.includes('on') === true ? (ofTarget.get(user) ?? []) : [];
    const isUnused = !rules.includes('on') || (isGroup && user.startsWith(INTERNAL_USER_PREFIX));
    if (isUnused || accepted.includes('nopass')) return [];
    if (rules.includes('nopass')) return { user, overlap: 'open' };
    const hashes = rules.filter((rule) => rule.startsWith('#'));
    const refusedCount = hashes.filter((hash) => !accepted.includes(hash)).length;
    if (refusedCount > 0 && refusedCount === hashes.length) return { user, overlap: 'none' };
    // The user default of a group also has an internal password.
    return refusedCount > Number(isGroup && user === 'default') ? { user, overlap: 'some' } : [];
  });
}

/**
 * Describes the restrictions of the source's user default that the target would drop, because that user is not copied; null if there are
 * none.
 * @param users the replies to ACL LIST
 */
export function wideningOfDefault(...users: [ofSource: Reply, ofTarget: Reply]): string | null {
  const [ofSource, ofTarget] = users.map(permissionsOfDefault);
  const isUnrestricted = ofSource.every((rule) => UNRESTRICTED.includes(rule)) && ofSource.length >= 3;
  if (ofSource.length === 0 || isUnrestricted || String(ofSource.toSorted()) === String(ofTarget.toSorted()))
    return null;
  return `The source restricts its user default (${printable(ofSource.join(' '))}), and that user is not copied. Give it the same rules in the target with ACL SETUSER, or add --allow-wider-default.`;
}

/** Empty if the server does not list its users. */
function permissionsOfDefault(users: Reply): string[] {
  const rules = Array.isArray(users) ? unfencedUsers(parseUsers(users)).get('default') : undefined;
  if (rules === undefined) return [];
  // Redis 6.0 has no rules for channels.
  const channels = rules.some(isChannelRule) ? [] : ['&*'];
  return [...rules.filter((rule) => /^(off$|[-+~%&(])/.test(rule)), ...channels];
}

function settingsIn(reply: Reply): SourceAccess {
  const values = fieldsOf(reply);
  if (!values) return unreadable('settings', reply);
  const assignments = COPIED_SETTINGS.flatMap((name): Assignment[] => {
    const { type, defaultValue }: Directive<unknown> = DIRECTIVES[name];
    const value = values.get(name);
    return value === undefined || value === type.format(defaultValue)
      ? []
      : [[subjectOf('setting', name), [value]]];
  });
  // The group must not guarantee less than its source, so only `always` is copied.
  if (values.get('appendfsync') === 'always')
    assignments.push([subjectOf('setting', 'appendfsync'), ['always']]);
  const remarks = REPORTED_SETTINGS.flatMap((name) => {
    const value = Number(values.get(name));
    return value > DIRECTIVES[name].defaultValue
      ? [`The source has ${name} ${value}. If the group needs that, put it into --config.`]
      : [];
  });
  if (/^[^n]*A[^n]*$/.test(values.get('notify-keyspace-events') ?? ''))
    remarks.push(
      'The source does not show whether notify-keyspace-events has the letter n. If clients need the events of new keys, add it with CONFIG SET.',
    );
  return { assignments, remarks };
}
