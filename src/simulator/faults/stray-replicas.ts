/** Sentinels correct only the replicas that a master has told them of. The operator directs the others to the master. */
import { replicationField } from '../run/groups.js';
import type { Scene } from '../run/scene.js';

/** A stray replica follows an address that no server has any more, or is a newcomer to a durable group behind a replica. */
export function redirectStrayReplicas({ world, plan, dataServers }: Scene, masterName: string | null): void {
  const master = world.members.find(({ name }) => name === masterName);
  if (plan.kind !== 'sentinel' || master === undefined) return;
  for (const { member, service } of dataServers) {
    const host = service.replication.role?.link.host;
    if (member === master || host === undefined || world.nameOf(host) === master.name) continue;
    const isAddressGone = !world.members.some(({ name }) => name === world.nameOf(host));
    if (isAddressGone || replicationField(member, 'durable_is_member') === '0')
      world.send(member.name, ['REPLICAOF', world.hostOf(master.name), master.port], () => undefined);
  }
}
