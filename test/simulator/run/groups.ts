/** The groups of a run: a master with its replicas. A cluster has one group for each shard. */
import { infoFields } from '../../../src/client/info.js';
import {
  membershipsOf,
  type GroupMember,
  type Membership,
} from '../../../src/failover/durable/membership-record.js';
import { isFormed } from '../../../src/failover/durable/quorum.js';
import { maxOf } from '../../../src/base/platform/arrays.js';
import { groupOf } from '../plan/server-names.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Scene } from './scene.js';

/** The data servers that were in this group at their first start, running or not. */
export function serversIn({ world }: Scene, group: string): SimulatedMember[] {
  return world.members.filter(({ kind, name }) => kind === 'server' && groupOf(name) === group);
}

/** `min-replicas-to-acknowledge` of a running data server; 0 for any other member. */
export function acknowledgementsAt({ dataService }: SimulatedMember): number {
  return dataService?.server.config.values['min-replicas-to-acknowledge'] ?? 0;
}

/** How many servers of this member's group may be down while clients write. Guests do not count, because they leave. */
export function spareReplicas(scene: Scene, { name }: SimulatedMember): number {
  const guests = scene.plan.faults.flatMap((fault) => (fault.kind === 'guest' ? [fault.target] : []));
  const servers = serversIn(scene, groupOf(name)).filter((server) => !guests.includes(server.name));
  return servers.length - 1 - maxOf(servers.map(acknowledgementsAt));
}

/**
 * Whether the group could never change its members again without this server. Its record may have a higher setting than its
 * servers, and may lack some of them.
 * @param goneIds the members that will never answer again
 */
export function isIndispensable(
  scene: Scene,
  member: SimulatedMember,
  goneIds: ReadonlySet<string>,
): boolean {
  const group = member.dataService?.replication.group;
  // A server reads its id after its dataset.
  const isSelf = ({ id, host }: GroupMember): boolean =>
    group?.hasStarted === true ? id === group.memberId : [member.name, member.address].includes(host);
  const needsIt = ({ members, acknowledgements }: Membership): boolean =>
    members.some(isSelf) &&
    members.filter((each) => !isSelf(each) && !goneIds.has(each.id)).length <= acknowledgements;
  return serversIn(scene, groupOf(member.name)).some(({ dataService }) => {
    const record = dataService?.replication.group.record ?? null;
    return record !== null && membershipsOf(record).filter(isFormed).some(needsIt);
  });
}

/** Whether a record still has this running server at an address that it has lost, and under no name. */
export function isRecordedElsewhere(scene: Scene, { name, address, dataService }: SimulatedMember): boolean {
  const localId = dataService?.replication.group.memberId;
  return serversIn(scene, groupOf(name)).some((server) =>
    server.dataService?.replication.group.record?.members.some(
      ({ id, host }) => id === localId && ![name, address, ''].includes(host),
    ),
  );
}

/** A field of a running data server's INFO replication; null: it has no such field. */
export function replicationField({ dataService }: SimulatedMember, field: string): string | null {
  return infoFields(dataService?.server.info.render(['replication'])).get(field) ?? null;
}

/** Whether a master of this member's group says that it would not survive a failure, although it has a server to spare. */
export function isFragile(scene: Scene, member: SimulatedMember): boolean {
  const says = (server: SimulatedMember): boolean =>
    replicationField(server, 'durable_survives_failure') === '0';
  return spareReplicas(scene, member) > 0 && serversIn(scene, groupOf(member.name)).some(says);
}

/** Finds a server in durable mode that is not a member of its durable group; null if there is none. */
export function findMissingMember({ world }: Scene): string | null {
  const missing = world.members.find((member) => replicationField(member, 'durable_is_member') === '0');
  return missing === undefined ? null : `${missing.name} is no member of its durable group`;
}
