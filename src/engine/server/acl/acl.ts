/**
 * The access control list of a server: its users, their authentication, and their permissions.
 *
 * For users that may do everything dispatch checks one boolean only. Users come from the configuration (`user`,
 * `requirepass`), from the ACL file, or from ACL SETUSER. The first two are loaded after all commands have been
 * registered, because their rules name commands.
 */
import { modeForReplacing } from '../../../base/platform/file-modes.js';
import { ConfigFileError, type ConfigLine } from '../../../base/config/errors.js';
import { quotableRule } from '../../../base/config/password-redaction.js';
import { textOfFile } from '../../../base/config/config-file-decoding.js';
import { textOfReplacedFile } from '../../../base/platform/in-place-file-replacement.js';
import { BytesMap, BytesSet } from '../../../base/resp/bytes-map.js';
import { Request } from '../../../base/resp/request.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import { bytesFromText, textFromBytes } from '../../../base/resp/ascii.js';
import type { Client } from '../clients/client.js';
import type { Command } from '../dispatch/command.js';
import type { Server } from '../server.js';
import { readAclFile, writeAclFile } from './acl-file.js';
import { AclLog, type DenialContext } from './acl-log.js';
import type { DatabaseScope } from './database-rules.js';
import { ruleProblemText } from './rule-error.js';
import { hasBlanks, joinSelectors, quotedIfNeeded } from './rule-tokens.js';
import type { Denial } from './selector.js';
import { User, type RuleContext } from './user.js';

type ServerParts = Pick<
  Server,
  'clients' | 'commands' | 'config' | 'log' | 'nowMs' | 'platform' | 'statistics'
>;

export const DEFAULT_USER = 'default';

/** The users could not be loaded at the start. The text goes to the log, and the server must not start. */
export class AclStartError extends Error {
  override readonly name = 'AclStartError';
}

export class Acl {
  readonly log = new AclLog();
  /** This object is changed but never replaced, because clients without authentication refer to it. */
  readonly defaultUser = User.createOpen(DEFAULT_USER);
  /** The users that CONFIG REWRITE writes; null for all. */
  rewrittenNames: readonly string[] | null = null;
  private readonly users = new BytesMap<User>([[DEFAULT_USER, this.defaultUser]]);
  /** Whether an included file declares the default user, so that a rewritten file must override it. */
  private isDefaultIncluded = false;
  private readonly scope = { selected: 0, count: 0 };

  constructor(private readonly server: ServerParts) {
    const { config } = server;
    config.follow(['requirepass'], ({ requirepass }) => this.setPassword(this.defaultUser, requirepass));
    config.addRewriteSource(() => [{ option: 'user', lines: this.rewriteLines() }]);
    config.excludeFromRewrites('requirepass', () => this.contradictsRequirepass);
  }

  /**
   * Loads the users of the configuration and of the ACL file. Called once, after all commands have been registered
   * and before the server accepts clients.
   * @throws {ConfigFileError} for an invalid `user` line
   * @throws {AclStartError} for an invalid ACL file
   */
  loadAtStart(userLines: readonly ConfigLine[]): void {
    const { aclfile } = this.server.config.values;
    if (userLines.length > 0 && aclfile !== '') {
      throw new AclStartError(
        'Configuring Redis with users defined in redis.conf and at the same setting an ACL file path is invalid. This setup is very likely to lead to configuration errors and security holes, please define either an ACL file or declare users directly in your redis.conf, but not both.',
      );
    }
    this.loadConfiguredUsers(userLines);
    const problem = aclfile === '' ? null : this.loadFile();
    if (problem !== null) {
      throw new AclStartError(textFromBytes(`Aborting Redis startup because of ACL errors: ${problem}`));
    }
    if (this.contradictsRequirepass)
      this.reportContradiction(userLines.findLast(declaresDefaultUser) ?? null);
    else if (this.server.config.values.requirepass !== '' && this.defaultUser.passwords.length > 1)
      this.server.log.warning(
        "The user default has further passwords besides 'requirepass'. ACL GETUSER default lists their hashes.",
      );
  }

