/**
 * The logins of all commands: one for servers and one for sentinels. A password comes from the command line, else from the
 * environment, and in both a file comes first. Sentinels get the servers' login unless they have their own.
 */
import type { Password } from '../client/credentials.js';
import { watchFiles, type ChangeLog } from '../client/watched-files.js';
import { decodeEscaping } from '../platform/escaped-bytes.js';
import type { Platform } from '../platform/platform.js';
import { systemErrorText } from '../platform/system-errors.js';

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
  ['--password', 'password', '<password>', 'its password; better in VEDETTE_PASSWORD or REDISCLI_AUTH'],
  ['--password-file', 'passwordFile', '<file>', 'a file with that password, or VEDETTE_PASSWORD_FILE'],
  ['--sentinel-user', 'sentinelUser', '<name>', 'user at the sentinels, if it is another one'],
  [
    '--sentinel-password',
    'sentinelPassword',
    '<password>',
    'its password; better in VEDETTE_SENTINEL_PASSWORD',
  ],
  [
    '--sentinel-password-file',
    'sentinelPasswordFile',
    '<file>',
    'a file with that password, or VEDETTE_SENTINEL_PASSWORD_FILE',
  ],
];

/** Text. Without a password no AUTH is sent. */
export interface Login<Secret extends Password = string> {
  readonly username: string | undefined;
  readonly password: Secret | undefined;
}

export interface Logins<Secret extends Password = string> {
  readonly server: Login<Secret>;
  /** The same object as `server` if the sentinels have no login of their own. */
  readonly sentinel: Login<Secret>;
}

/** A password file cannot be read. */
export class PasswordFileError extends Error {
  override readonly name = 'PasswordFileError';
}

const SERVER_VARIABLES = ['REDISCLI_AUTH', 'VEDETTE_PASSWORD'] as const;

type Machine = Pick<Platform, 'disk' | 'processes'>;

export interface LoginRules {
  /** The variable that counts if both variables for the servers are set. */
  readonly preferred?: (typeof SERVER_VARIABLES)[number];
  /** The file of a flag is one password, even with several lines, as in the proxy of 0.1.0. */
  readonly takesWholeFiles?: boolean;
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

  /** For a command that runs for long: the passwords follow their files. @throws PasswordFileError */
  watch(log: ChangeLog): Logins<Password> {
    const paths = [this.serverFile, this.sentinelFile].filter((file) => file !== undefined);
    if (paths.length === 0) return this.read();
    const files = { paths, name: 'password', read: () => this.read(), unusable: PasswordFileError };
    const present = watchFiles(this.machine.disk, log, files);
    const { server, sentinel } = present();
    return {
      server: { username: server.username, password: () => present().server.password },
      sentinel: { username: sentinel.username, password: () => present().sentinel.password },
    };
  }

  /** @throws PasswordFileError */
  read(): Logins {
    const { user, password, passwordFile, sentinelUser, sentinelPassword, sentinelPasswordFile } = this.flags;
    const { preferred = 'REDISCLI_AUTH', takesWholeFiles = false } = this.rules;
    const secretOf = (
      file: string | undefined,
      fileOfFlag: string | undefined,
      given: string | undefined,
      variables: readonly string[],
    ): string | undefined => {
      const secret = readSecret(this.machine, file, given, variables);
      if (file === undefined || (takesWholeFiles && file === fileOfFlag)) return secret;
      // The file of `vedette serve` has further passwords in further lines.
      return passwordLines(secret ?? '')[0] ?? '';
    };
    const serverSecret = secretOf(this.serverFile, passwordFile, password, [preferred, ...SERVER_VARIABLES]);
    const sentinelSecret = secretOf(this.sentinelFile, sentinelPasswordFile, sentinelPassword, [
      'VEDETTE_SENTINEL_PASSWORD',
    ]);
    const server = loginOf(user, serverSecret);
    const isShared = sentinelUser === undefined && sentinelSecret === undefined;
    return { server, sentinel: isShared ? server : loginOf(sentinelUser, sentinelSecret ?? serverSecret) };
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

/** The file of the flag, else that of the variable. A password on the command line comes before the variable. */
export function secretFile(
  { processes }: Machine,
  file: string | undefined,
  given: string | undefined,
  variable: string,
): string | undefined {
  return file ?? (given === undefined ? processes.environment[variable] || undefined : undefined);
}

export function passwordLines(text: string): string[] {
  return text.split(/\r?\n/).filter((line) => line !== '');
}

/**
 * The password in the file, else the given one, else that of the first variable that is not empty.
 * @throws PasswordFileError
 */
export function readSecret(
  { disk, processes }: Machine,
  file: string | undefined,
  given: string | undefined,
  variables: readonly string[] = [],
): string | undefined {
  if (file === undefined) return given ?? variables.map((name) => processes.environment[name]).find(Boolean);
  try {
    return decodeEscaping(disk.readFileSync(file).latin1Slice()).replace(/\r?\n$/, '');
  } catch (error) {
    throw new PasswordFileError(`${file}: ${systemErrorText(error)}`);
  }
}

/** An empty password is a login only with a name: that of a user with `nopass`. */
function loginOf(username: string | undefined, password: string | undefined): Login {
  return { username, password: password === '' && username === undefined ? undefined : password };
}
