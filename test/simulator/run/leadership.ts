/** Which data servers lead their group, and which are in sync. */
import type { GroupMember } from '../../../src/failover/durable/membership-record.js';
import { compareTerms } from '../../../src/failover/durable/term.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { hasShardElections } from '../plan/plan.js';
import { groupOf } from '../plan/server-names.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { acknowledgementsAt, serversIn } from './groups.js';
import type { Scene } from './scene.js';

/** Whether the server is a master that can acknowledge writes: in a durable group, one with enough replicas. */
export function isLeading(service: DataService): boolean {
  const { group } = service.replication;
  if (!isMaster(service) || !group.isEnabled) return isMaster(service);
  const { connectedMembers, acknowledgements } = group.status();
  return connectedMembers >= acknowledgements;
}

/** Whether the server is the master of its group, as far as it knows. Its replicas may be connecting. */
export function isMaster({ replication, server, cluster }: DataService): boolean {
  const { group, asReplica } = replication;
  if (asReplica !== null || server.persistenceStatus.loading !== null || !group.isLeading) return false;
  return cluster === null || (cluster.view.myself.isMaster && cluster.view.myself.slots.size > 0);
}

/**
 * Whether nothing depends on data that the server has lost. In a durable group the present master has recorded it under
 * its present id, or has taken it out of the record.
 */
export function isRecovered(scene: Scene, { name, address }: SimulatedMember): boolean {
  const member = scene.world.members.find((each) => each.name === name);
  if (member === undefined) {
    if (scene.world.members.every((each) => acknowledgementsAt(each) === 0) && !scene.mode.isOn) return true;
    const hosts = [name, address];
    const record = scene.dataServers.length === 0 ? null : latestRecord(scene, scene.dataServers[0].service);
    const isConnected = scene.dataServers.some(({ service }) =>
      [...service.replication.replicas.all()].some((session) => hosts.includes(session.address)),
    );
    if (isConnected) return false;
    if (serversIn(scene, groupOf(name)).every(isPlain)) return true;
    // The last record of the change may be on the master alone.
    const isChanging = ({ dataService }: SimulatedMember): boolean =>
      dataService?.replication.group.status().isChangingMembers === true;
    if (serversIn(scene, groupOf(name)).some(isChanging)) return false;
    const isNamed = ({ host, local }: GroupMember): boolean =>
      hosts.includes(host) || hosts.includes(local?.host ?? '');
    return record?.former === null && !record.members.some(isNamed);
  }
  const service = member.dataService;
  if (service === null || service.server.persistenceStatus.loading !== null) return false;
  const { group, asReplica } = service.replication;
  // Before its start a replica has no role. A plain server beside durable ones is no member, whatever data it has.
  if (!group.hasStarted) return false;
  if (!group.isEnabled)
    return (
      (asReplica?.link.isUp ?? true) &&
      serversIn(scene, groupOf(name)).every((each) => acknowledgementsAt(each) === 0)
    );
  // The last record of a change may be on the master alone. Then only the master can lead the group.
  if (group.record?.former !== null || !group.status().isMember) return false;
  const record = latestRecord(scene, service);
  return record?.former === null && record.members.some(({ id }) => id === group.memberId);
}

/** Whether the plan lets the node's shard elect by itself, and the shard has begun to. */
export function electsInShard({ plan }: Scene, { dataService }: SimulatedMember): boolean {
  return hasShardElections(plan) && dataService?.cluster?.view.usesShardElections === true;
}

/** False once a shard has been plain, or has lost more data than it tolerates. */
export function keepsShardGuarantees({ losses, machines, mode }: Scene): boolean {
  return (
    losses?.isToleranceExceeded !== true && machines?.isBeyondGuarantees !== true && mode.wasAlwaysGuaranteed
  );
}

function isPlain({ dataService }: SimulatedMember): boolean {
  return dataService?.replication.group.isEnabled === false;
}

/** Whether a server is permanently gone, and its group keeps it as a voter that is not in sync. Such a server never recovers. */
export function isKeptVoter(scene: Scene, { name, address }: SimulatedMember): boolean {
  if (scene.world.members.some((each) => each.name === name)) return false;
  return scene.dataServers.some(({ service }) => {
    const { record } = service.replication.group;
    if (!isLeading(service) || record?.former !== null) return false;
    return record.members.some(({ id, host }) => [name, address].includes(host) && record.away.includes(id));
  });
}

/** The record of the group's present master; null: no server leads the group. */
function latestRecord(scene: Scene, { replication }: DataService) {
  const records = scene.dataServers.flatMap(({ service }) => {
    const { group } = service.replication;
    const isSameGroup = group.record !== null && group.record.group === replication.group.record?.group;
    return isSameGroup && isLeading(service) ? [group.record] : [];
  });
  return records.sort((a, b) => compareTerms(b.term, a.term)).at(0) ?? null;
}
