/** Parses `redis://[[user:]password@][host[:port]][/database]`, and the same with `rediss://` for TLS. */
import { bytesFromText } from '../../base/resp/ascii.js';
import { CliError } from './errors.js';

export interface UriParts {
  readonly hasTls?: true;
  readonly username?: string;
  readonly password?: string;
  readonly host?: string;
  readonly port?: number;
  readonly database?: number;
}

export function isRedisUri(text: string): boolean {
  return /^rediss?:\/\//i.test(text);
}

/** A query may name the login and the database. Its other options are those of a client library. @throws CliError when the text is not such a URI */
export function parseRedisUri(uri: string): UriParts {
  const match =
    /^redis(s?):\/\/(?:(?:([^:@/]*):)?(.*)@)?(?:\[([^\]]*)\]|([^:/?]*))(?::([0-9]+))?(?:\/([0-9]*))?(?:\?(.*))?$/i.exec(
      uri,
    );
  if (match === null) throw new CliError('Invalid URI scheme');
  const option = (name: string, value = '[^&]*'): string | undefined =>
    new RegExp(`(?:^|&)${name}=(${value})`).exec(match[8] ?? '')?.[1];
  const [, secure, username = option('username'), password = option('password'), ipv6, host, port] = match;
  const database = match[7] || option('(?:db|database)', '[0-9]+');
  return {
    ...(secure === '' ? {} : { hasTls: true }),
    ...(username ? { username: decode(username) } : {}),
    ...(password === undefined ? {} : { password: decode(password) }),
    ...(ipv6 || host ? { host: ipv6 || host } : {}),
    ...(port === undefined ? {} : { port: Number(port) }),
    ...(database ? { database: Number(database) } : {}),
  };
}

function decode(text: string): string {
  const bytes = bytesFromText(text);
  return bytes.replaceAll(/%([0-9a-fA-F]{2})/g, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
}
