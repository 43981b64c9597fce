/** Copies the source's users, and the settings on which applications depend. The target's own users and settings stay. */
import * as v from 'valibot';
import { parseJson } from '../../../base/platform/json-schemas.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { fieldsOf, ReplyError, type Reply } from '../../../client/reply.js';
import { parseSubject, subjectOf, type Subject } from '../../../instance/administration/config-changes.js';
import type { MigrationRecord } from '../../../instance/migration/migration-record.js';
import { accessRevisionOf } from '../../backup/taking/acl-and-config-reader.js';
import type { MigrationContext } from '../context.js';
import { unavailable } from '../errors.js';
import {
  accessOfSource,
  isGap,
  loginMismatches,
  type LoginMismatch,
  SOURCE_QUERIES,
  wideningOfDefault,
} from '../source/users-and-settings.js';
import { releaseOf } from '../source/legacy-redis-versions.js';
import { withoutUnknownRules } from './unsupported-acl-rules.js';
import type { TargetMigrationState } from './target-migration-state.js';

const subjectsShape = v.array(v.custom<Subject>((value) => typeof value === 'string'));

/** A user or setting with its arguments; null deletes the user. */
type Change = readonly [Subject, readonly string[] | null];

export interface AccessPlan {
  /** All users and settings that the target gets from the source. */
  readonly subjects: readonly Subject[];
  /** The users and settings that the target does not have yet, and the users that the source has deleted. */
  readonly changes: readonly Change[];
  readonly remarks: readonly string[];
  /** The remarks about users and settings in which the target may differ from the source. */
  readonly gaps: readonly string[];
  /** Describes the restrictions of the source's user default that the target lacks; null if there are none. */
  readonly widening: string | null;
  /** The users whose logins the target refuses, even after the changes. */
  readonly logins: readonly LoginMismatch[];
  /** The target syncs each write, and the source does not. */
  readonly addsSyncs: boolean;
}

export function copiedSubjects({ subjects = '' }: MigrationRecord): Subject[] {
  return parseJson(subjects, subjectsShape) ?? [];
}

export async function planAccess(
  { source, target }: MigrationContext,
  state: TargetMigrationState,
): Promise<AccessPlan> {
  const ofTarget = await target.servers.pipeline(state.shards.masters[0].address, SOURCE_QUERIES);
  const { masters } = await source.shards();
  const replies = await Promise.all(
    masters.map(async ({ address, info }) => {
      const [users, settings] = await source.servers.pipeline(address, SOURCE_QUERIES);
      // Redis 5 has no users.
      return [releaseOf(info) < 6 ? [] : users, settings];
    }),
  );
  const shards = await withoutUnknownRules(
    replies.map((each) => accessOfSource(each)),
    (requests) => target.servers.pipeline(state.shards.masters[0].address, requests),
  );
  const wanted = new Map(shards.toReversed().flatMap(({ assignments }) => assignments));
  const copied = copiedSubjects(state.first);
  const present = new Map(accessOfSource(ofTarget).assignments);
  // A copied setting that is missing from the assignments has returned to its default.
  for (const subject of copied.filter((each) => present.has(each) && !wanted.has(each))) {
    const { kind, name } = parseSubject(subject);
    const value = kind === 'setting' ? fieldsOf(replies[0][1])?.get(name) : undefined;
    // A migration never weakens the target's fsync policy.
    if (value !== undefined && name !== 'appendfsync') wanted.set(subject, [value]);
  }
  const differs = (subject: Subject): boolean => String(present.get(subject)) !== String(wanted.get(subject));
  const isTargetOwned = (subject: Subject): boolean => present.has(subject) && !copied.includes(subject);
  const hasAllUsers = replies.every(([users]) => Array.isArray(users));
  const deleted = copied.filter(
    (subject) => hasAllUsers && !wanted.has(subject) && parseSubject(subject).kind === 'user',
  );
  const subjects = [...new Set([...copied, ...wanted.keys()])].filter((subject) => !isTargetOwned(subject));
  const kept = [...wanted.keys()].filter((subject) => isTargetOwned(subject) && differs(subject));
  const ofSource = [...new Set(shards.flatMap(({ remarks }) => remarks))].map((text) => textFromBytes(text));
  const ofKept = kept.map((subject) =>
    textFromBytes(`The ${subject} of the source is not copied, because the target has its own.`),
  );
  return {
    subjects,
    changes: subjects
      .filter((subject) => differs(subject) && (wanted.has(subject) || deleted.includes(subject)))
      .map((subject) => [subject, wanted.get(subject) ?? null]),
    remarks: [...ofSource, ...ofKept],
    gaps: [...ofSource.filter(isGap), ...ofKept],
    widening: replies.map(([users]) => wideningOfDefault(users, ofTarget[0])).find(Boolean) ?? null,
    logins: loginMismatches(replies[0][0], ofTarget[0]).filter(
      ({ user }) => !subjects.includes(subjectOf('user', user)),
    ),
    addsSyncs: syncsEachWrite(ofTarget[1]) === true && syncsEachWrite(replies[0][1]) === false,
  };
}

/** Resolves to the remarks about the users and settings in which the target may differ. */
export async function copyAccess(
  context: MigrationContext,
  state: TargetMigrationState,
): Promise<readonly string[]> {
  const { subjects, changes, gaps } = await planAccess(context, state);
  if (changes.length === 0) return gaps;
  await state.update(0, { subjects: JSON.stringify(subjects) });
  const { masters } = state.shards;
  // The members of `vedette serve` pass a change on. Other servers need it one by one.
  const isManaged = accessRevisionOf(masters[0]) !== undefined;
  const addresses = isManaged
    ? [masters[0].address]
    : masters.flatMap(({ address, replicas }) => [address, ...replicas]);
  for (const address of addresses) {
    for (const change of changes) {
      const [reply] = await context.target.servers.pipeline(address, [commandFor(change)]);
      if (!(reply instanceof ReplyError)) continue;
      const text = textFromBytes(`The ${change[0]} of the source is not copied: ${reply.message}`);
      if (reply.code !== 'ERR' && reply.code !== 'NOPERM') unavailable(text);
      context.onEvent({ event: 'warning', text });
    }
  }
  return gaps;
}

/** Whether a server has `appendfsync always`; null if it hides its settings. */
function syncsEachWrite(settings: Reply): boolean | null {
  const values = fieldsOf(settings);
  if (values?.has('appendfsync') !== true) return null;
  return values.get('appendonly') === 'yes' && values.get('appendfsync') === 'always';
}

function commandFor([subject, args]: Change): string[] {
  const { kind, name } = parseSubject(subject);
  if (args === null) return ['ACL', 'DELUSER', name];
  return kind === 'user' ? ['ACL', 'SETUSER', name, 'reset', ...args] : ['CONFIG', 'SET', name, ...args];
}