  /** Sets a `requirepass` that no rewrite puts into the configuration file. Called before {@link loadAtStart}. */
  useUnsavedPassword(password: string): void {
    const { config } = this.server;
    config.assign('requirepass', password);
    config.excludeFromRewrites('requirepass', () => true);
    this.setPassword(this.defaultUser, password);
  }

  /** All users, by name. */
  all(): User[] {
    return [...this.users.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  find(name: string): User | undefined {
    return this.users.get(name);
  }

  /** The user with this name and password, or null. */
  authenticate(name: string, password: string): User | null {
    const user = this.users.get(name);
    if (user === undefined || !user.enabled) return null;
    if (user.noPassword) return user;
    return user.acceptsPassword(this.server.platform.hash.sha256Hex(password)) ? user : null;
  }

  /**
   * ACL SETUSER: applies all rules or none. Subscribers that lose a channel are disconnected.
   * @returns the error text, or null
   */
  setUser(name: string, args: readonly string[]): string | null {
    return this.storeIfValid(this.changedCopy(name, args));
  }

  /** The user that {@link setUser} would store, or its error text. */
  changedCopy(name: string, args: readonly string[]): User | string {
    return this.userAfter(this.users.get(name), name, args, this.ruleContext());
  }

  /** Gives a user exactly the rules that {@link User.rules} has listed, also at another server. Returns the error text, or null. */
  restoreUser(name: string, rules: readonly string[]): string | null {
    return this.storeIfValid(this.restored(name, rules));
  }

  /** ACL DELUSER: returns the number of deleted users. Their clients are disconnected. */
  deleteUsers(names: readonly string[], requester: Client | null): number {
    const deleted = new Set<User>();
    for (const name of names) {
      const user = this.users.get(name);
      if (user !== undefined) deleted.add(user);
      this.users.delete(name);
    }
    this.disconnectClientsOf(deleted, requester);
    return deleted.size;
  }

  /** The requester gets its reply first. */
  disconnectClientsOf(
    users: ReadonlySet<User>,
    requester: Client | null,
    reason = 'its user was deleted',
  ): void {
    for (const client of [...this.server.clients.all()]) {
      if (!users.has(client.user)) continue;
      client.forgetAuthentication();
      this.server.clients.dismiss(client, reason, client === requester);
    }
  }

  /**
   * The error text if the client may not run the command, or null. A denial is logged and counted. Not for users
   * that may do everything.
   * @param databaseIndex the database in which the command will run
   */
  denialFor(
    client: Client,
    command: Command,
    request: Request,
    context: DenialContext = client.transaction === null ? 'toplevel' : 'multi',
    databaseIndex = client.transaction?.selectedDatabase ?? client.database.index,
  ): string | null {
    const { user } = client;
    const denial = this.check(user, command, request, databaseIndex);
    if (denial === null) return null;
    const { statistics } = this.server;
    switch (denial.kind) {
      case 'command':
        statistics.aclDeniedCommand++;
        break;
      case 'database':
        statistics.aclDeniedDatabase++;
        break;
      case 'key':
        statistics.aclDeniedKey++;
        break;
      case 'channel':
        statistics.aclDeniedChannel++;
        break;
    }
    const object = denial.kind === 'command' ? command.fullName : request.text(denial.position);
    this.record(client, denial.kind, context, object, user.name);
    return `NOPERM ${describeDenial(user, command, denial, null)}`;
  }

  /** Null if the user may run the command. */
  check(user: User, command: Command, request: Request, databaseIndex: number): Denial | null {
    if (user.allowsEverything) return null;
    return user.denialFor(command, request, this.scopeOf(databaseIndex));
  }

  /** Whether the user's rules allow a command that has neither keys nor channels. */
  mayRun({ enabled, selectors }: User, fullName: string): boolean {
    const command = this.server.commands.findDeclared(fullName);
    return (
      enabled &&
      command !== undefined &&
      selectors.some(({ commands }) => commands.allows(command, new Request()))
    );
  }

  /**
   * Whether the client may run the command and read every key. Used for commands that read keys which are not among
   * their arguments (SORT ... BY).
   */
  mayReadEveryKey({ user, database }: Client, command: Command, request: Request): boolean {
    if (user.allowsEverything) return true;
    return user.selectors.some(
      (selector) =>
        selector.readsEveryKey &&
        selector.commands.allows(command, request) &&
        selector.databases.forbiddenAt(command, request, this.scopeOf(database.index)) === null,
    );
  }

  recordFailedAuthentication(client: Client, username: string): void {
    this.server.statistics.aclDeniedAuth++;
    const context = client.transaction === null ? 'toplevel' : 'multi';
    this.record(client, 'auth', context, client.request.text(0), username);
  }

  /** Loads the ACL file, at the start and for ACL LOAD. Returns the error, or null. */
  loadFile(requester: Client | null = null): string | null {
    const { aclfile } = this.server.config.values;
    let bytes: Buffer;
    try {
      bytes = textOfReplacedFile(this.server.platform.disk.readFileSync(textFromBytes(aclfile)));
    } catch (error) {
      return `Error loading ACLs, opening file '${aclfile}': ${systemErrorText(error)}`;
    }
    const text = textOfFile(bytes);
    if ('refusal' in text) return `Error loading ACLs, the file '${aclfile}' ${text.refusal}`;
    const contents = readAclFile(text.value, aclfile, this.ruleContext());
    if (contents.kind === 'errors') return contents.text;
    for (const warning of contents.warnings) this.server.log.warning(warning);
    this.replaceUsers(contents.users, requester);
    return null;
  }

  /** ACL SAVE. False if the file could not be written; the reason is in the log. */
  saveFile(): boolean {
    const { aclfile } = this.server.config.values;
    if (this.users.has('')) {
      this.server.log.warning(
        'Writing ACL file for ACL SAVE: the file has no form for a user with an empty name',
      );
      return false;
    }
    try {
      const bytes = Buffer.from(writeAclFile(this.all()), 'latin1');
      const { disk } = this.server.platform;
      const path = textFromBytes(aclfile);
      disk.replaceFileSync(path, bytes, modeForReplacing(disk, path));
      return true;
    } catch (error) {
      this.server.log.warning(bytesFromText(`Writing ACL file for ACL SAVE: ${systemErrorText(error)}`));
      return false;
    }
  }

  private userAfter(
    existing: User | undefined,
    name: string,
    args: readonly string[],
    context: RuleContext,
  ): User | string {
    const joined = joinSelectors(args);
    if (joined.kind === 'unmatched') {
      return `ERR Unmatched parenthesis in acl selector starting at '${joined.opening}'.`;
    }
    const changed = User.create(name, context);
    if (existing !== undefined) changed.copyFrom(existing);
    for (const rule of joined.rules) {
      const problem = changed.apply(rule, context);
      if (problem !== null) {
        return `ERR Error in ACL SETUSER modifier '${rule}': ${ruleProblemText(problem)}`;
      }
    }
    return changed;
  }

  /** Listed rules name commands as they were declared, and have all their channels. */
  private restored(name: string, rules: readonly string[]): User | string {
    const { commands: table, platform } = this.server;
    const commands = { all: () => table.all(), findFull: (fullName: string) => table.findDeclared(fullName) };
    return this.userAfter(undefined, name, rules, {
      commands,
      hash: platform.hash,
      allChannelsByDefault: false,
    });
  }

  private storeIfValid(user: User | string): string | null {
    if (typeof user === 'string') return user;
    this.store(user);
    return null;
  }

  private loadConfiguredUsers(lines: readonly ConfigLine[]): void {
    const context = this.ruleContext();
    this.isDefaultIncluded = lines.some((line) => declaresDefaultUser(line) && line.includedFrom !== null);
    /** The included file in which each user was declared; null for the main one. */
    const seen = new BytesMap<string | null>();
    for (const line of lines) {
      const [, name = '', ...args] = line.args;
      const refuse = (offender: string, text: string): never => {
        throw new ConfigFileError(`Error in user declaration '${offender}': ${text}`, line);
      };
      if (hasBlanks(name))
        refuse('***', `${ruleProblemText('blank-in-name')}; every rule is a word of its own`);
      const earlier = seen.get(name);
      if (earlier === line.includedFrom) refuse(name, ruleProblemText('duplicate-user'));
      // CONFIG REWRITE writes all users into the main file. There they replace the users of an included file.
      if (earlier === null) continue;
      seen.set(name, line.includedFrom);
      const joined = joinSelectors(args);
      if (joined.kind === 'unmatched') return refuse('(', 'Unmatched parenthesis');
      const user = User.create(name, context);
      for (const [index, rule] of joined.rules.entries()) {
        const problem = user.apply(rule, context);
        if (problem !== null) refuse(quotableRule(rule), `${ruleProblemText(problem)} (rule ${index + 1})`);
      }
      if (name === DEFAULT_USER) this.defaultUser.copyFrom(user);
      else this.users.set(name, user);
    }
  }

  /** `requirepass`: sets the only password of the default user, or removes it. */
  private setPassword(user: User, password: string): User {
    const context = this.ruleContext();
    user.apply('resetpass', context);
    user.apply(password === '' ? 'nopass' : `>${password}`, context);
    return user;
  }

  /** The default user of a configuration that does not declare it. */
  private impliedDefaultUser(): User {
    return this.setPassword(User.createOpen(DEFAULT_USER), this.server.config.values.requirepass);
  }

  /** Whether the default user admits clients that do not know `requirepass`, and does not have that password as its own. */
  private get contradictsRequirepass(): boolean {
    const { config, platform } = this.server;
    const { requirepass } = config.values;
    const { enabled, noPassword, passwords } = this.defaultUser;
    if (requirepass === '' || !enabled) return false;
    return noPassword || !passwords.includes(platform.hash.sha256Hex(requirepass));
  }

  /**
   * Reports that the default user contradicts `requirepass`. Nothing shows which of the two is newer, and either may be a leaked password.
   * Only an ACL file with a password wins, because ACL SAVE changes it without the configuration.
   * @param line null for the ACL file
   */
  private reportContradiction(line: ConfigLine | null): void {
    const { config, log } = this.server;
    const problem = this.defaultUser.noPassword ? 'needs no password' : 'has another password';
    if (line !== null)
      throw new ConfigFileError(
        `This line overrides 'requirepass': the user default ${problem}. CONFIG REWRITE may have added it. ` +
          "To use 'requirepass', remove this line, or replace its passwords. Otherwise remove 'requirepass'.",
        line,
      );
    const text = `The ACL file ${config.values.aclfile} overrides 'requirepass': its user default ${problem}. Remove one of the two.`;
    if (this.defaultUser.noPassword) throw new AclStartError(textFromBytes(text));
    log.warning(text);
  }

  /** Users that stay keep their clients, as after ACL SETUSER. */
  private replaceUsers(users: BytesMap<User>, requester: Client | null): void {
    if (!users.has(DEFAULT_USER)) users.set(DEFAULT_USER, this.impliedDefaultUser());
    const deleted = [...this.users.values()].filter(({ name }) => !users.has(name));
    for (const { name } of deleted) this.users.delete(name);
    for (const user of users.values()) this.store(user);
    this.disconnectClientsOf(new Set(deleted), requester);
  }

  /** Adds a user, or gives its rules to the existing one of that name, to which clients refer. */
  private store(user: User): void {
    const existing = this.users.get(user.name);
    if (existing === undefined) return void this.users.set(user.name, user);
    this.disconnectRevokedSubscribers(existing, user);
    existing.copyFrom(user);
  }

  /** Disconnects clients of a user that are subscribed to a channel which the user may no longer use. */
  private disconnectRevokedSubscribers(before: User, after: User): void {
    if (after.selectors.some((selector) => selector.allowsAllChannels)) return;
    const kept = new BytesSet(after.selectors.flatMap((selector) => selector.channels));
    const keepsAll = before.selectors.every(
      (selector) => !selector.allowsAllChannels && selector.channels.every((channel) => kept.has(channel)),
    );
    if (keepsAll) return;
    const { selectors } = after;
    const mayUse = (channel: string, isPattern: boolean): boolean =>
      selectors.some((selector) => selector.allowsChannel(channel, isPattern));
    for (const client of [...this.server.clients.all()]) {
      const { subscriptions } = client;
      if (client.user !== before || subscriptions === null) continue;
      const keeps =
        [...subscriptions.patterns].every((pattern) => mayUse(pattern, true)) &&
        [...subscriptions.channels, ...subscriptions.shardChannels].every((channel) =>
          mayUse(channel, false),
        );
      if (!keeps) this.server.clients.dismiss(client, 'its user has lost a channel');
    }
  }

  private record(
    client: Client,
    reason: Denial['kind'] | 'auth',
    context: DenialContext,
    object: string,
    username: string,
  ): void {
    const clientInfo = this.server.clients.describe(client);
    const { nowMs, config } = this.server;
    this.log.add({ reason, context, object, username, clientInfo }, nowMs, config.values['acllog-max-len']);
  }

  private rewriteLines(): { text: string; force: boolean }[] {
    if (this.server.config.values.aclfile !== '') return [];
    const users = this.rewrittenNames?.flatMap((name) => this.find(name) ?? []) ?? this.all();
    // A `user` line that only repeats `requirepass` would override the next edit of `requirepass`.
    const isImplied =
      !this.isDefaultIncluded && this.defaultUser.describe() === this.impliedDefaultUser().describe();
    return users
      .filter((user) => user !== this.defaultUser || !isImplied)
      .map((user) => {
        const args = ['user', user.name, ...user.rules()];
        return { text: args.map(quotedIfNeeded).join(' '), force: true };
      });
  }

  /** The object is reused, because it is needed for every command of a restricted user. */
  private scopeOf(databaseIndex: number): DatabaseScope {
    this.scope.selected = databaseIndex;
    this.scope.count = this.server.config.values.databases;
    return this.scope;
  }

  private ruleContext(): RuleContext {
    const { commands, platform, config } = this.server;
    return {
      commands,
      hash: platform.hash,
      allChannelsByDefault: config.values['acl-pubsub-default'] === 'allchannels',
    };
  }
}

function declaresDefaultUser({ args }: ConfigLine): boolean {
  return args[1] === DEFAULT_USER;
}

/**
 * The text of a denial. Clients do not see the name of the key or channel, because a script may use names that its
 * caller does not know. With `request`, for ACL DRYRUN, the text includes the name.
 */
export function describeDenial(
  user: User,
  command: Command,
  denial: Denial,
  request: Request | null,
): string {
  if (denial.kind === 'command') {
    return `User ${user.name} has no permissions to run the '${command.fullName}' command`;
  }
  if (denial.kind === 'database') {
    if (request === null) return 'No permissions to access database';
    const database =
      denial.position === 0
        ? `a database of '${command.fullName}'`
        : `database ${request.text(denial.position)}`;
    return `User ${user.name} has no permissions to access ${database}`;
  }
  if (request === null) return `No permissions to access a ${denial.kind}`;
  return `User ${user.name} has no permissions to access the '${request.text(denial.position)}' ${denial.kind}`;
}
