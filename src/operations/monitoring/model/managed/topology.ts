/**
 * Joins the reports of the members and the probes of their servers into one topology. Pure.
 *
 * Neither source is enough. A member may hang while its server serves, and members may disagree. Probes are more recent, but show only
 * symptoms, and a firewall may block them. So the reports decide who is in the group, and the probes decide how each server is doing,
 * except where a member knows the reason.
 */
import { formatAddress } from '../../../../client/address.js';
import { slotCountIn } from '../../../../client/cluster-nodes.js';
import {
  addressIn,
  listedReplicas,
  numberIn,
  printable,
  splitAddress,
} from '../../../../client/printable-text.js';
import type { Check } from '../../../../failover/failover-checks.js';
import { majorityOf } from '../../../../failover/voting/vote-count.js';
import { MASTER_NAME } from '../../../../base/resp/well-known-names.js';
import { addressOf } from '../../../../member/model/member-list.js';
import { shardName } from '../../../../member/model/shard-layout.js';
import { describeStall } from '../../../../member/model/stalled-command-report.js';
import {
  isResponding,
  type InstanceResponse,
  type Reading,
  type Readings,
} from '../../reading/instance-responses.js';
import { clusterTopology } from '../cluster-topology.js';
import { FAILOVER_MS, replicaOf, serverOf } from '../sentinel-topology.js';
import { groupName } from '../status.js';
import {
  compareAddresses,
  hasAddress,
  limitsOf,
  mostCommon,
  numberSetting,
  type Group,
  type Peer,
  type Server,
  type Topology,
} from '../topology.js';
import { nameOfServer, runStateOf } from './members.js';
import type { GroupServer, ReportedGroup } from './reported-group.js';

const FAILED_DISK: Check = {
  subject: 'file',
  name: '',
  code: 'unwritable',
  reason: 'its member cannot write to its data directory',
};

export function withReports(probes: Readings, group: ReportedGroup): Readings {
  const nodes = [...probes.byAddress.values()].flatMap(
    ({ lastResponse }) => lastResponse?.cluster?.nodes.values().toArray() ?? [],
  );
  const hostnames = new Map(
    nodes.map(({ address, hostname }) => [address && formatAddress(address), hostname]),
  );
  const byAddress = [...probes.byAddress].map(([address, reading]) => {
    const name =
      reading.kind === 'sentinel' ? null : nameOfServer(group, { address, hostname: hostnames.get(address) });
    const member = group.servers.find((server) => server.name === name);
    return [address, member === undefined ? reading : withReport(reading, member)] as const;
  });
  return { ...probes, byAddress: new Map(byAddress) };
}

/**
 * Corrects a probe's reading with its member's report. A member knows why its server is silent, and tests its entire data directory, so it
 * notices failures that the server's dry run misses.
 */
function withReport(reading: Reading, member: GroupServer): Reading {
  const { response, problem } = reading;
  if (response !== null && runStateOf(member) === 'disk fails') {
    const selfChecks = new Map(response.checks.selfChecks).set('', [
      ...(response.checks.selfChecks.get('') ?? []),
      FAILED_DISK,
    ]);
    return { ...reading, response: { ...response, checks: { ...response.checks, selfChecks } } };
  }
  const { overload, stall } = member.server ?? {};
  if (problem === null || problem.kind === 'denied') return reading;
  const busy = (text: string): Reading => ({
    ...reading,
    problem: { ...problem, kind: 'busy', isReported: true, text },
  });
  if (overload !== undefined) return busy('it is overloaded');
  return stall?.outcome === 'running' ? busy(printable(`it ${describeStall(stall)}`)) : reading;
}

export function managedTopology(group: ReportedGroup, readings: Readings): Topology {
  const topology =
    readings.mode === 'cluster'
      ? withShardNames(
          clusterTopology(readings, (node) => nameOfServer(group, node)),
          group,
        )
      : plainTopology(group, readings);

  const { groups, ...rest } = withMemberNames(topology, group);
  return { ...rest, groups: groups.map((each) => withSilenceLimit(each, group)) };
}

/** An instance that appears several times in the topology stays one object. */
function withMemberNames(topology: Topology, group: ReportedGroup): Topology {
  const renamed = new Map<Peer, Peer>();
  const named = <Instance extends Peer>(instance: Instance, name: string): Instance =>
    renamed.getOrInsertComputed(instance, () => ({ ...instance, name })) as Instance;
  const port = (each: Peer): Peer => named(each, group.nameAt(splitAddress(each.address), 'sentinel'));
  const server = <Instance extends Server>(each: Instance, ifLost = 'a lost server'): Instance =>
    named(each, hasAddress(each) ? nameOfServer(group, each) : ifLost);
  const groups = topology.groups.map((each) => {
    const shard = groupName(each);
    const master = server(each.master, `the lost master of ${shard}`);
    return {
      ...each,
      master,
      claimants: each.claimants?.map((one) => server(one)),
      replicas: each.replicas.map((one) => server(one, `a lost replica of ${shard}`)),
    };
  });
  return {
    ...topology,
    // The voters that are no servers are witnesses.
    groups: groups.map((each) => ({
      ...each,
      voters: each.voters.map(port),
      witnesses: each.witnesses?.map(port),
    })),
    ports: topology.ports?.map(port),
    outsiders: topology.outsiders?.map((each) => server(each)),
    spares: topology.spares.map((spare) => ({ ...spare, server: server(spare.server) })),
  };
}

