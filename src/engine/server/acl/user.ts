/** A user of the access control list: its passwords and permissions. */
import { isRoleRule } from '../../../base/config/unsupported-directives.js';
import type { Request } from '../../../base/resp/request.js';
import type { Hashing } from '../../../base/platform/platform.js';
import { isWord, splitArgs } from '../../../base/resp/ascii.js';
import type { CommandNames } from '../dispatch/command-table.js';
import type { Command } from '../dispatch/command.js';
import type { DatabaseScope } from './database-rules.js';
import type { RuleProblem } from './rule-error.js';
import { selectorToken } from './rule-tokens.js';
import { Selector, type Denial } from './selector.js';

const HASH_FORM = /^[0-9a-f]{64}$/;

export interface RuleContext {
  readonly commands: CommandNames;
  readonly hash: Hashing;
  /** `acl-pubsub-default`: a new or reset user may use every channel. */
  readonly allChannelsByDefault: boolean;
}

export class User {
  enabled = false;
  noPassword = false;
  /** `sanitize-payload`: payloads that this user gives to RESTORE are checked completely. */
  sanitizesPayload = true;
  /** Fast path: the user may use every command, database, key and channel. Each change of the selectors updates it. */
  allowsEverything = false;
  /** SHA-256 of each password, hexadecimal. */
  private passwordHashes = new Set<string>();
  private root = new Selector();
  private others: Selector[] = [];
  /** Whether one of the non-root selectors allows everything. */
  private hasOpenOther = false;

  constructor(readonly name: string) {}

  /** A new user of ACL SETUSER: off, without password and permissions, except possibly those for channels. */
  static create(name: string, context: RuleContext): User {
    const user = new User(name);
    user.root.allowsAllChannels = context.allChannelsByDefault;
    return user;
  }

  /** The default user of a server without rules: on, without password, with all permissions. */
  static createOpen(name: string): User {
    const user = new User(name);
    user.enabled = true;
    user.noPassword = true;
    user.root.allowsAllKeys = true;
    user.root.allowsAllChannels = true;
    user.root.commands.allowAll();
    user.allowsEverything = true;
    return user;
  }

  /** True if no authentication is needed. */
  get isOpen(): boolean {
    return this.enabled && this.noPassword;
  }

  get passwords(): readonly string[] {
    return [...this.passwordHashes];
  }

  /** All selectors, the root selector first. */
  get selectors(): readonly Selector[] {
    return [this.root, ...this.others];
  }

  acceptsPassword(hash: string): boolean {
    return this.enabled && (this.noPassword || this.passwordHashes.has(hash));
  }

  /** Applies one rule. A refused rule may leave a part of its changes, so callers apply rules to a copy. */
  apply(rule: string, context: RuleContext): RuleProblem | null {
    const problem = this.applyRule(rule, context);
    this.allowsEverything = this.root.allowsEverything || this.hasOpenOther;
    return problem;
  }

  /**
   * The missing permission, or null. If all selectors deny the command, the denial of the selector that allowed the
   * most of it is reported.
   */
  denialFor(command: Command, request: Request, scope: DatabaseScope): Denial | null {
    let furthest = this.root.denialFor(command, request, scope);
    for (let i = 0; i < this.others.length && furthest !== null; i++) {
      const denial = this.others[i].denialFor(command, request, scope);
      if (denial === null || progressOf(denial) > progressOf(furthest)) furthest = denial;
    }
    return furthest;
  }

  /** Flags as GETUSER shows them. */
  describeFlags(): string[] {
    const flags = [this.enabled ? 'on' : 'off'];
    if (this.noPassword) flags.push('nopass');
    flags.push(this.sanitizesPayload ? 'sanitize-payload' : 'skip-sanitize-payload');
    return flags;
  }

  /** The rules of this user in the form of ACL LIST, without `user` and the name. */
  describe(): string {
    return [...this.rootRules(), ...this.others.map((selector) => `(${selector.describe()})`)].join(' ');
  }

