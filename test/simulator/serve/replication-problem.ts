/** Whether the servers of a group or a shard have one master, and its complete replication stream. */
import type { ServedWorld } from './served-world.js';

export function findReplicationProblem(
  world: ServedWorld,
  hosts: readonly string[],
  shard?: number,
): string | null {
  const servers = hosts.flatMap((host) => world.serverOf(host, shard)?.replication ?? []);
  if (servers.length < hosts.length) return `not all of ${hosts.join()} have a server`;
  const masters = servers.filter(({ asReplica }) => asReplica === null);
  if (masters.length !== 1) return `${masters.length} of ${hosts.join()} are masters`;
  const { identity, offset } = masters[0].history;
  const behind = servers.findIndex(
    ({ asReplica, history }) =>
      asReplica?.link.isUp === false ||
      history.identity.replid !== identity.replid ||
      history.offset !== offset,
  );
  return behind < 0 ? null : `${hosts[behind]} does not have the whole stream of its master`;
}
