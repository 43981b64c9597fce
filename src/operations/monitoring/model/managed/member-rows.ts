/** The table of the members. Pure. */
import { numberIn } from '../../../../client/printable-text.js';
import { shardName } from '../../../../member/model/shard-layout.js';
import type { InstanceStatus, ManagedMemberStatus } from '../status.js';
import { compareAddresses } from '../topology.js';
import type { GroupContext, Member } from './members.js';

/** @param instances the rows of the servers and of the ports for Sentinel clients */
export function rowsOf(context: GroupContext, instances: readonly InstanceStatus[]): ManagedMemberStatus[] {
  const { members, group } = context;
  const byKey = new Map(instances.map((row) => [`${row.address} ${row.id}`, row]));
  const rows = members.all.map((member): ManagedMemberStatus => {
    const own = member.components.flatMap(({ address, id }) => byKey.get(`${address} ${id}`) ?? []);
    const server = own.find(({ role }) => role !== 'sentinel');
    const port = own.find(({ role }) => role === 'sentinel');
    const { response = null } = member.components.find((part) => members.isServer(part)) ?? {};
    const { overload, view } = member.server ?? {};
    const hasFault = member.state === 'disk fails' || member.state === 'load fails';
    // An overloaded master may respond late to its own member. A replica that is not ready has a greater problem than its load.
    const isServing = member.state === 'ready' || (member.state === 'not ready' && server?.role === 'master');
    const isOverloaded = isServing && overload !== undefined;
    const differ =
      !hasFault &&
      !isOverloaded &&
      port?.state === 'up' &&
      (server?.state === 'down' || server?.state === 'unreachable');
    const voters = view?.wait?.voters.map(({ name, state }) => ({
      name: group.nameOf(name, member.shard),
      state,
    }));
    return {
      name: member.name,
      machine: member.machine,
      role: roleOf(member, context, server),
      group: member.shard === undefined ? (server?.group ?? null) : shardName(member.shard),
      state: isOverloaded ? 'overloaded' : stateOf(member, context, server ?? port),
      wait: view?.wait && voters ? { ...view.wait, voters } : null,
      overload,
      parts: differ
        ? [
            { part: 'server', state: server.state },
            { part: 'sentinel', state: port.state },
          ]
        : [],
      addresses: own.map(({ address }) => address),
      version: server?.version ?? port?.version ?? null,
      progress: server?.progress ?? null,
      lagBytes: server?.lagBytes ?? null,
      memoryBytes: server?.memoryBytes ?? null,
      clients: numberIn(response?.info, 'application_clients'),
      commandsPerSecond: response?.applicationCommandsPerSecond ?? null,
    };
  });
  if (!group.list.isCluster) return rows;
  // List the members of a shard together, with its master first.
  const positions = new Map(instances.map(({ address }, index) => [address, index]));
  const positionOf = ({ addresses }: ManagedMemberStatus): number =>
    positions.get(addresses[0]) ?? positions.size;
  const shardOf = (row: ManagedMemberStatus): string => (row.machine === undefined ? '' : (row.group ?? ''));
  return rows.sort((a, b) => compareAddresses(shardOf(a), shardOf(b)) || positionOf(a) - positionOf(b));
}

function isSpare({ member, shard }: Member, { group }: GroupContext): boolean {
  return group.layout !== null && member !== undefined && shard === undefined;
}

function roleOf(member: Member, context: GroupContext, server?: InstanceStatus): ManagedMemberStatus['role'] {
  if (member.isWitness === true) return 'witness';
  if (isSpare(member, context)) return 'spare';
  if (server === undefined || server.role === 'sentinel') return null;
  if (server.group !== null) return server.role;
  // An empty server leads a group of its own until its shard has a master.
  if (server.state === 'down' || (member.shard !== undefined && member.server?.hasData === false))
    return null;
  return member.shard === undefined ? 'spare' : server.role;
}

function stateOf(
  member: Member,
  context: GroupContext,
  mainComponent?: InstanceStatus,
): ManagedMemberStatus['state'] {
  const { state } = member;
  if (context.members.hanging.includes(member)) return 'hanging';
  if (state === 'silent' || state === 'unlisted') return mainComponent?.state ?? 'down';
  if (state !== 'ready' && state !== 'not ready') return state;
  // Without a reading of its server, the member's own report decides.
  if (member.isWitness === true || isSpare(member, context) || !mainComponent || mainComponent.state === 'up')
    return state === 'ready' ? 'up' : state;
  return mainComponent.state === 'down' ? 'not ready' : mainComponent.state;
}
