/**
 * The internal ACL users with which the members' components log in. Their passwords derive from the group's secret, which a member gets
 * when it joins. So the client password can change without affecting any link between members.
 */
import { INTERNAL_USER_PREFIX } from '../../instance/administration/member-protocol.js';
import type { Credentials } from '../../client/credentials.js';
import type { Hashing } from '../../base/platform/platform.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import { FAILOVER_CHANNEL } from '../../base/resp/well-known-names.js';
import type { Keyring } from './keyring.js';
import type { ComponentKind } from './settings.js';

export type InternalUser = 'replica' | 'sentinel' | 'proxy' | 'member' | 'observer';

const MAX_CACHED_DIGESTS = 100;
const HELLO_CHANNEL_RULE = '&__sentinel__:hello';
/** The dashboard sends the same commands as `vedette status`. It may queue a trial write in a transaction, which it discards. */
const STATUS_PERMISSIONS =
  '+ping +info +config|get +config|ckfailover +client|setname +client|list +acl|list +acl|dryrun +multi +discard +set ~vedette:trial:*';
/** The dashboard also shows the load, and searches for the largest keys. */
const LOAD_PERMISSIONS = '+slowlog|get +slowlog|len +select +readonly +scan +type +memory|usage %R~*';
/** The replication connection of `--backup` logs in as the observer too. In a cluster it also reads the keys of moving slots. */
const BACKUP_PERMISSIONS = '+role +psync +replconf';
const SLOT_READ_PERMISSIONS = '+exec +asking +cluster|getkeysinslot +dump +pexpiretime';

const PERMISSIONS: Readonly<Record<ComponentKind | 'node', Partial<Record<InternalUser, string>>>> = {
  server: {
    observer: `${STATUS_PERMISSIONS} ${LOAD_PERMISSIONS} ${BACKUP_PERMISSIONS}`,
    replica: '+ping +psync +replconf +member',
    proxy: '+ping +role +info +script|load +client|unblock +client|list',
    member:
      '+info +config|set +acl|setuser +replicaof +failover +script|kill +function|kill +member +dbsize +role',
  },
  node: {
    observer: `${STATUS_PERMISSIONS} ${LOAD_PERMISSIONS} ${BACKUP_PERMISSIONS} ${SLOT_READ_PERMISSIONS} +cluster|info +cluster|nodes +cluster|history +subscribe &${FAILOVER_CHANNEL}`,
    replica:
      '+ping +psync +replconf +member +role +cluster +client|info +client|kill +client|setname +@write ~*',
    proxy: '+ping +role +info +script|load +client|unblock +client|list +cluster|nodes',
    member: '+info +config|set +acl|setuser +cluster +script|kill +function|kill +member +dbsize +role',
  },
  sentinel: {
    sentinel: `+ping +info +publish +client|setname +sentinel ${HELLO_CHANNEL_RULE}`,
    proxy:
      '+ping +subscribe +sentinel|master +sentinel|get-master-addr-by-name +sentinel|sentinels +sentinel|myid &*',
  },
};

/** The login of an ACL user, as bytes. */
export type UserLogin = Required<Pick<Credentials, 'username' | 'password'>>;

/** What a group's proxy needs for its own connections. */
export interface ProxyLogins {
  loginOf(user: 'proxy'): UserLogin;
  renewedLogin(login: readonly string[]): readonly string[];
}

export class InternalUsers implements ProxyLogins {
  /** Caches digests and commands, because each reconciliation needs the same few. */
  private readonly digests = new Map<string, string>();
  private readonly commands = new Map<string, { readonly basis: string; readonly commands: string[][] }>();
  /** The hashes of the present and former passwords of clients. */
  private readonly knownHashes = new Set<string>();

  /** @param keyring returns the current secrets, which change while the components run */
  constructor(
    private readonly hash: Hashing,
    private readonly keyring: () => Pick<Keyring, 'secret' | 'other'>,
  ) {}

  /** The token that proves to other members that this member has the group's secret. */
  get peerToken(): string {
    return this.derive('peer');
  }

  /** The value of `cluster-bus-secrets`. */
  get busSecrets(): string {
    return this.secrets.map((secret) => this.derive('bus', secret)).join();
  }

  recordPasswords(clientHashes: readonly string[]): void {
    for (const hash of clientHashes) this.knownHashes.add(hash);
  }

  /**
   * Replaces a client's password with an internal password of the default user, so that the proxy can keep the client logged in after a
   * password rotation. An unknown password is left alone, because a server that is open to clients accepts any password, which must not
   * become a valid login at other servers.
   * @param login the arguments of AUTH
   */
  renewedLogin(login: readonly string[]): readonly string[] {
    const [user, password] = login.length === 1 ? ['default', login[0]] : login;
    const isKnown = user === 'default' && this.knownHashes.has(this.hash.sha256Hex(password));
    return isKnown ? [user, this.derive('renewal')] : login;
  }

