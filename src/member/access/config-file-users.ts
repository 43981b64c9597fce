/** The credentials of the ACL users in `--config`. Only a server reads that file, so a witness gets them from the other members. */
import {
  parseSubject,
  type Assignment,
  type SubjectValue,
} from '../../instance/administration/config-changes.js';
import { isPasswordRule } from '../../instance/administration/default-user.js';
import type { Platform } from '../../base/platform/platform.js';
import type { MemberName } from '../model/member-list.js';
import type { MemberSettings } from '../model/settings.js';
import type { FileLogins } from '../peers/protocol.js';
import { digestOf, type ConfigLedger } from './config-ledger.js';

const NO_LOGINS: FileLogins = { digest: '', users: [] };

export class ConfigFileUsers {
  private localLines: ConfigLedger['files'] = null;
  private cachedLogins = NO_LOGINS;
  private readonly received = new Map<MemberName, FileLogins>();

  constructor(
    private readonly platform: Pick<Platform, 'hash'>,
    private readonly settings: Pick<MemberSettings, 'list' | 'self'>,
    private readonly ledger: ConfigLedger,
  ) {}

  /** Returns the same array until the logins change. */
  current(master: MemberName): readonly Assignment[] {
    if (!this.isWitness) return this.localLogins.users;
    return (this.received.get(master) ?? [...this.received.values()].at(0) ?? NO_LOGINS).users;
  }

  /** The digest to send in a request to the named member; undefined if this member does not need its logins. */
  digestAt(name: MemberName): string | undefined {
    return this.isWitness ? (this.received.get(name) ?? NO_LOGINS).digest : undefined;
  }

  respond(knownDigest: string | undefined): FileLogins | undefined {
    return knownDigest === undefined || knownDigest === this.localLogins.digest
      ? undefined
      : this.localLogins;
  }

  receive(name: MemberName, logins: FileLogins): void {
    this.received.set(name, logins);
  }

  private get isWitness(): boolean {
    return this.settings.list.witnesses.includes(this.settings.self);
  }

  private get localLogins(): FileLogins {
    const { files } = this.ledger;
    if (files !== null && files !== this.localLines) {
      const users = files
        .filter(([subject]) => parseSubject(subject).kind === 'user')
        .map(([subject, rules]): Assignment => [subject, loginRules(rules)]);
      this.localLines = files;
      this.cachedLogins = { users, digest: digestOf(this.platform, users) };
    }
    return this.cachedLogins;
  }
}

/** A user's rules without its permissions. Empty if it is disabled or deleted. */
export function loginRules(rules: SubjectValue): SubjectValue {
  return rules.includes('on') ? ['on', ...rules.filter(isPasswordRule)] : [];
}