/**
 * Names each group of nodes with slots after the shard of its servers in the layout. If all of them are lost, it gets the shard that
 * remains.
 */
function withShardNames(topology: Topology, group: ReportedGroup): Topology {
  if (group.layout === null) return topology;
  const shardOf = (node: Peer) => group.servers.find(({ name }) => name === nameOfServer(group, node))?.shard;
  const shards = topology.groups.map(({ master, replicas }) =>
    [master, ...replicas].map(shardOf).find(Boolean),
  );
  const unmatched = group.layout.shards.filter((shard) => !shards.includes(shard));
  const remaining =
    unmatched.length === 1 && shards.filter((shard) => !shard).length === 1 ? unmatched[0] : undefined;
  const groups = topology.groups.map((each, index) => {
    const shard = shards[index] ?? remaining;
    const { slots = [], ...rest } = each;
    return shard === undefined
      ? each
      : { ...rest, name: shardName(shard), slotCount: slotCountIn({ slots }) };
  });
  return { ...topology, groups: groups.sort((a, b) => compareAddresses(a.name, b.name)) };
}

function plainTopology(group: ReportedGroup, readings: Readings): Topology {
  const members = group.servers.filter(
    (member) => runStateOf(member) !== 'idle' || group.list.names.includes(member.member),
  );
  const responding = [...readings.byAddress.values()].filter(({ response }) => response !== null);
  const addressesOf = (kind: 'server' | 'sentinel', listed: readonly GroupServer[]): string[] => [
    ...listed.map(({ member }) => formatAddress(addressOf(member, kind))),
    ...responding.flatMap((reading) => (reading.kind === kind ? reading.address : [])),
  ];
  const dataMembers = members.filter(({ isWitness }) => !isWitness);
  const serverResponses = responding.flatMap(({ kind, response }) => (kind === 'server' ? response! : []));
  // A firewall may let this program reach only the members themselves.
  const isReported = ({ address }: Server): boolean =>
    serverResponses.length === 0 &&
    dataMembers.some(
      ({ member, server }) => server?.view && formatAddress(addressOf(member, 'server')) === address,
    );
  const lastMaster = group.view?.shards[0].leader?.name ?? group.view?.announcedMaster;
  const lastAddress = lastMaster && formatAddress(addressOf(lastMaster, 'server'));
  // An external replica that refuses logins stays with a dead master, so only the members remember it.
  const refusing = responding
    .flatMap(({ response }) => response!.masters.at(0)?.replicas ?? [])
    .map((fields) => addressIn(fields))
    .filter((address) => readings.byAddress.get(address)?.problem?.kind === 'denied');
  const external = [...serverResponses.flatMap(({ info }) => [...listedReplicas(info).keys()]), ...refusing];
  const addresses = [
    ...addressesOf('server', dataMembers),
    ...external,
    ...(lastAddress ? [lastAddress] : []),
  ];
  const servers = probed(group.isFormed ? addresses : [], readings).map((server) => ({
    ...server,
    isAlive:
      hasResponded(server) ||
      isReported(server) ||
      serverResponses.some((response) => hasHeard(response, server)),
  }));
  const witnesses = members.filter(({ isWitness }) => isWitness);
  const isPortOf = ({ member }: GroupServer, { address }: Peer): boolean =>
    formatAddress(addressOf(member, 'sentinel')) === address;
  const ports = probed(addressesOf('sentinel', members), readings).map((port) => ({
    ...port,
    // No server has a link to a witness, so the other members' reports decide.
    isAlive: witnesses.some((witness) => isPortOf(witness, port)) ? port.isAlive : hasResponded(port),
    epoch: numberIn(port.response?.masters.at(0)?.fields, 'config-epoch'),
  }));
  const empty = { sentinels: [], spares: [], uncovered: [] };
  const isAnyAlive = [...servers, ...ports].some(
    ({ isAlive, problem }) => isAlive && problem?.kind !== 'denied',
  );
  if (servers.length === 0 || !isAnyAlive) return { groups: [], ports: [], ...empty };
  const master = masterAmong(servers, lastAddress);
  const names = ports.map(({ address }) => group.nameAt(splitAddress(address), 'sentinel'));
  const isOfMember = (server: Server): boolean =>
    names.includes(nameOfServer(group, server)) || server.info.get('durable_is_member') === '1';
  // The master may be known under a second address.
  const others = servers.filter(
    (each) => each !== master && (each.response === null || each.id !== master.id),
  );
  const voting = witnesses.map((witness) =>
    witnessOf(
      witness,
      ports.find((port) => isPortOf(witness, port))!,
    ),
  );
  return {
    groups: [groupOf(master, others.filter(isOfMember), voting, group)],
    ports,
    outsiders: others.filter((each) => !isOfMember(each) && each.isAlive),
    ...empty,
  };
}