  /** `password` is a getter, so it follows rotations of the secret. */
  loginOf(user: InternalUser): UserLogin {
    const derive = (): string => this.derive(user);
    return {
      username: `${INTERNAL_USER_PREFIX}${user}`,
      get password() {
        return derive();
      },
    };
  }

  /** Compares digests, which is safe against timing attacks. */
  accepts(purpose: InternalUser | 'peer', password: string): boolean {
    return this.acceptedHashes(purpose).includes(this.hash.sha256Hex(password));
  }

  lines(component: ComponentKind | 'node', clientHashes: readonly string[]): string[] {
    const names = usersOf(component).map((user) => this.loginOf(user).username);
    // `resetchannels` comes first, because with `acl-pubsub-default allchannels` a new user has all channels, and a rule for one channel
    // would be an error.
    const internalLines = usersOf(component).map(
      (user, index) =>
        `user ${names[index]} on ${this.passwordRules(user).join(' ')} resetchannels ${PERMISSIONS[component][user]}`,
    );
    return [
      `user default on ${this.defaultRules(clientHashes).join(' ')} ~* &* +@all`,
      ...internalLines,
      `maxclients-exempt-users "${names.join(' ')}"`,
    ];
  }

  /** The commands that give the users of a running component exactly the current passwords. */
  passwordCommands(
    component: ComponentKind | 'node',
    clientHashes: readonly string[],
  ): readonly (readonly string[])[] {
    const { secret, other } = this.keyring();
    const basis = `${secret} ${other} ${clientHashes.join()}`;
    const known = this.commands.get(component);
    if (known?.basis === basis) return known.commands;
    const commands = [
      ['ACL', 'SETUSER', 'default', ...this.defaultRules(clientHashes)],
      ...usersOf(component).map((user) => [
        'ACL',
        'SETUSER',
        this.loginOf(user).username,
        ...this.passwordRules(user),
      ]),
    ];
    this.commands.set(component, { basis, commands });
    return commands;
  }

  private defaultRules(clientHashes: readonly string[]): string[] {
    return clientHashes.length === 0 ? ['nopass'] : this.passwordRules('renewal', clientHashes);
  }

  private passwordRules(purpose: string, further: readonly string[] = []): string[] {
    return ['resetpass', ...[...further, ...this.acceptedHashes(purpose)].map((hash) => `#${hash}`)];
  }

  private acceptedHashes(purpose: string): string[] {
    return this.secrets.map((secret) => this.digestOf(this.derive(purpose, secret)));
  }

  private get secrets(): string[] {
    const { secret, other } = this.keyring();
    return other === null ? [secret] : [secret, other];
  }

  private derive(purpose: string, secret = this.keyring().secret): string {
    return this.digestOf(`${secret} ${purpose}`);
  }

  private digestOf(text: string): string {
    if (this.digests.size > MAX_CACHED_DIGESTS) this.digests.clear();
    return this.digests.getOrInsertComputed(text, () => this.hash.sha256Hex(text));
  }
}

function usersOf(component: ComponentKind | 'node'): InternalUser[] {
  return Object.keys(PERMISSIONS[component]) as InternalUser[];
}

export function passwordHash(hash: Hashing, password: string): string {
  return hash.sha256Hex(bytesFromText(password));
}

/**
 * Proves a password until the group first retires one (`needsPasswordProof`), although the password's hash suffices to compute it. Without
 * passwords the hash is empty.
 */
export function passwordToken(hash: Hashing, hashOfPassword: string): string {
  return hash.sha256Hex(`member ${hashOfPassword}`);
}

/** A proof that can only be computed from the password itself. A member checks it against its SHA-256, the *verifier*. */
export function passwordProof(hash: Hashing, password: string): string {
  return hash.sha256Hex(`member proof ${bytesFromText(password)}`);
}

/** The request fields that prove to a member that the sender knows client passwords. */
export interface PasswordLogin {
  readonly passwordTokens: readonly string[];
  readonly passwordProofs?: readonly string[];
}

export function passwordLogin(hash: Hashing, passwords: readonly string[]): Required<PasswordLogin> {
  const hashes = passwords.length === 0 ? [''] : passwords.map((each) => passwordHash(hash, each));
  return {
    passwordTokens: hashes.map((each) => passwordToken(hash, each)),
    passwordProofs: passwords.map((each) => passwordProof(hash, each)),
  };
}
