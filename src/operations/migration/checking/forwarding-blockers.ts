/** Finds what would break the clients that the target's proxies forward to the source. Pure. */
import { quoteBytes } from '../../../base/resp/ascii.js';
import { formatAddress } from '../../../client/address.js';
import { REVISION_SECTION } from '../../../instance/administration/acl-and-config-origins.js';
import { isPasswordRule } from '../../../instance/administration/default-user.js';
import type { MigrationSide, Shards } from '../migration-side.js';
import type { Inventory } from '../source/server-inventory.js';
import type { SourceServer } from '../source/source-server.js';
import type { LoginMismatch } from '../source/users-and-settings.js';
import { isLoopbackHost } from './port-collisions.js';

export interface ForwardingFacts {
  readonly source: Pick<MigrationSide, 'access' | 'hints'>;
  readonly target: Pick<MigrationSide, 'access' | 'hints'>;
  readonly inventory: Inventory;
  readonly targetShards: Shards;
  readonly logins: readonly LoginMismatch[];
  /** Why the fence could not stop the reads of some servers. */
  readonly readable: readonly string[];
}

export const UNSTOPPED_PROXY = 'so no fence could stop a proxy that misses the cutover.';

/** The reasons why `forward` refuses. */
export function forwardingBlockers(facts: ForwardingFacts): string[] {
  const { source, inventory, targetShards, logins } = facts;
  const { mode, seeds } = source.access;
  const [target] = targetShards.masters;
  const ofLogins = refusedLogins(logins);
  if (!target.info.has(REVISION_SECTION))
    return ['Only the members of `vedette serve` have proxies.', ...ofLogins];
  if (mode === 'cluster' || targetShards.isCluster)
    return [
      `The ${mode === 'cluster' ? 'source' : 'target'} has shards, and a proxy cannot move an open connection between two slot maps.`,
      ...ofLogins,
    ];
  const unfenceable = inventory.servers.filter(({ settings }) => settings === null);
  const [gap] = [...unfenceable.map(({ name }) => `${name} refuses CONFIG`), ...facts.readable];
  const local = isLoopbackHost(target.address.host)
    ? undefined
    : seeds.find(({ host }) => isLoopbackHost(host));
  return [
    ...(gap === undefined ? [] : [`${gap}, ${UNSTOPPED_PROXY}`]),
    ...(source.hints.gap === undefined
      ? []
      : ["The proxies would miss the source's failovers, because its sentinels cannot be used."]),
    ...(local === undefined
      ? []
      : [
          `${formatAddress(local)} is another server on each machine. Give --from an address that all proxies can reach.`,
        ]),
    ...(source.hints.hasTls === true && facts.target.hints.hasTls !== true
      ? ['The source has TLS, and the members have no CA with which to verify it.']
      : []),
    ...loginBlockers(facts),
  ];
}

/** The logins that a side would refuse. Redis does not replicate users, and a sentinel has its own password. */
export function loginBlockers(facts: Omit<ForwardingFacts, 'targetShards' | 'readable'>): string[] {
  const { source, target, inventory, logins } = facts;
  const { access } = source;
  const [master, ...replicas] = inventory.servers;
  const passwordsAt = ({ users }: SourceServer): readonly string[] =>
    users?.get('default')?.filter(isPasswordRule) ?? ['nopass'];
  const lacks = (replica: SourceServer): boolean =>
    master.users !== null &&
    !passwordsAt(replica).includes('nopass') &&
    passwordsAt(master).some((rule) => !passwordsAt(replica).includes(rule));
  const { password } = access.sentinelCredentials;
  const isOfSentinelsOnly =
    access.mode === 'sentinel' &&
    ![access.serverCredentials.password, target.access.serverCredentials.password].includes(password);
  return [
    ...refusedLogins(logins),
    ...replicas
      .filter(lacks)
      .map(
        ({ name }) =>
          `${name} lacks a password of its master's user default, so a failover would lock clients out.`,
      ),
    ...(isOfSentinelsOnly
      ? [
          "The sentinels have a password of their own. Add the group's there, and give that one to this command.",
        ]
      : []),
  ];
}

/** What breaks only the clients that use a certain password. */
export function forwardingWarnings(logins: readonly LoginMismatch[]): string[] {
  return logins.filter(({ overlap }) => overlap === 'some').map(describeLogin);
}

export function refusedLogins(logins: readonly LoginMismatch[]): string[] {
  return logins.filter(({ overlap }) => overlap !== 'some').map(describeLogin);
}

function describeLogin({ user, overlap }: LoginMismatch): string {
  const name = `The user ${quoteBytes(user)}`;
  if (overlap === 'some')
    return `${name} has a password at the source that the target refuses. Forwarded clients that use it fail from the cutover on.`;
  if (overlap === 'open')
    return `${name} needs a password in the target, and none at the source. ${user === 'default' ? 'Start the members with --clients-without-password.' : 'Make both the same.'}`;
  const advice =
    user === 'default'
      ? "Add the group's password at each server of the source, with ACL SETUSER default >PASSWORD."
      : 'Give it the same password on both sides.';
  return `${name} has no password that both sides accept, and a forwarded client logs in at both. ${advice}`;
}