  /** The same rules as the words of a file. ACL SETUSER produces this user from them. */
  rules(): string[] {
    const selectors = this.others.map((selector) => {
      const args = selector.describe().split(' ').map(selectorToken);
      return `(${args.join(' ')})`;
    });
    return [...this.rootRules(), ...selectors].flatMap((rule) => rule.split(' '));
  }

  copyFrom(other: User): void {
    this.enabled = other.enabled;
    this.noPassword = other.noPassword;
    this.sanitizesPayload = other.sanitizesPayload;
    this.allowsEverything = other.allowsEverything;
    this.passwordHashes = new Set(other.passwordHashes);
    this.root = copyOf(other.root);
    this.others = other.others.map(copyOf);
    this.hasOpenOther = other.hasOpenOther;
  }

  private rootRules(): string[] {
    const hashes = this.passwords.map((hash) => `#${hash}`);
    return [...this.describeFlags(), ...hashes, this.root.describe()];
  }

  private applyRule(rule: string, context: RuleContext): RuleProblem | null {
    if (isWord(rule, 'on')) this.enabled = true;
    else if (isWord(rule, 'off')) this.enabled = false;
    else if (isWord(rule, 'nopass')) {
      this.noPassword = true;
      this.passwordHashes.clear();
    } else if (isWord(rule, 'resetpass')) {
      this.noPassword = false;
      this.passwordHashes.clear();
    } else if (isWord(rule, 'sanitize-payload')) this.sanitizesPayload = true;
    else if (isWord(rule, 'skip-sanitize-payload')) this.sanitizesPayload = false;
    else if (isWord(rule, 'clearselectors')) {
      this.others = [];
      this.hasOpenOther = false;
    } else if (isWord(rule, 'reset')) this.copyFrom(User.create(this.name, context));
    else if (isRoleRule(rule)) return 'role';
    else return this.applyOtherRule(rule, context);
    return null;
  }

  private applyOtherRule(rule: string, context: RuleContext): RuleProblem | null {
    const rest = rule.slice(1);
    switch (rule.charAt(0)) {
      case '>':
        return this.addPassword(context.hash.sha256Hex(rest));
      case '#':
        return HASH_FORM.test(rest) ? this.addPassword(rest) : 'bad-hash';
      case '<':
        return this.removePassword(context.hash.sha256Hex(rest));
      case '!':
        return HASH_FORM.test(rest) ? this.removePassword(rest) : 'bad-hash';
      case '(':
        if (rule.endsWith(')')) return this.addSelector(rule.slice(1, -1), context);
        break;
    }
    return this.root.apply(rule, context.commands);
  }

  private addPassword(hash: string): null {
    this.passwordHashes.add(hash);
    this.noPassword = false;
    return null;
  }

  private removePassword(hash: string): RuleProblem | null {
    return this.passwordHashes.delete(hash) ? null : 'no-such-password';
  }

  private addSelector(rules: string, context: RuleContext): RuleProblem | null {
    const args = splitArgs(rules);
    if (args === null) return 'syntax';
    const selector = new Selector();
    selector.allowsAllChannels = context.allChannelsByDefault;
    for (const word of args) {
      const problem = selector.apply(word, context.commands);
      if (problem !== null) return problem;
    }
    this.others.push(selector);
    this.hasOpenOther ||= selector.allowsEverything;
    return null;
  }
}

function copyOf(selector: Selector): Selector {
  const copy = new Selector();
  copy.copyFrom(selector);
  return copy;
}

/** Orders denials by the amount of the command that was allowed. */
function progressOf(denial: Denial): number {
  switch (denial.kind) {
    case 'command':
      return 0;
    case 'database':
      return 1;
    case 'key':
      return 1 + denial.position;
    case 'channel':
      return 0x40000000 + denial.position;
  }
}
