/** Replicas that cannot find their master without an operator. */
import { groupOf, isInFirstGroup } from '../plan/server-names.js';
import { acknowledgementsAt, replicationField, serversIn } from '../run/groups.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';

/**
 * Sentinels reconfigure only the replicas that a master has reported. The others follow an address that no server has any more, or have
 * joined a durable group behind a replica, or have come back as masters after the sentinels forgot them, or lead a second group that formed
 * when durable mode was enabled. Sentinels also leave a master alone that has only keys which the group lacks, and name this command for it.
 */
export function redirectStrayReplicas(scene: Scene, masterName: string | null): void {
  const { world, plan, dataServers } = scene;
  const master = world.members.find(({ name }) => name === masterName);
  if (plan.kind !== 'sentinel' || master === undefined) return;
  for (const { member, service } of dataServers) {
    const host = service.replication.asReplica?.link.host;
    if (member === master || (host !== undefined && world.nameOf(host) === master.name)) continue;
    const isStray =
      host === undefined
        ? hasUnknownData(world, member.name) ||
          ((plan.hasGuards === true ||
            (!scene.mode.wasAlwaysGuaranteed && leadsSecondGroup(member, master))) &&
            isInFirstGroup(member.name) &&
            isForgotten(world, member.name))
        : !world.members.some(({ name }) => name === world.nameOf(host)) ||
          replicationField(member, 'durable_is_member') === '0';
    if (!isStray) continue;
    scene.emit('repaired', 'REPLICAOF at a stray replica', member.name);
    world.send(member.name, ['REPLICAOF', world.hostOf(master.name), master.port], () => undefined);
  }
}

function leadsSecondGroup(member: SimulatedMember, master: SimulatedMember): boolean {
  const areLeading = [member, master].every((each) => replicationField(each, 'durable_state') === 'leading');
  return (
    areLeading && replicationField(member, 'durable_group') !== replicationField(master, 'durable_group')
  );
}

function hasUnknownData(world: Scene['world'], name: string): boolean {
  return world.members.some(({ sentinelService }) =>
    sentinelService?.sentinel.masters
      .get(MASTER_NAME)
      ?.replicas.values()
      .some(({ address, verdict }) => verdict.kind === 'unknown' && world.nameOf(address.host) === name),
  );
}

function isForgotten(world: Scene['world'], name: string): boolean {
  return world.members.every(({ sentinelService }) => {
    const master = sentinelService?.sentinel.masters.get(MASTER_NAME);
    const known = master === undefined ? [] : [master, ...master.replicas.values()];
    return known.every(({ address }) => world.nameOf(address.host) !== name);
  });
}

/**
 * A server that was away while durable mode was off still belongs to the former group, and refuses the new one. So does an
 * empty one whose group was given up with ACCEPT-LOSS. The operator switches the mode off and on there, as its log says.
 */
export function releaseFormerMembers(scene: Scene): void {
  for (const { member, service } of scene.dataServers) {
    const isGivenUp =
      scene.losses?.isToleranceExceeded === true && service.replication.group.introduction.isEmpty === true;
    if (scene.mode.wasAlwaysGuaranteed && !isGivenUp) continue;
    const master = serversIn(scene, groupOf(member.name)).find(
      (server) => replicationField(server, 'durable_state') === 'leading',
    );
    const group = replicationField(member, 'durable_group') ?? '';
    if (master === undefined || service.replication.asReplica?.link.isUp !== false) continue;
    if (group === '' || group === replicationField(master, 'durable_group')) continue;
    scene.emit('repaired', 'durable mode off and on', member.name);
    const set = ['CONFIG', 'SET', 'min-replicas-to-acknowledge'];
    const value = acknowledgementsAt(member);
    scene.world.send(member.name, [...set, 0], () =>
      scene.world.send(member.name, [...set, value], () => undefined),
    );
  }
}
