/** Finds what would break the clients that the target's proxies forward to the source. Pure. */
import { quoteBytes } from '../../../base/resp/ascii.js';
import { formatAddress } from '../../../client/address.js';
import { REVISION_SECTION } from '../../../instance/administration/acl-and-config-origins.js';
import type { MigrationSide, Shards } from '../migration-side.js';
import type { Inventory } from '../source/server-inventory.js';
import type { LoginMismatch } from '../source/users-and-settings.js';
import { isLoopbackHost } from './port-collisions.js';

export interface ForwardingFacts {
  readonly source: Pick<MigrationSide, 'access' | 'hints'>;
  readonly inventory: Inventory;
  readonly targetShards: Shards;
  readonly logins: readonly LoginMismatch[];
}

/** The reasons why `forward` refuses. */
export function forwardingObstacles({ source, inventory, targetShards, logins }: ForwardingFacts): string[] {
  const { mode, seeds } = source.access;
  const [target] = targetShards.masters;
  const ofLogins = logins.filter(({ overlap }) => overlap !== 'some').map(describeLogin);
  if (!target.info.has(REVISION_SECTION))
    return ['Only the members of `vedette serve` have proxies.', ...ofLogins];
  if (mode === 'cluster' || targetShards.isCluster)
    return [
      `The ${mode === 'cluster' ? 'source' : 'target'} has shards, and a proxy cannot move an open connection between two slot maps.`,
      ...ofLogins,
    ];
  const unfenceable = inventory.servers.find(({ settings, users }) => settings === null || users === null);
  const local = isLoopbackHost(target.address.host)
    ? undefined
    : seeds.find(({ host }) => isLoopbackHost(host));
  return [
    ...(unfenceable === undefined
      ? []
      : [
          `${unfenceable.name} lacks or refuses CONFIG or ACL, so no fence could stop a proxy that misses the cutover.`,
        ]),
    ...(source.hints.gap === undefined
      ? []
      : ["The proxies would miss the source's failovers, because its sentinels cannot be used."]),
    ...(local === undefined
      ? []
      : [
          `${formatAddress(local)} is another server on each machine. Give --from an address that all proxies can reach.`,
        ]),
    ...ofLogins,
  ];
}

/** What breaks only the clients that use a certain password. */
export function forwardingWarnings(logins: readonly LoginMismatch[]): string[] {
  return logins.filter(({ overlap }) => overlap === 'some').map(describeLogin);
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
