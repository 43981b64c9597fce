/** Groups that no sentinel describes now: servers that were named without any, and those whose sentinels have all stopped answering. Pure. */
import { addressIn, numberIn } from '../../../client/printable-text.js';
import type { Readings, SentinelView } from '../reading/instance-responses.js';
import { replicaOf, serverOf } from './sentinel-topology.js';
import { compareAddresses, limitsOf, type Group, type Peer, type Server, type Topology } from './topology.js';

export function standaloneTopology(readings: Readings): Topology {
  const servers = readings.seeds
    .map((address) => serverOf(readings, address, []))
    .filter(({ lastResponse }) => lastResponse !== null);
  const masterOf = ({ lastResponse }: Server): string | null =>
    lastResponse!.info.get('role') === 'master'
      ? null
      : addressIn(lastResponse!.info, 'master_host', 'master_port');
  const masters = servers.filter((server) => masterOf(server) === null);
  const groups = masters.map((master) =>
    groupOf(
      master.address,
      master,
      servers.filter((server) => masterOf(server) === master.address),
      [],
    ),
  );
  const spares = servers
    .filter((server) => !masters.some((master) => master === server || master.address === masterOf(server)))
    .map((server) => ({ server, role: 'replica' as const }));
  return { groups, sentinels: [], spares, uncovered: [] };
}

/** The instances from the sentinels' last responses, in their current state. Null if no sentinel has ever described a master. */
export function rememberedTopology(readings: Readings): Topology | null {
  const { byAddress, names } = readings;
  const memories = [...byAddress.values()]
    .flatMap(({ address, lastResponse }) =>
      (lastResponse?.masters ?? []).map((view) => ({ address, view, atMs: lastResponse!.atMs })),
    )
    .filter(({ view }) => names.includes(view.name))
    .sort((a, b) => epochOf(b.view) - epochOf(a.view) || b.atMs - a.atMs);
  if (memories.length === 0) return null;
  const sentinels = new Map<string, Peer>();
  const groups = names.flatMap((name) => {
    const latest = memories.find(({ view }) => view.name === name);
    if (latest === undefined) return [];
    const { view } = latest;
    const voters = [latest.address, ...view.sentinels.map((fields) => addressIn(fields))].map((address) =>
      sentinels.getOrInsertComputed(address, () => serverOf(readings, address, [])),
    );
    const servers = [
      ...new Set([view.master, ...[view.fields, ...view.replicas].map((each) => addressIn(each))]),
    ].map((address) => serverOf(readings, address, []));
    // The roles may have changed since.
    const master = servers.find(({ info }) => info.get('role') === 'master') ?? servers[0];
    return groupOf(
      name,
      master,
      servers.filter((server) => server !== master),
      voters,
    );
  });
  return { groups, sentinels: [...sentinels.values()].sort(byAddressOf), spares: [], uncovered: [] };
}

function epochOf({ fields }: SentinelView): number {
  return numberIn(fields, 'config-epoch') ?? 0;
}

function byAddressOf(a: Peer, b: Peer): number {
  return compareAddresses(a.address, b.address);
}

function groupOf(name: string, master: Server, others: readonly Server[], voters: readonly Peer[]): Group {
  const servers = [master, ...others];
  return {
    name,
    master,
    replicas: others.toSorted(byAddressOf).map((replica) => replicaOf(replica, servers)),
    limits: limitsOf(servers),
    electors: 'sentinels',
    voters,

    takesMs: 0,
    takesAfterExitMs: 0,
  };
}
