/** The values of the flags of `vedette serve`. */
import { commonLogin, parseAddressArguments } from '../address-argument.js';
import type { ProxyFlags } from '../proxy-flags.js';

export interface ServeFlags extends ProxyFlags {
  readonly self?: string;
  readonly port: number;
  readonly config?: string;
  readonly markerFile?: string;
  readonly maxmemory?: number;
  readonly shards?: number;
  readonly zone?: string;
  readonly machine?: string;
  readonly shard?: string;
  readonly proxyOnly?: true;
  readonly downAfter?: number;
  readonly busyTimeout?: number;
  readonly refuseWhenCutOff?: true;
  readonly stopWait?: number;
  readonly clientsWithoutPassword?: true;
  readonly discoveryWithoutPassword?: true;
  readonly externalReplicaUser?: string;
  readonly externalReplicaPassword?: string;
  readonly backup?: string;
  readonly backupEncryptTo?: string;
  readonly backupKeep?: number;
}

/** Replaces URLs with addresses. A URL's login applies where no flag gives one. @throws RangeError */
export function withoutUrls(typed: ServeFlags): ServeFlags {
  const flags = { ...typed };
  const members = (['members', 'witness', 'self'] as const).flatMap((name) => {
    const addresses = parseAddressArguments(typed[name] ?? '');
    flags[name] &&= addresses.map(({ address }) => address).join(',');
    return addresses;
  });
  if (
    members.some(({ hasTls }) => hasTls) &&
    (flags.proxyOnly === true ? (flags.cacert ?? flags.tls) : flags.cert) === undefined
  )
    throw new RangeError('a member with rediss:// needs --cert, --cert-key and --cacert');
  const { user = 'default', password } = commonLogin(members) ?? {};
  if (user !== 'default' && flags.proxyOnly !== true)
    throw new RangeError("a member's URL can have only the password of the default user");
  if (user !== 'default') flags.user ??= user;
  flags.password ??= password;
  return flags;
}
