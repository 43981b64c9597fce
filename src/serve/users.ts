/**
 * The users with which the parts of members log in. Their passwords follow from the group's secret, which a member gets when it
 * joins. So the password of clients can change without touching a link between members.
 */
import type { Credentials } from '../client/credentials.js';
import type { Hashing } from '../platform/platform.js';
import { bytesFromText } from '../resp/ascii.js';
import type { PartKind } from './settings.js';

export type User = 'replica' | 'sentinel' | 'proxy' | 'member';

const HELLO = '&__sentinel__:hello';

const RIGHTS: Readonly<Record<PartKind | 'node', Partial<Record<User, string>>>> = {
  server: {
    replica: '+ping +psync +replconf',
    sentinel: `+ping +info +publish +subscribe +multi +exec +slaveof +failover +client|setname +client|kill +config|rewrite +script|kill ${HELLO}`,
    proxy: '+ping +role +info +script|load +client|unblock +client|list',
    member: '+info +config|set +acl|setuser +replicaof +failover',
  },
  node: {
    replica: '+ping +psync +replconf +role +cluster +client|info +client|kill +client|setname +@write ~*',
    proxy: '+ping +role +info +script|load +client|unblock +client|list +cluster|nodes',
    member: '+info +config|set +acl|setuser +cluster',
  },
  sentinel: {
    sentinel: `+ping +info +publish +client|setname +sentinel ${HELLO}`,
    proxy:
      '+ping +subscribe +sentinel|master +sentinel|get-master-addr-by-name +sentinel|sentinels +sentinel|myid &*',
    member: '+sentinel +acl|setuser',
  },
};

export class Users {
  constructor(
    private readonly hash: Hashing,
    private readonly secret: string,
  ) {}

  /** Shows other members that this one has the secret. */
  get peerToken(): string {
    return this.derive('peer');
  }

  /** A further password of the default user. With it the proxy keeps a client logged in whose own password was replaced. */
  get renewalPassword(): string {
    return this.derive('renewal');
  }

  loginOf(user: User): Required<Pick<Credentials, 'username' | 'password'>> {
    return { username: `vedette-${user}`, password: this.derive(user) };
  }

  /** The lines of a configuration file that define the users. */
  lines(part: PartKind | 'node', clientHashes: readonly string[]): string[] {
    const own = Object.entries(RIGHTS[part]).map(([user, rights]) => {
      const { username, password } = this.loginOf(user as User);
      return `user ${username} on #${this.hash.sha256Hex(password)} ${rights}`;
    });
    const names = Object.keys(RIGHTS[part]).map((user) => this.loginOf(user as User).username);
    return [
      `user default on ${this.passwordRules(clientHashes).join(' ')} ~* &* +@all`,
      ...own,
      `maxclients-exempt-users "${names.join(' ')}"`,
    ];
  }

  /** The ACL rules that give the default user exactly these passwords. */
  passwordRules(clientHashes: readonly string[]): string[] {
    if (clientHashes.length === 0) return ['nopass'];
    return [
      'resetpass',
      ...[...clientHashes, this.hash.sha256Hex(this.renewalPassword)].map((hash) => `#${hash}`),
    ];
  }

  private derive(purpose: string): string {
    return this.hash.sha256Hex(`${this.secret} ${purpose}`);
  }
}

export function passwordHash(hash: Hashing, password: string): string {
  return hash.sha256Hex(bytesFromText(password));
}

/** Shows a member that the sender knows a password of clients. Without passwords it is made from the empty hash. */
export function passwordToken(hash: Hashing, hashOfPassword: string): string {
  return hash.sha256Hex(`member ${hashOfPassword}`);
}
