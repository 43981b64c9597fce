/** Gives the source the changes that the target's users have had since the cutover, so that a rollback revives no revoked login. */
import * as v from 'valibot';
import { parseJson } from '../../../base/platform/json-schemas.js';
import { quoteBytes } from '../../../base/resp/ascii.js';
import { INTERNAL_USER_PREFIX } from '../../../base/resp/well-known-names.js';
import { ReplyError } from '../../../client/reply.js';
import { parseSubject } from '../../../instance/administration/config-changes.js';
import type { Args } from '../../backup/taking/source-connections.js';
import type { MigrationContext } from '../context.js';
import { refuse, unavailable } from '../errors.js';
import { copiedSubjects } from '../target/acl-and-config-copy.js';
import type { TargetMigrationState } from '../target/target-migration-state.js';
import { saveCommands } from './write-fence.js';
import { describeProblems, type Inventory } from './server-inventory.js';
import type { SourceServer, Users } from './source-server.js';
import { releaseOf } from './legacy-redis-versions.js';
import { isChannelRule, parseUsers, replaceUser, unfencedUsers } from './read-fence.js';
import { isRefusal, sendToEach } from './one-off-commands.js';

const digestsShape = v.array(v.strictTuple([v.string(), v.string()]));
const DIGEST_LENGTH = 16;

/** A user's new rules; null deletes the user. */
type Change = readonly [name: string, rules: Args | null];

export class AclUserRollback {
  /** @param touched the users that the target has, or may have, changed, added or deleted since the cutover */
  private constructor(
    private readonly context: MigrationContext,
    private readonly servers: readonly SourceServer[],
    private readonly ofTarget: Users,
    private readonly touched: readonly string[],
  ) {}

  /** The value of the record's field `users`. */
  static async digests(context: MigrationContext, state: TargetMigrationState): Promise<string> {
    const users = await usersOfTarget(context, state);
    return users === null
      ? ''
      : JSON.stringify([...users].map(([name, rules]) => [name, digestOf(context, rules)]));
  }

  /** Refuses changes that this step cannot make. Changes nothing. */
  static async plan(
    context: MigrationContext,
    state: TargetMigrationState,
    { servers }: Inventory,
  ): Promise<AclUserRollback> {
    const ofTarget =
      (await usersOfTarget(context, state)) ??
      refuse(
        'The target refuses ACL LIST, so the users that it has revoked are unknown. Allow that, and run the rollback again.',
      );
    const recorded = parseJson(state.first.users ?? '', digestsShape);
    const digests = new Map(recorded);
    const touched =
      recorded === null
        ? copiedSubjects(state.first).flatMap((subject) => {
            const { kind, name } = parseSubject(subject);
            return kind === 'user' ? name : [];
          })
        : [...new Set([...digests.keys(), ...ofTarget.keys()])].filter((name) => {
            const rules = ofTarget.get(name);
            return rules === undefined || digests.get(name) !== digestOf(context, rules);
          });
    const plan = new AclUserRollback(context, servers, ofTarget, touched);
    const copied = copiedSubjects(state.first).map((subject) => parseSubject(subject).name);
    for (const server of servers) {
      const hidden = server.users === null ? touched.find((name) => copied.includes(name)) : undefined;
      if (hidden !== undefined)
        refuse(
          `The user ${quoteBytes(hidden)} may have changed in the target, and ${server.name} refuses ACL LIST. Allow the ACL commands, and run the rollback again.`,
        );
      if (plan.changesAt(server).some(([name]) => name === server.login))
        refuse(
          `The target has changed or deleted the user ${quoteBytes(server.login)}, and a rollback cannot do that to its own login. Give another user of the source in --source-user.`,
        );
    }
    return plan;
  }

  /** The users that both sides will share. A later migration deletes them from the target if the source has deleted them. */
  get returned(): string[] {
    return this.servers[0].users === null ? [] : this.touched.filter((name) => this.ofTarget.has(name));
  }

  /** The target's users that the source will not have. */
  get missing(): string[] {
    const [{ users }] = this.servers;
    return [...this.ofTarget.keys()].filter(
      (name) => users === null || !(users.has(name) || this.touched.includes(name)),
    );
  }

  async apply(): Promise<void> {
    const { source, onEvent } = this.context;
    const names = new Set(this.servers.flatMap((server) => this.changesAt(server).map(([name]) => name)));
    for (const name of names) {
      const failures = await sendToEach(source.servers, this.servers, (server) =>
        this.changesAt(server).flatMap(([each, rules]) =>
          each === name ? replaceUser(server, name, rules) : [],
        ),
      );
      const text = `The user ${quoteBytes(name)} has changed in the target, and cannot be changed at ${describeProblems(failures)}.`;
      if (failures.some(isRefusal))
        refuse(`${text} Allow that, or delete the user on both sides, and run the rollback again.`);
      if (failures.length > 0) unavailable(text);
      const outcome = this.ofTarget.has(name) ? 'has the rules that it has' : 'is deleted, as it is';
      onEvent({ event: 'notice', text: `The source's user ${quoteBytes(name)} ${outcome} in the target.` });
    }
    const unsaved = names.size === 0 ? [] : await sendToEach(source.servers, this.servers, saveCommands);
    if (unsaved.length > 0)
      onEvent({
        event: 'warning',
        text: `${describeProblems(unsaved)} cannot save its users. Make the same changes in its configuration, or a restart undoes them.`,
      });
  }

  private changesAt({ users, info }: SourceServer): Change[] {
    if (users === null) return [];
    const present = unfencedUsers(users);
    // Redis 6.0 has no rules for channels or payloads.
    const isKept = (rule: string): boolean =>
      !rule.endsWith('sanitize-payload') && !(releaseOf(info) < 6.2 && isChannelRule(rule));
    const describe = (rules: Args | undefined): string | undefined =>
      rules?.filter((rule) => isKept(rule) && rule !== 'resetchannels').join(' ');
    return this.touched
      .filter((name) => describe(this.ofTarget.get(name)) !== describe(present.get(name)))
      .map((name) => [name, this.ofTarget.get(name)?.filter(isKept) ?? null]);
  }
}

/** The target's users, without those that are never copied. Null if the target refuses to list them. */
async function usersOfTarget(
  { target }: MigrationContext,
  { shards }: TargetMigrationState,
): Promise<Users | null> {
  const [lines] = await target.servers.pipeline(shards.masters[0].address, [['ACL', 'LIST']]);
  if (lines instanceof ReplyError && lines.code !== 'NOPERM') unavailable(`${target.name}: ${lines.message}`);
  if (!Array.isArray(lines)) return null;
  const users = parseUsers(lines);
  return new Map(
    [...unfencedUsers(users)].filter(
      ([name]) => name !== 'default' && !name.startsWith(INTERNAL_USER_PREFIX),
    ),
  );
}

function digestOf({ platform }: MigrationContext, rules: Args): string {
  return platform.hash.sha256Hex(rules.join(' ')).slice(0, DIGEST_LENGTH);
}
