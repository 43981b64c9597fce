/** The table of the members. Pure. */
import { shardName } from '../../../../member/model/layout.js';
import type { MemberStatus, ServedMemberStatus } from '../status.js';
import { compareAddresses } from '../topology.js';
import { numberIn } from '../../../../client/reply-text.js';
import type { GroupScene, Member } from './members.js';

/** @param instances the rows of the servers and of the ports for Sentinel clients */
export function rowsOf(scene: GroupScene, instances: readonly MemberStatus[]): ServedMemberStatus[] {
  const { members, group } = scene;
  const byKey = new Map(instances.map((row) => [`${row.address} ${row.id}`, row]));
  const rows = members.all.map((member): ServedMemberStatus => {
    const own = member.parts.flatMap(({ address, id }) => byKey.get(`${address} ${id}`) ?? []);
    const server = own.find(({ role }) => role !== 'sentinel');
    const port = own.find(({ role }) => role === 'sentinel');
    const { answer = null } = member.parts.find((part) => members.kindOf(part) === 'server') ?? {};
    const { overload, view } = member.server ?? {};
    const hasFault = member.state === 'disk fails' || member.state === 'load fails';
    // An overloaded master may answer its own member late. A replica that is not ready has a greater problem than its load.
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
      role: roleOf(member, scene, server),
      group: member.shard === undefined ? (server?.group ?? null) : shardName(member.shard),
      state: isOverloaded ? 'overloaded' : stateOf(member, scene, server ?? port),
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
      clients: numberIn(answer?.info, 'application_clients'),
      commandsPerSecond: answer?.applicationCommandsPerSecond ?? null,
    };
  });
  if (!group.list.isCluster) return rows;
  // List the members of a shard together, with its master first.
  const places = new Map(instances.map(({ address }, index) => [address, index]));
  const placeOf = ({ addresses }: ServedMemberStatus): number => places.get(addresses[0]) ?? places.size;
  const shardOf = (row: ServedMemberStatus): string => (row.machine === undefined ? '' : (row.group ?? ''));
  return rows.sort((a, b) => compareAddresses(shardOf(a), shardOf(b)) || placeOf(a) - placeOf(b));
}

function isSpare({ member, shard }: Member, { group }: GroupScene): boolean {
  return group.layout !== null && member !== undefined && shard === undefined;
}

function roleOf(member: Member, scene: GroupScene, server?: MemberStatus): ServedMemberStatus['role'] {
  if (member.isWitness === true) return 'witness';
  if (isSpare(member, scene)) return 'spare';
  if (server === undefined || server.role === 'sentinel') return null;
  if (server.group !== null) return server.role;
  // An empty server leads a group of its own until its shard has a master.
  if (server.state === 'down' || (member.shard !== undefined && member.server?.hasData === false))
    return null;
  return member.shard === undefined ? 'spare' : server.role;
}

function stateOf(member: Member, scene: GroupScene, mainPart?: MemberStatus): ServedMemberStatus['state'] {
  const { state } = member;
  if (scene.members.hanging.includes(member)) return 'hanging';
  if (state === 'silent' || state === 'unlisted') return mainPart?.state ?? 'down';
  if (state !== 'ready' && state !== 'not ready') return state;
  if (member.isWitness === true || isSpare(member, scene) || mainPart?.state === 'up')
    return state === 'ready' ? 'up' : state;
  return mainPart === undefined || mainPart.state === 'down' ? 'not ready' : mainPart.state;
}
