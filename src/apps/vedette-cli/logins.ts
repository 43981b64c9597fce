/**
 * The logins of all commands: one for servers and one for sentinels. A password comes from the command line, or else from the environment,
 * and in both a password file takes precedence. Sentinels get the servers' login unless they have their own.
 */
import type { Password } from '../../client/credentials.js';
import { watchFiles, type ChangeLog } from '../../client/credential-file-watcher.js';
import type { Platform } from '../../base/platform/platform.js';
import { PasswordFileError, readPasswordFile } from '../../base/config/password-file.js';

/** The values of the flags, as text. */
export interface LoginFlags {
  user?: string;
  password?: string;
  passwordFile?: string;
  sentinelUser?: string;
  sentinelPassword?: string;
  sentinelPasswordFile?: string;
}

export const LOGIN_FLAGS: readonly (readonly [
  flag: string,
  field: keyof LoginFlags,
  value: string,
  description: string,
])[] = [
  ['--user', 'user', '<name>', 'user at the servers'],
  ['--password', 'password', '<password>', 'its password; prefer VEDETTE_PASSWORD or REDISCLI_AUTH'],
  ['--password-file', 'passwordFile', '<file>', 'a file with that password, or VEDETTE_PASSWORD_FILE'],
  ['--sentinel-user', 'sentinelUser', '<name>', 'user at the sentinels, if different'],
  ['--sentinel-password', 'sentinelPassword', '<password>', 'its password; prefer VEDETTE_SENTINEL_PASSWORD'],
  [
    '--sentinel-password-file',
    'sentinelPasswordFile',
    '<file>',
    'a file with that password, or VEDETTE_SENTINEL_PASSWORD_FILE',
  ],
];

/** A login as text. Without a password no AUTH is sent. */
export interface Login<Secret extends Password = string> {
  readonly username: string | undefined;
  readonly password: Secret | undefined;
}

export interface Logins<Secret extends Password = string> {
  readonly server: Login<Secret>;
  /** The same object as `server` if the sentinels have no login of their own. */
  readonly sentinel: Login<Secret>;
}

const SERVER_VARIABLES = ['REDISCLI_AUTH', 'VEDETTE_PASSWORD', 'VALKEYCLI_AUTH'] as const;

type Warnings = Pick<ChangeLog, 'warning'>;
type Machine = Pick<Platform, 'disk' | 'processes'>;

export interface LoginRules {
  /** The environment variable that wins if several for the servers are set. */
  readonly preferred?: (typeof SERVER_VARIABLES)[number];
}

export class LoginSource {
  private readonly serverFile: string | undefined;
  private readonly sentinelFile: string | undefined;

  constructor(
    private readonly machine: Machine,
    private readonly flags: Readonly<LoginFlags>,
    private readonly rules: LoginRules = {},
  ) {
    this.serverFile = secretFile(machine, flags.passwordFile, flags.password, 'VEDETTE_PASSWORD_FILE');
    this.sentinelFile = secretFile(
      machine,
      flags.sentinelPasswordFile,
      flags.sentinelPassword,
      'VEDETTE_SENTINEL_PASSWORD_FILE',
    );
  }

  /** For long-running commands: returns logins whose passwords are reloaded when their files change. @throws PasswordFileError */
  watch(log: ChangeLog): Logins<Password> {
    const paths = [this.serverFile, this.sentinelFile].filter((file) => file !== undefined);
    if (paths.length === 0) return this.read(log);
    const files = { paths, name: 'password', read: () => this.read(log), unusable: PasswordFileError };
    const present = watchFiles(this.machine.disk, log, files);
    const follow = (kind: keyof Logins): Login<Password> => ({
      username: present()[kind].username,
      password: () => present()[kind].password,
    });
    return { server: follow('server'), sentinel: follow('sentinel') };
  }

  /** @throws PasswordFileError */
  read(log: Warnings): Logins {
    const { user, password, sentinelUser, sentinelPassword } = this.flags;
    const { preferred = 'REDISCLI_AUTH' } = this.rules;
    const secretOf = (
      file: string | undefined,
      given: string | undefined,
      variables: readonly string[],
    ): string | undefined =>
      file === undefined
        ? givenSecret(this.machine, given, variables)
        : (readPasswordFile(this.machine.disk, file, log).at(0) ?? '');
    const serverSecret = secretOf(this.serverFile, password, [preferred, ...SERVER_VARIABLES]);
    const sentinelSecret = secretOf(this.sentinelFile, sentinelPassword, ['VEDETTE_SENTINEL_PASSWORD']);
    const server = loginOf(user, serverSecret);
    if (sentinelSecret !== undefined) return { server, sentinel: loginOf(sentinelUser, sentinelSecret) };
    return { server, sentinel: sentinelUser === undefined ? server : loginOf(sentinelUser, serverSecret) };
  }
}

/** The logins as options of `MasterDiscovery` and of the proxy. */
export function loginOptions({ server, sentinel }: Logins<Password>) {
  return {
    masterUsername: server.username,
    masterPassword: server.password,
    sentinelUsername: sentinel.username,
    sentinelPassword: sentinel.password,
    optionalLogin: true,
  };
}

/** The password file from the flag, or else from the environment variable, which a password on the command line overrides. */
export function secretFile(
  { processes }: Machine,
  file: string | undefined,
  given: string | undefined,
  variable: string,
): string | undefined {
  return file ?? (given === undefined ? processes.environment[variable] || undefined : undefined);
}

/**
 * The passwords in the file, else the given one, else that of the first variable that is not empty.
 * @throws PasswordFileError
 */
export function readSecrets(
  machine: Machine,
  log: Warnings,
  file: string | undefined,
  given: string | undefined,
  variables: readonly string[],
): readonly string[] {
  if (file !== undefined) return readPasswordFile(machine.disk, file, log);
  const secret = givenSecret(machine, given, variables) ?? '';
  return secret === '' ? [] : [secret];
}

function givenSecret(
  { processes }: Machine,
  given: string | undefined,
  variables: readonly string[],
): string | undefined {
  return given ?? variables.map((name) => processes.environment[name]).find(Boolean);
}

/** An empty password counts as a login only together with a username, for a user with `nopass`. */
function loginOf(username: string | undefined, password: string | undefined): Login {
  return { username, password: password === '' && username === undefined ? undefined : password };
}
