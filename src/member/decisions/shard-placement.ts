/**
 * Places the servers of shards on machines. Pure. The goals, of which each outweighs all later ones:
 *
 * 1. The servers of a shard are on different machines, and in as many zones as possible.
 * 2. The machines run equally many servers.
 * 3. As few servers as possible move, and replicas move rather than masters.
 * 4. The machines, and then the zones, have equally many preferred masters.
 * 5. As few preferred masters as possible change.
 */
import { SHARD_SIZE, type MemberName } from '../model/member-list.js';
import { MinCostFlow } from './min-cost-flow.js';

export interface Machine {
  readonly name: MemberName;
  /** Machines that can fail together have the same zone. */
  readonly zone: string;
}

/** The machines of one shard. The first one is the preferred master. */
export type ShardPlacement = readonly MemberName[];

/**
 * The result does not depend on the order of `machines`, and is returned unchanged when it is passed in again.
 * @param present may name machines that leave. Shards beyond `count` are dropped, and missing ones are added.
 */
export function placeShards(
  machines: readonly Machine[],
  present: readonly ShardPlacement[],
  count: number,
): MemberName[][] {
  if (machines.length === 0) throw new Error('placement: there is no machine');
  const sorted = machines.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const before = Array.from({ length: count }, (_, index) => present.at(index) ?? []);
  const servers = placeServers(sorted, before);
  return chooseMasters(sorted, before, servers).map((master, index) => {
    const kept = before[index].filter((name) => servers[index].includes(name));
    return [...new Set([master, ...kept, ...servers[index]])];
  });
}

/** Each server is a unit of flow from its shard through a zone to a machine. */
function placeServers(machines: readonly Machine[], before: readonly ShardPlacement[]): MemberName[][] {
  const size = Math.min(SHARD_SIZE, machines.length);
  // No goal can be violated more often than this factor, so each power of it outweighs all lower goals.
  const factor = size * before.length + 2;
  const [moveCost, loadCost, sharedZoneCost] = [factor, factor ** 2, factor ** 3];
  const network = new MinCostFlow();
  const machineVertices = machines.map(() => network.addVertex());
  for (const vertex of machineVertices) network.addEdge(vertex, network.sink, { slope: loadCost });

  const choices = before.map((names) => {
    const shard = network.addVertex();
    const zoneVertices = addZones(network, machines);
    for (const vertex of new Set(zoneVertices)) network.addEdge(shard, vertex, { slope: sharedZoneCost });
    const edges = machines.map(({ name }, index) => {
      const cost = names.includes(name) ? Number(name !== names[0]) : moveCost;
      return network.addEdge(zoneVertices[index], machineVertices[index], { capacity: 1, cost });
    });
    for (let sent = 0; sent < size; sent++) network.send(shard);
    return edges;
  });
  return choices.map((edges) => machines.flatMap(({ name }, index) => (edges[index].flow > 0 ? [name] : [])));
}

/** Each master is a unit of flow from its shard through one of that shard's machines to a zone. */
function chooseMasters(
  machines: readonly Machine[],
  before: readonly ShardPlacement[],
  servers: readonly ShardPlacement[],
): MemberName[] {
  const factor = 2 * (servers.length + 1);
  const network = new MinCostFlow();
  const zoneVertices = addZones(network, machines);
  for (const vertex of new Set(zoneVertices)) network.addEdge(vertex, network.sink, { slope: factor });
  const machineVertices = zoneVertices.map((zone) => {
    const vertex = network.addVertex();
    network.addEdge(vertex, zone, { slope: factor ** 2 });
    return vertex;
  });

  const choices = servers.map((names, index) => {
    const shard = network.addVertex();
    const edges = names.map((name) => {
      const vertex = machineVertices[machines.findIndex((machine) => machine.name === name)];
      return network.addEdge(shard, vertex, { cost: Number(name !== before[index][0]) });
    });
    network.send(shard);
    return edges;
  });
  return choices.map((edges, index) => servers[index][edges.findIndex(({ flow }) => flow > 0)]);
}

/** Returns the zone vertex of each machine. */
function addZones(network: MinCostFlow, machines: readonly Machine[]): number[] {
  const vertices = new Map<string, number>();
  return machines.map(({ zone }) => vertices.getOrInsertComputed(zone, () => network.addVertex()));
}
