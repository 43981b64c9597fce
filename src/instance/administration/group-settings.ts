/**
 * Applies the group's users and directives to a server: the group's changes where they exist, and otherwise the values of the server's own
 * files.
 */
import { DIRECTIVES } from '../../base/config/directives/index.js';
import type { OtherLines } from '../../base/config/config-file.js';
import { directiveNameOf } from '../../base/config/server-config.js';
import { DEFAULT_USER } from '../../engine/server/acl/acl.js';
import type { Client } from '../../engine/server/clients/client.js';
import { toLowerAscii } from '../../base/resp/ascii.js';
import type { Server } from '../../engine/server/server.js';
import { ConfigChangeLog } from './config-change-log.js';
import {
  isSameValue,
  NO_CHANGES,
  parseSubject,
  subjectOf,
  type Assignment,
  type Changes,
  type Subject,
  type SubjectValue,
} from './config-changes.js';
import { isPasswordRule } from './default-user.js';
import { isGroupWide } from './command-guards.js';
import { harmOf } from './unsafe-config-values.js';
import { INTERNAL_USER_PREFIX } from './member-protocol.js';

const PERMISSIONS = { protectedAllowed: false, loading: false };

export class GroupSettings {
  /** The startup values that come from the `--config` file. */
  readonly files: readonly Assignment[];
  /** The directives in `--config` whose values CONFIG SET would refuse as harmful to the group. */
  readonly harmful: readonly Subject[];
  readonly startupValues: ReadonlyMap<Subject, SubjectValue>;
  readonly changes = new ConfigChangeLog(NO_CHANGES);
  /** Grows with each new change. */
  revision = 0;

  constructor(
    private readonly server: Pick<Server, 'acl' | 'config' | 'log'>,
    lines: OtherLines,
  ) {
    const names = lines.users.flatMap(({ includedFrom, args }) => (includedFrom === null ? [] : [args[1]]));
    const users = [...new Set(names)].map((name) => subjectOf('user', name));
    const settingsOf = (directives: readonly string[]): Subject[] =>
      directives.filter(isGroupWide).map((name) => subjectOf('setting', name));
    const read = (subject: Subject): Assignment => [subject, this.read(subject)];
    this.startupValues = new Map(
      [subjectOf('user', DEFAULT_USER), ...users, ...settingsOf(Object.keys(DIRECTIVES))].map(read),
    );
    const renamings = lines.renamedCommands.map(({ args }) => toLowerAscii(args.slice(1).join(' '))).sort();
    this.files = [
      ...[...users, ...settingsOf(server.config.includedNames)].sort().map(read),
      ...(renamings.length === 0 ? [] : [[subjectOf('setting', 'rename-command'), renamings] as const]),
    ];
    const { config, acl } = server;
    // CONFIG REWRITE writes only the users of the server's own file, because it runs at each role change. The other users are in the ledger
    // or in `--config`, and may be many.
    acl.rewrittenNames = lines.users.flatMap(({ includedFrom, args }) =>
      includedFrom === null ? [args[1]] : [],
    );
    this.harmful = settingsOf(
      config.includedNames.filter((name) => harmOf(name, config.values, !acl.defaultUser.isOpen) !== null),
    );
  }

  read(subject: Subject): SubjectValue {
    const { kind, name } = parseSubject(subject);
    if (kind === 'setting') {
      const directive = directiveNameOf(name);
      return directive === null ? [] : [this.server.config.completeText(directive)];
    }
    const rules = this.server.acl.find(name)?.rules() ?? [];
    return name === DEFAULT_USER ? rules.filter((rule) => !isPasswordRule(rule)) : rules;
  }

  /** Merges these changes with the known ones, and applies the new ones. */
  applyChanges(changes: Changes): void {
    // One directive can change another, so all servers apply them in the order in which they were made.
    const inOrder = this.changes
      .merge(changes, 0)
      .sort((a, b) => (a.after?.version ?? 0) - (b.after?.version ?? 0) || (a.subject < b.subject ? -1 : 1));
    this.revision += inOrder.length;
    for (const { subject, before, after } of inOrder)
      if (after !== undefined || before?.words !== null) this.apply(subject, after?.words ?? null);
  }

  /** Redis lets the clients of a disabled user continue, but in a group the next failover would disconnect them anyway. */
  disconnectIfDisabled(name: string, requester: Client | null): void {
    const user = this.server.acl.find(name);
    if (user?.enabled === false)
      this.server.acl.disconnectClientsOf(new Set([user]), requester, 'its user was disabled');
  }

  private apply(subject: Subject, changed: SubjectValue | null): void {
    const { kind, name } = parseSubject(subject);
    const words = changed ?? this.startupValues.get(subject) ?? [];
    if (kind === 'user' && !name.startsWith(INTERNAL_USER_PREFIX)) {
      if (isSameValue(words, this.read(subject))) return;
      if (name === DEFAULT_USER) this.setDefaultPermissions(words);
      else this.setUser(name, words);
    } else if (kind === 'setting' && isGroupWide(name) && words.length === 1) {
      this.setDirective(name, words[0]);
      // Setting `repl-backlog-size` turns `repl-backlog-follows-maxmemory` off. That is applied explicitly, because a server that already
      // has this size would see no change.
      if (name === 'repl-backlog-size')
        this.apply(subjectOf('setting', 'repl-backlog-follows-maxmemory'), changed && ['no']);
    }
  }

  private setDefaultPermissions(rules: SubjectValue): void {
    const { acl, log } = this.server;
    const problem = acl.restoreUser(DEFAULT_USER, [
      ...rules,
      ...acl.defaultUser.rules().filter(isPasswordRule),
    ]);
    if (problem !== null)
      log.warning(`This server cannot apply the group's permissions for the user default: ${problem}`);
  }

  private setUser(name: string, rules: SubjectValue): void {
    const { acl, log } = this.server;
    const problem = rules.length === 0 ? null : acl.restoreUser(name, rules);
    // A user whose new rules cannot be applied is deleted, because its old rules may allow what the group has revoked.
    if (problem !== null) log.warning(`The group's user '${name}' cannot log in at this server: ${problem}`);
    if (problem !== null || rules.length === 0) acl.deleteUsers([name], null);
    else this.disconnectIfDisabled(name, null);
  }

  private setDirective(name: string, value: string): void {
    const { config, log } = this.server;
    config.set([[name, value]], PERMISSIONS, (error) => {
      if (error !== null) log.warning(`This server cannot apply the group's value of ${name}: ${error}`);
    });
  }
}
