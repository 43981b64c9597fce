/**
 * The topology of a group of `vedette serve`, from the answers of its servers and the reports of its members. Pure.
 *
 * The members' ports for Sentinel clients have no vote. They tell the last master, and since when a member is silent.
 */
import { addressIn, listedReplicas, numberIn } from '../reading/member-text.js';
import type { Answer, ListedMember, Readings, Roster, SentinelView } from '../reading/reading.js';
import { candidateOf } from './replica-facts.js';
import { FAILOVER_MS, roleDisagreement, serverOf } from './sentinel-topology.js';
import {
  commonest,
  compareAddresses,
  isSignOfLife,
  numberSetting,
  type Group,
  type Peer,
  type Server,
  type Topology,
} from './topology.js';

interface PortView extends SentinelView {
  readonly atMs: number;
}

export function servedTopology(readings: Readings, roster: Roster): Topology {
  const views = [...readings.byAddress.values()].flatMap(
    ({ answer }) => answer?.masters.map((view) => ({ atMs: answer.atMs, ...view })) ?? [],
  );
  const ports = portsIn(readings, roster, views);
  const servers = roster.isFormed ? serversIn(readings, roster, views) : [];
  const topology = { sentinels: [], spares: [], uncovered: [] };
  if (
    servers.length === 0 ||
    ![...servers, ...ports].some(({ isAlive, problem }) => isAlive && problem?.kind !== 'denied')
  )
    return { groups: [], ports: [], ...topology };
  const master = masterAmong(servers, views);
  const names = ports.map(({ address }) => roster.nameAt(address, 'sentinel'));
  const isOfMember = ({ address, info }: Server): boolean =>
    names.includes(roster.nameAt(address, 'server')) || info.get('durable_is_member') === '1';
  // The master may be known under a second address.
  const others = servers.filter((each) => each !== master && (each.answer === null || each.id !== master.id));
  const witnesses = roster.members.flatMap((member) => {
    const port = ports.find(({ address }) => member.addresses.includes(address));
    return member.isWitness && port !== undefined ? [witnessOf(member, port)] : [];
  });
  return {
    groups: [groupOf(roster.groupName, master, others.filter(isOfMember), witnesses)],
    ports,
    outsiders: others.filter((each) => !isOfMember(each) && each.isAlive),
    ...topology,
  };
}

function portsIn(readings: Readings, roster: Roster, views: readonly PortView[]): Peer[] {
  const listed = roster.members
    .filter(({ state }) => state !== 'idle')
    .map(({ name }) => roster.addressOf(name, 'sentinel'));
  const named = views
    .flatMap(({ sentinels }) => sentinels.map((fields) => addressIn(fields)))
    // A port also names each typo in the list of its member.
    .filter(
      (address) =>
        readings.byAddress.get(address)?.answer ??
        roster.members.some(({ addresses }) => addresses.includes(address)),
    );
  // No server has a link to a witness, so the word of the other members counts.
  const ofWitnesses = roster.members.flatMap(({ isWitness, addresses }) => (isWitness ? addresses : []));
  return peersAt([...listed, ...named], readings, views).map((port) => ({
    ...port,
    isAlive: ofWitnesses.includes(port.address) ? port.isAlive : responds(port),
    epoch: numberIn(port.answer?.masters.at(0)?.fields, 'config-epoch'),
  }));
}

function serversIn(readings: Readings, roster: Roster, views: readonly PortView[]): Server[] {
  const copies = roster.members.filter(({ isWitness, state }) => !isWitness && state !== 'idle');
  const answering = [...readings.byAddress.values()].filter(
    ({ kind, answer }) => kind === 'server' && answer !== null,
  );
  const addresses = [
    ...copies.map(({ name }) => roster.addressOf(name, 'server')),
    ...views.flatMap(({ fields, replicas }) => [fields, ...replicas].map((each) => addressIn(each))),
    ...answering.map(({ address }) => address),
  ];
  // A firewall may let this program reach only the members themselves.
  const isReported = (address: string): boolean =>
    answering.length === 0 && copies.some((each) => each.hasServer && each.addresses.includes(address));
  return peersAt(addresses, readings, views).map((server) => ({
    ...server,
    isAlive:
      responds(server) ||
      isReported(server.address) ||
      answering.some(({ answer }) => hasHeard(answer!, server)),
  }));
}

