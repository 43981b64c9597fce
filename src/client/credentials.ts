/** The login of a connection. Its password may change while the program runs. */
import { bytesFromText } from '../base/resp/ascii.js';
import { OBSERVER_NAME } from '../base/resp/well-known-names.js';
import type { OptionReader } from './option-validation.js';

/** Text, or a function that returns the current password. The function is called for each new connection. */
export type Password = string | (() => string | undefined);

/** A login as byte strings. The passwords must be read again for each connection. */
export interface Credentials {
  /** When absent, AUTH has one argument and authenticates the default user. */
  readonly username?: string;
  /** When absent, no AUTH is sent. */
  readonly password?: string;
  /** Tried if `password` is refused, because servers learn a new password at different times. */
  readonly formerPassword?: string;
  /** A server that serves this client without a login may refuse the login. */
  readonly isOptional?: true;
  /** The name for CLIENT SETNAME. A user that may not set it is served without a name. */
  readonly clientName?: string;
  /** @internal Called when a server has accepted the password of AUTH. */
  readonly onAccepted?: () => void;
}

export const passwordOption: OptionReader<Password> = {
  expected: 'text or a function',
  read: (given) =>
    typeof given === 'string' || typeof given === 'function' ? (given as Password) : undefined,
};

/** The text is encoded as UTF-8. */
export function credentialsFromText(
  username: string | undefined,
  password: Password | undefined,
  isOptional = false,
): Credentials {
  if (password === undefined) return {};
  const rest = {
    ...(username === undefined ? {} : { username: bytesFromText(username) }),
    ...(isOptional ? { isOptional } : {}),
  };
  if (typeof password === 'string') return { ...rest, password: bytesFromText(password) };
  let present: string | undefined;
  let former: string | undefined;
  return {
    ...rest,
    get password() {
      const text = password();
      const bytes = text === undefined ? present : bytesFromText(text);
      if (bytes !== present) [former, present] = [present, bytes];
      return present;
    },
    get formerPassword() {
      return former;
    },
  };
}

/** Null if no login is needed. A monitoring client names itself here, because a full server decides at this command whom to admit. */
export function loginCommand(
  { username, clientName }: Credentials,
  password: string | undefined,
): string[] | null {
  if (clientName === OBSERVER_NAME) {
    const login = password === undefined ? [] : ['AUTH', username ?? 'default', password];
    return ['HELLO', '2', ...login, 'SETNAME', clientName];
  }
  if (password === undefined) return null;
  return username === undefined ? ['AUTH', password] : ['AUTH', username, password];
}

/** A spread would evaluate the password getters, and so freeze them. */
export function loginWith(credentials: Credentials, further: Credentials): Credentials {
  return Object.defineProperties<Credentials>({ ...further }, Object.getOwnPropertyDescriptors(credentials));
}

/** @param name as text */
export function namedLogin(credentials: Credentials, name: string | undefined): Credentials {
  return name === undefined ? credentials : loginWith(credentials, { clientName: bytesFromText(name) });
}
