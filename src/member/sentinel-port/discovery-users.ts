/** Lets the group's ACL users find the master. They keep their passwords, and all get the same read-only permissions. */
import {
  isSameValue,
  parseSubject,
  subjectOf,
  type Assignment,
  type LedgerPosition,
  type Subject,
  type SubjectValue,
} from '../../instance/administration/config-changes.js';
import { INTERNAL_USER_PREFIX } from '../../instance/administration/member-protocol.js';
import { BytesMap } from '../../base/resp/bytes-map.js';
import { DEFAULT_USER } from '../../engine/server/acl/acl.js';
import type { User } from '../../engine/server/acl/user.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import type { Server } from '../../engine/server/server.js';
import { loginRules } from '../access/config-file-users.js';
import { mastersWithOpenGate } from '../access/config-change-quorums.js';
import type { GroupView } from '../decisions/group-view.js';
import type { MemberName } from '../model/member-list.js';
import type { SentinelPortContext } from './context.js';

const SENTINEL_SUBCOMMANDS = [
  ...['get-master-addr-by-name', 'master', 'masters', 'get-primary-addr-by-name', 'primary', 'primaries'],
  ...['replicas', 'slaves', 'sentinels', 'myid', 'ckquorum'],
];
const COMMANDS = [
  ...['ping', 'role', 'info', 'command', 'acl|whoami'],
  ...['subscribe', 'unsubscribe', 'psubscribe', 'punsubscribe'],
  ...['setname', 'getname', 'setinfo', 'id', 'info'].map((name) => `client|${name}`),
  ...SENTINEL_SUBCOMMANDS.map((name) => `sentinel|${name}`),
];
/** The permissions are an ACL selector, so that they conflict with no rule that an operator adds with ACL SETUSER at this port. */
const PERMISSIONS = `(&* ${COMMANDS.map((name) => `+${name}`).join(' ')})`;

const CUT_OFF_ERROR =
  'LOADING This member is cut off from its group, and cannot tell whether the user is still valid';

export class DiscoveryUsers {
  /** The login rules of the group's enabled users. */
  private readonly logins = new BytesMap<SubjectValue>();
  /** The user of new connections with `--discovery-without-password`. It is not in the ACL, so nobody can change it. */
  private readonly anonymous: User;
  private position: LedgerPosition | undefined;
  private fileUsers: readonly Assignment[] = [];
  private fileRules = new BytesMap<SubjectValue>();
  private isCutOff = false;

  constructor(
    private readonly context: SentinelPortContext,
    private readonly server: Pick<Server, 'acl' | 'clients'>,
  ) {
    const anonymous = server.acl.changedCopy('anonymous', ['on', PERMISSIONS]);
    if (typeof anonymous === 'string') throw new Error(`invalid permissions for discovery: ${anonymous}`);
    this.anonymous = anonymous;
  }

  /** An anonymous client keeps the request limits of a connection without a login. */
  onConnected(client: Client): void {
    if (this.context.settings.isDiscoveryOpen !== true || client.authenticated) return;
    client.user = this.anonymous;
    client.authenticated = true;
  }

  refusalFor(client: Client, command: Command): string | null {
    return this.isCutOff && !command.needsNoAuth && this.hasGroupUser(client) ? CUT_OFF_ERROR : null;
  }

  update(groupView: GroupView, master: MemberName): void {
    this.applyChanges(this.context.fileUsers.current(master));
    this.isCutOff = !groupView.hasMajority && mastersWithOpenGate(groupView).length === 0;
    if (!this.isCutOff) return;
    // Subscribers are disconnected, because they send no command that could be refused.
    for (const client of [...this.server.clients.all()])
      if (client.subscriptions !== null && this.hasGroupUser(client)) client.close();
  }

  private hasGroupUser({ user }: Client): boolean {
    return user !== this.anonymous && this.logins.has(subjectOf('user', user.name));
  }

  private applyChanges(fileUsers: readonly Assignment[]): void {
    const { ledger } = this.context;
    const hasNewFile = fileUsers !== this.fileUsers;
    if (!hasNewFile && ledger.position === this.position) return;
    const { list, isPartial } = ledger.changesAfter(this.position);
    this.position = ledger.position;
    this.fileUsers = fileUsers;
    if (hasNewFile) this.fileRules = new BytesMap(fileUsers);
    if (hasNewFile || isPartial !== true)
      for (const subject of [...this.logins.keys(), ...this.fileRules.keys()]) this.apply(subject);
    for (const { subject } of list) this.apply(subject);
  }

  private apply(subject: Subject): void {
    const { kind, name } = parseSubject(subject);
    if (kind !== 'user' || name === DEFAULT_USER || name.startsWith(INTERNAL_USER_PREFIX)) return;
    const { ledger, log } = this.context;
    const { acl } = this.server;
    const rules = loginRules(ledger.changes.get(subject)?.words ?? this.fileRules.get(subject) ?? []);
    if (isSameValue(rules, this.logins.get(subject) ?? [])) return;
    if (rules.length > 0) {
      const problem = acl.restoreUser(name, [...rules, PERMISSIONS]);
      if (problem === null) return void this.logins.set(subject, rules);
      log.warning(`The user '${name}' cannot log in at the port for Sentinel clients: ${problem}`);
    }
    this.logins.delete(subject);
    acl.deleteUsers([name], null);
  }
}