function hasResponded({ response, problem }: Peer): boolean {
  return response !== null || isResponding(problem);
}

/** Whether a server has had a message from its master or replica since that one stopped responding to this program. */
function hasHeard({ info, atMs }: InstanceResponse, { address, problem }: Peer): boolean {
  const isMaster =
    info.get('master_link_status') === 'up' && addressIn(info, 'master_host', 'master_port') === address;
  const seconds = isMaster
    ? numberIn(info, 'master_last_io_seconds_ago')
    : numberIn(listedReplicas(info).get(address), 'lag');
  if (seconds === null || problem === null) return false;
  // The end of a process also closes its links.
  return atMs - (problem.kind === 'silent' ? (seconds + 1) * 1000 : 0) > problem.sinceMs;
}

/** The probed servers. Reports have no timestamps, so the ports for Sentinel clients show since when a member has been silent. */
function probed(addresses: readonly string[], readings: Readings): Server[] {
  const opinions = [...readings.byAddress.values()].flatMap(({ response }) =>
    (response?.masters ?? [])
      .flatMap(({ fields, replicas, sentinels }) => [fields, ...replicas, ...sentinels])
      .map((fields) => ({ fields, response: response! })),
  );
  return [...new Set(addresses)].sort(compareAddresses).map((address) => {
    const own = opinions.filter(({ fields }) => addressIn(fields) === address);
    return { ...serverOf(readings, address, own), isSuspected: false };
  });
}

/** The server that leads in the latest term, because the probes are newer than the reports. Otherwise it is the last master of the view. */
function masterAmong(servers: readonly Server[], lastAddress: string | undefined): Server {
  const responding = servers.filter(({ response }) => response !== null);
  const termOf = ({ info }: Server): number => numberIn(info, 'durable_term') ?? 0;
  const [latest] = responding.toSorted((a, b) => termOf(b) - termOf(a));
  const leader = responding.find(
    (each) => each.info.get('durable_state') === 'leading' && termOf(each) === termOf(latest),
  );
  const followed = responding.map(({ address, info }) =>
    info.get('role') === 'master' ? address : addressIn(info, 'master_host', 'master_port'),
  );
  const last = lastAddress ?? mostCommon(followed);
  return leader ?? servers.find(({ address }) => address === last) ?? servers[0];
}

/** A witness votes in its member's own process. It may be out of this program's reach while the others hear it. */
function witnessOf(witness: GroupServer, port: Peer): Peer {
  const state = runStateOf(witness);
  const isAlive =
    state === 'silent' ? port.isAlive && port.response === null : state === 'ready' || state === 'not ready';
  return { ...port, response: null, problem: null, isAlive };
}

function groupOf(
  master: Server,
  others: readonly Server[],
  witnesses: readonly Peer[],
  group: ReportedGroup,
): Group {
  const servers = [master, ...others];
  const nameOf = (address: string): string => group.nameAt(splitAddress(address), 'server');
  const replicas = others.map((replica) => replicaOf(replica, servers, '', nameOf));
  const timeoutMs = mostCommon(
    servers.flatMap((each) => numberSetting(each, 'durable-election-timeout') ?? []),
  );
  return {
    name: MASTER_NAME,
    master,
    replicas,
    limits: limitsOf(servers),
    electors: 'servers',
    voters: [master, ...replicas, ...witnesses],
    witnesses,
    takesMs: (timeoutMs ?? 0) + FAILOVER_MS.vedette,
    takesAfterExitMs: FAILOVER_MS.vedette,
  };
}

/**
 * Members notice a silent machine before their servers' timeout. The limit that applies is that of the member which completes the majority.
 */
function withSilenceLimit(shard: Group, group: ReportedGroup): Group {
  const limitOf = (name: string): number =>
    group.servers.find((each) => each.name === name)?.server?.silenceLimitMs ?? Infinity;
  const names = [...shard.replicas, ...(shard.witnesses ?? [])].map(({ name }) => name);
  const limitsMs = names.map(limitOf).sort((a, b) => a - b);
  const takesMs = (limitsMs.at(majorityOf(limitsMs.length + 1) - 1) ?? Infinity) + shard.takesAfterExitMs;
  if (limitOf(shard.master.name) === Infinity || takesMs >= shard.takesMs) return shard;
  return { takesIfBusyMs: shard.takesMs, ...shard, takesMs };
}