function responds({ answer, problem }: Peer): boolean {
  return answer !== null || isSignOfLife(problem);
}

/** Whether a server has had a message from its master or replica since that one has failed to answer this program. */
function hasHeard({ info, atMs }: Answer, { address, problem }: Peer): boolean {
  const isMaster =
    info.get('master_link_status') === 'up' && addressIn(info, 'master_host', 'master_port') === address;
  const seconds = isMaster
    ? numberIn(info, 'master_last_io_seconds_ago')
    : numberIn(listedReplicas(info).get(address), 'lag');
  if (seconds === null || problem === null) return false;
  // The end of a process also closes its links.
  return atMs - (problem.kind === 'silent' ? (seconds + 1) * 1000 : 0) > problem.sinceMs;
}

function peersAt(addresses: readonly string[], readings: Readings, views: readonly PortView[]): Server[] {
  const opinions = views.flatMap(({ fields, replicas, sentinels, atMs }) =>
    [fields, ...replicas, ...sentinels].map((each) => ({ fields: each, atMs })),
  );
  return [...new Set(addresses)].sort(compareAddresses).map((address) => ({
    ...serverOf(
      readings,
      address,
      opinions.filter(({ fields }) => addressIn(fields) === address),
    ),
    isSuspected: false,
  }));
}

/** The server that leads in the latest term, or else the last master. */
function masterAmong(servers: readonly Server[], views: readonly PortView[]): Server {
  const answering = servers.filter(({ answer }) => answer !== null);
  const termOf = ({ info }: Server): number => numberIn(info, 'durable_term') ?? 0;
  const [latest] = answering.toSorted((a, b) => termOf(b) - termOf(a));
  const leader = answering.find(
    (each) => each.info.get('durable_state') === 'leading' && termOf(each) === termOf(latest),
  );
  const epochOf = ({ fields }: PortView): number => numberIn(fields, 'config-epoch') ?? 0;
  const followed = answering.map(({ address, info }) =>
    info.get('role') === 'master' ? address : addressIn(info, 'master_host', 'master_port'),
  );
  const last = views.toSorted((a, b) => epochOf(b) - epochOf(a)).at(0)?.master ?? commonest(followed);
  return leader ?? servers.find(({ address }) => address === last) ?? servers[0];
}

/** A witness votes in its member's own process. It may be out of this program's reach while the others hear it. */
function witnessOf({ state }: ListedMember, port: Peer): Peer {
  const isAlive =
    state === 'silent' ? port.isAlive && port.answer === null : state === 'ready' || state === 'not ready';
  return { ...port, answer: null, problem: null, isAlive };
}

function groupOf(name: string, master: Server, others: readonly Server[], witnesses: readonly Peer[]): Group {
  const servers = [master, ...others];
  const replicas = others.map((replica) => {
    const priority = numberIn(replica.info, 'slave_priority') ?? 100;
    const candidate = candidateOf(replica, servers, { priority, preferredZone: '' });
    return { ...candidate, disagreement: roleDisagreement(replica, master) };
  });
  const timeoutMs = commonest(
    servers.flatMap((each) => numberSetting(each, 'durable-election-timeout') ?? []),
  );
  return {
    name,
    master,
    replicas,
    limits: {
      maxSilentMs: Infinity,
      maxInfoAgeMs: Infinity,
      maxMasterLinkDownMs: Infinity,
      membersOnly: servers.some(({ info }) => info.has('durable_state')),
    },
    electors: 'servers',
    voters: [master, ...replicas, ...witnesses],
    witnesses,
    outage: null,
    suspicion: '',
    takesMs: (timeoutMs ?? 0) + FAILOVER_MS.vedette,
    takesAfterExitMs: FAILOVER_MS.vedette,
  };
}
