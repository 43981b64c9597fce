/**
 * Decides whether one manually configured instance may stop now, for a rolling restart. Pure.
 *
 * A healthy verdict is not enough, because it holds while a spare sentinel or replica is missing. So the topology must also have settled
 * after the previous step, and a master must first hand its role to a replica.
 */
import { enumerated } from '../../../base/text/format.js';
import { numberIn } from '../../../client/printable-text.js';
import { canLogIn } from './election-outcome.js';
import { isFailingOver, isReached, watchersOf } from './sentinel-views.js';
import type { Status } from './status.js';
import { allServers, instancesOf, isVedette, type Group, type Peer, type Topology } from './topology.js';
import { replicasNeededBy } from './write-availability.js';

export interface StopBlocker {
  /** In sentences. */
  readonly reason: string;
  /** The command that removes this blocker without losing a write. */
  readonly switchover?: { readonly at: Peer; readonly args: readonly string[] };
}

/** The replication offsets of the servers at the start of the check, by id. */
export type StartOffsets = ReadonlyMap<string, number>;

/** Null if the instance at this address may stop. */
export function stopBlockerOf(
  address: string,
  topology: Topology,
  status: Status,
  startOffsets: StartOffsets,
): StopBlocker | null {
  const instances = instancesOf(topology);
  if (instances.length > 0 && !instances.some((instance) => instance.address === address))
    return { reason: 'It is not among the addresses that `vedette status --all` lists.' };
  const [reason] = [
    ...unsettled(topology, status),
    ...laggingReplicas(topology, startOffsets),
    ...outagesWithout(address, topology),
  ];
  if (reason !== undefined) return { reason };
  const group = topology.groups.find(({ master }) => master.address === address);
  return group === undefined ? null : switchoverOf(group, status);
}

function* unsettled(topology: Topology, { health, summary, members, findings }: Status): Iterable<string> {
  for (const { name, state, disagreement } of members) {
    if (state !== 'up') yield `${name} is ${state}.`;
    if (disagreement !== null) yield `${name} ${disagreement}.`;
  }
  for (const group of topology.groups) {
    for (const { sentinel, view } of watchersOf(group))
      if (isFailingOver(view)) yield `${sentinel.name} is running a failover of ${group.name}.`;
  }
  if (health !== 'healthy') yield `${summary} \`vedette status\` says why.`;
  for (const { code, title } of findings)
    if (code === 'disagreement' || code === 'open-slot') yield `${title}.`;
  for (const group of topology.groups) {
    for (const { name, isLinked } of group.replicas)
      if (isLinked !== true) yield `${name} is not synchronized with its master.`;
    if ((group.master.info.get('master_failover_state') ?? 'no-failover') !== 'no-failover')
      yield `${group.master.name} is switching over.`;
    yield* unsettledSentinels(group);
  }
  yield* unsettledNodes(topology);
}

/** A link that is up proves nothing, because a paused replica keeps it. Only the replica's own response shows what it has applied. */
function* laggingReplicas({ groups }: Topology, startOffsets: StartOffsets): Iterable<string> {
  for (const { master, replicas } of groups) {
    const needed = startOffsets.get(master.response?.id ?? '') ?? Infinity;
    for (const { name, response } of replicas)
      if ((numberIn(response?.info, 'slave_repl_offset') ?? -1) < needed)
        yield `${name} has not confirmed the latest writes of ${master.name}.`;
  }
}

/** Instances are compared by id, because a server's id shows that the sentinel has seen it since its restart. */
function* unsettledSentinels(group: Group): Iterable<string> {
  const announced = group.replicas.filter(({ info }) => info.get('replica_announced') !== '0');
  for (const { sentinel, view } of watchersOf(group)) {
    const reached = [...view.sentinels, ...view.replicas].filter(isReached).map((each) => each.get('runid'));
    const missed = [...group.voters, ...announced].filter(
      ({ id }) => id !== sentinel.id && !reached.includes(id),
    );
    if (missed.length > 0)
      yield `${sentinel.name} is not in contact with ${enumerated(missed.map(({ name }) => name))}.`;
  }
}

function* unsettledNodes(topology: Topology): Iterable<string> {
  const nodes = allServers(topology).flatMap((node) =>
    node.response?.cluster ? { ...node, view: node.response.cluster } : [],
  );
  for (const { name, info, view } of nodes) {
    if (info.get('cluster_state') === 'fail') yield `${name} replies CLUSTERDOWN.`;
    const missed = nodes.find((other) => view.nodes.get(other.id)?.masterId !== other.view.myself.masterId);
    if (missed !== undefined) yield `${name} does not know the role of ${missed.name}.`;
  }
}

function* outagesWithout(address: string, { groups }: Topology): Iterable<string> {
  for (const { name, master, replicas, voters, electors } of groups) {
    if (electors === 'sentinels' && voters.every((voter) => voter.address === address))
      yield `It is the only sentinel of ${name}, so clients would find no master.`;
    const remaining = replicas.filter((replica) => replica.address !== address);
    if (remaining.length < replicasNeededBy(master)) yield `${master.name} would refuse writes without it.`;
  }
}

function switchoverOf({ name, master, replicas, voters, electors }: Group, { groups }: Status): StopBlocker {
  const refusing = replicas.find((replica) => !canLogIn(master, replica));
  if (refusing !== undefined)
    return {
      reason: `It is a master, and cannot switch over, because ${refusing.name} would refuse its login. Set its masterauth, and its masteruser if the replicas have one.`,
    };
  const reason = 'It is a master. This command switches over:';
  if (electors !== 'sentinels') {
    const { successor } = groups.find((group) => group.master === master.address)!.verdict;
    const at = replicas.find(({ address }) => address === successor)!;
    return { reason, switchover: { at, args: ['CLUSTER', 'FAILOVER'] } };
  }
  const at = voters.find(isVedette);
  return at === undefined
    ? {
        reason:
          "Replace the sentinels first, because it is a master, and Redis's sentinels lose writes in a switchover.",
      }
    : { reason, switchover: { at, args: ['SENTINEL', 'FAILOVER', name, 'COORDINATED'] } };
}
