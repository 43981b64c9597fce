/** Parses `redis://[[user:]password@][host[:port]][/database]`, and the same with `rediss://` for TLS. */
import { bytesFromText } from '../resp/ascii.js';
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

/** A query is ignored, because it has the options of a client library. @throws CliError when the text is not such a URI */
export function parseRedisUri(uri: string): UriParts {
  const match =
    /^redis(s?):\/\/(?:(?:([^:@/]*):)?(.*)@)?(?:\[([^\]]*)\]|([^:/?]*))(?::([0-9]+))?(?:\/([0-9]*))?(?:\?.*)?$/i.exec(
      uri,
    );
  if (match === null) throw new CliError('Invalid URI scheme');
  const [, secure, username, password, ipv6, host, port, database] = match;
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
