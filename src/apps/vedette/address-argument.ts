/** An address as a user gives it: `HOST`, `HOST:PORT`, or a URL with `redis://` or `rediss://`. Pure. */
import { CliError } from '../vedette-cli/errors.js';
import { isRedisUri, parseRedisUri, type UriParts } from '../vedette-cli/uri.js';
import { decodeEscaping } from '../../base/platform/surrogate-escape.js';

export const LOCAL_HOST = '127.0.0.1';

/** The fields of an address argument, as text rather than bytes. */
export interface AddressArgument {
  /** `HOST` or `HOST:PORT`, not yet checked. */
  readonly address: string;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly hasTls?: boolean | undefined;
  readonly database?: number | undefined;
}

/** @throws RangeError, whose message does not quote the text, because the text may contain a password */
export function parseAddressArgument(text: string): AddressArgument {
  if (!/@|:\//.test(text)) return { address: text };
  const { host = LOCAL_HOST, port, username, password, hasTls, database } = partsOf(text);
  return {
    address: port === undefined ? bracketed(host) : `${bracketed(host)}:${port}`,
    user: username ? decodeEscaping(username) : undefined,
    password: password ? decodeEscaping(password) : undefined,
    hasTls,
    database,
  };
}

/** Parses a list separated by commas or spaces, which may also occur in the password of a URL. @throws RangeError */
export function parseAddressArguments(text: string): AddressArgument[] {
  return text
    .split(/[\s,]+(?=rediss?:\/\/)/i)
    .flatMap((part) => part.match(isRedisUri(part) ? /^.*@[^\s,]*|[^\s,]+/g : /[^\s,]+/g) ?? [])
    .map(parseAddressArgument);
}

/** Returns the address whose login the command uses for all addresses. @throws RangeError */
export function commonLogin(addresses: readonly AddressArgument[]): AddressArgument | undefined {
  const [first, ...others] = addresses.filter(({ user, password }) => (user ?? password) !== undefined);
  if (others.some(({ user, password }) => user !== first.user || password !== first.password))
    throw new RangeError('the URLs have different logins');
  return first;
}

export function bracketed(host: string): string {
  return /^[0-9a-f]*:[0-9a-f]*:[^@]*$/i.test(host) ? `[${host}]` : host;
}

function partsOf(url: string): UriParts {
  try {
    return parseRedisUri(url);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    throw new RangeError('an address is neither HOST:PORT nor a valid URL with redis:// or rediss://', {
      cause: error,
    });
  }
}
