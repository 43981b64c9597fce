/** Puts the views of all nodes of a cluster together. Pure. */
import { maxOf } from '../../../base/platform/arrays.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { listed } from '../../../base/text/format.js';
import { formatAddress } from '../../../client/address.js';
import { rangesOf, rangeText, type NodeView } from '../../../client/cluster-nodes.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import {
  isResponding,
  type ClusterView,
  type InstanceResponse,
  type Reading,
  type Readings,
} from '../reading/instance-responses.js';
import { CLUSTER_DEFAULTS } from './cluster-election-prediction.js';
import { isAfterStart, lostMsOf } from './last-contact.js';
import { candidateOf } from './replica-ranking-inputs.js';
import {
  compareAddresses,
  isVedette,
  limitsOf,
  mostCommon,
  nameAt,
  numberSetting,
  responsesById,
  settingOf,
  type Candidate,
  type Group,
  type Server,
  type Topology,
} from './topology.js';

/** The time from the end of `cluster-node-timeout` to the first write, as `vedette compare` measures it. */
const FAILOVER_MS = { fast: 100, vedette: 1000, stock: 1700 };
/** Gossip carries PONG times from other clocks, and nodes accept those that are up to this far ahead. */
const CLOCK_ERROR_MS = 500;
const DURABLE_AGREEMENT_MS = 1000;
/** A longer silence is bogus: a node that has never heard from another reports a time in 1970. */
const MAX_SILENCE_MS = 10 * 365 * 24 * 60 * 60 * 1000;
const NO_OWNER = -1;

interface Node extends Server {
  /** The node's own line in CLUSTER NODES or, if it does not respond, its line at another node. */
  readonly line: NodeView;
}

type Namer = (node: Pick<Server, 'address' | 'hostname'>) => string;

export function clusterTopology(
  readings: Readings,
  nameOf: Namer = ({ address }) => nameAt(address),
): Topology {
  const known = nodesIn(readings, nameOf);
  const { ranges, uncovered } = slotOwners(known);
  const nodes = withDisagreements(known, ranges);
  const masters = nodes.filter(({ id }) => ranges.has(id));
  const firstSlot = ({ id }: Node): number => parseInt(ranges.get(id)![0]);
  masters.sort((a, b) => firstSlot(a) - firstSlot(b));
  const deposed = nodes.filter(
    ({ id, line, response }) => response !== null && line.slots.length > 0 && !ranges.has(id),
  );
  const groups = masters.map((master) => {
    const [first, ...further] = ranges.get(master.id)!;
    const replicas = nodes.filter(({ line }) => line.masterId === master.id);
    return {
      name: further.length === 0 ? first : `${first}+${further.length}`,
      slots: [first, ...further],
      claimants: deposed.filter(({ line }) => overlap(line.slots, [first, ...further])),
      ...shard(master, replicas, masters),
    };
  });
  const spares = nodes
    .filter(({ id, line }) => !ranges.has(id) && !ranges.has(line.masterId ?? ''))
    .map((server) => ({
      server,
      role: server.line.masterId === null ? ('master' as const) : ('replica' as const),
    }));
  return { groups, sentinels: [], spares, uncovered: nodes.length === 0 ? [] : uncovered };
}

function overlap(a: readonly string[], b: readonly string[]): boolean {
  const others = rangesOf({ slots: b });
  return rangesOf({ slots: a }).some((one) =>
    others.some(({ first, last }) => one.first <= last && first <= one.last),
  );
}

function nodesIn({ byAddress, clockShiftMs, timeMs }: Readings, nameOf: Namer): Node[] {
  const responding = responsesById(byAddress.values());
  // The newest views come first.
  const responses = [...responding.values()].map(({ response }) => response).sort((a, b) => b.atMs - a.atMs);
  const views = responses.map(({ cluster }) => cluster!);
  const usualOwners = mostCommon(views.map(({ owners }) => owners));
  const lines = new Map<string, NodeView>();
  const suspicions = new Map<string, number>();
  // While no node responds, the last views still show which nodes exist.
  const listings = views.length > 0 ? views : lastViewsIn(byAddress.values());
  for (const view of listings.toSorted(
    (a, b) => Number(b.owners === usualOwners) - Number(a.owners === usualOwners),
  ))
    for (const line of view.nodes.values()) if (!lines.has(line.id)) lines.set(line.id, line);
  for (const { id } of views.flatMap(({ suspects }) => suspects))
    suspicions.set(id, (suspicions.get(id) ?? 0) + 1);
  const nodes = [...lines.values()].map((known): Node => {
    const { id } = known;
    const own = responding.get(id);
    const response = own?.response ?? null;
    const line = response?.cluster?.myself ?? known;
    const announced = known.address ?? line.address;
    const address = announced === null ? (own?.address ?? `${id.slice(0, 8)}:0`) : formatAddress(announced);
    const reading = byAddress.get(address);
    const isReplaced = response === null && reading?.problem !== undefined && reading.problem === null;
    const text = announced === null ? 'its address is not known' : 'another node has its address';
    const hasNoAddress = response === null && (announced === null || isReplaced);
    const problem = hasNoAddress
      ? { kind: 'unexpected' as const, text, sinceMs: 0 }
      : (reading?.problem ?? null);
    const suspecting = suspicions.get(id) ?? 0;
    const mayRun = !hasNoAddress && suspecting < majorityOf(views.length);
    const hasEnded = problem?.kind === 'refused' && (reading?.lastResponse ?? null) !== null;
    // A node that hangs keeps its connections, so only a later reply to another node proves that it runs.
    const isVouchedFor =
      problem?.kind === 'silent'
        ? views.some(({ heardMs }) => (heardMs.get(id) ?? 0) > problem.sinceMs + CLOCK_ERROR_MS)
        : !hasEnded && isLinked(id, responses, problem?.sinceMs ?? 0);
    const heardMs = maxOf(views.map((view) => view.heardMs.get(id) ?? -Infinity)) + clockShiftMs;
    const contactsMs = responses.flatMap((each) => {
      const contactMs = each.cluster!.heardMs.get(id) ?? -Infinity;
      return isAfterStart(each, contactMs) ? contactMs + clockShiftMs : [];
    });
    return {
      address,
      name: nameOf({ address, hostname: line.hostname }),
      id,
      line,
      response,
      lastResponse: response ?? (hasNoAddress ? null : (reading?.lastResponse ?? null)),
      problem,
      isAlive: response !== null || isResponding(problem) || (mayRun && isVouchedFor),
      isSuspected: suspecting >= majorityOf(views.length - Number(response !== null)),
      observedMs: (own ?? reading)?.observedMs ?? null,
      lostMs: lostMsOf(hasNoAddress ? undefined : reading, contactsMs),
      lastHeardMs: heardMs > timeMs - MAX_SILENCE_MS ? Math.round(heardMs) : null,
      hostname: line.hostname,
      epoch: line.configEpoch,
      disagreement: null,
      info: response?.info ?? new Map(),
    };
  });
  return nodes.sort((a, b) => compareAddresses(a.address, b.address));
}

/** Newest first. */
function lastViewsIn(readings: Iterable<Reading>): ClusterView[] {
  return [...readings]
    .flatMap(({ lastResponse }) => lastResponse?.cluster ?? [])
    .sort((a, b) => b.atMs - a.atMs);
}

/**
 * Whether the first node that has shown its view since `sinceMs` has a link to this one. A stock node shows each connection attempt as a
 * link, so this node's replicas must not have lost theirs either.
 */
function isLinked(id: string, responses: readonly InstanceResponse[], sinceMs: number): boolean {
  const witness = responses.find(({ cluster }) => cluster!.atMs >= sinceMs && cluster!.nodes.has(id));
  const replicas = responses.filter(({ cluster }) => cluster!.myself.masterId === id);
  const isLost =
    replicas.length > 0 && replicas.every(({ info }) => info.get('master_link_status') === 'down');
  const line = witness?.cluster!.nodes.get(id);
  // With shard elections other shards ping a node rarely, so their links outlast its machine.
  const master = responses.find(({ cluster }) => cluster!.myself.id === line?.masterId);
  const isSuspected = master?.cluster!.suspects.some((suspect) => suspect.id === id) === true;
  return line?.isConnected === true && !isLost && !isSuspected;
}

/** Gives each slot to the claim with the greatest epoch, as the nodes do. Ranges are texts such as `0-5460`. */
function slotOwners(nodes: readonly Node[]): { ranges: Map<string, string[]>; uncovered: string[] } {
  const claimants = nodes.filter(({ line }) => line.masterId === null);
  claimants.sort((a, b) => a.line.configEpoch - b.line.configEpoch);
  const owners = new Int32Array(SLOT_COUNT).fill(NO_OWNER);
  claimants.forEach(({ line }, index) => {
    for (const { first, last } of rangesOf(line)) owners.fill(index, first, last + 1);
  });
  const ranges = new Map<string, string[]>();
  const uncovered: string[] = [];
  for (let first = 0, last = 0; first < SLOT_COUNT; first = ++last) {
    while (last + 1 < SLOT_COUNT && owners[last + 1] === owners[first]) last++;
    const id = claimants[owners[first]]?.id;
    if (id !== undefined && !ranges.has(id)) ranges.set(id, []);
    (id === undefined ? uncovered : ranges.get(id)!).push(rangeText({ first, last }));
  }
  return { ranges, uncovered };
}

function withDisagreements(nodes: readonly Node[], ranges: ReadonlyMap<string, readonly string[]>): Node[] {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const usualOwners = mostCommon(nodes.flatMap(({ response }) => response?.cluster?.owners ?? []));
  const differenceOf = ({ myself, owners, suspects }: ClusterView): string | null => {
    if (myself.slots.length > 0 && !ranges.has(myself.id))
      return 'claims slots that another master has taken';
    if (owners !== usualOwners) return 'reports different slot owners';
    const wronged = suspects
      .flatMap(({ id }) => byId.get(id) ?? [])
      .filter((node) => node.response && !node.isSuspected);
    return wronged.length === 0
      ? null
      : `considers ${listed(
          wronged.map(({ name }) => name),
          1,
        )} down`;
  };
  return nodes.map((node) =>
    node.response?.cluster ? { ...node, disagreement: differenceOf(node.response.cluster) } : node,
  );
}

function shard(master: Node, nodes: readonly Node[], masters: readonly Node[]): Omit<Group, 'name'> {
  const electsAlone = [master, ...nodes].some(({ info }) => info.get('cluster_shard_elections') === '1');
  const isDurable = [master, ...nodes].some(({ info }) => info.has('durable_state'));
  const replicas = nodes.map((replica): Candidate => {
    const preferredZone = settingOf(replica, 'cluster-preferred-zone') ?? '';
    const candidate = candidateOf(replica, [master, ...nodes], { priority: 1, preferredZone });
    if (replica.response !== null || !isDurable) return candidate;
    // Assume that the replica is in sync, because nothing is known against it. The election reports that as a doubt.
    return { ...candidate, facts: { ...candidate.facts, durable: { isMember: true, historyTerm: null } } };
  });
  // The settings of the replica decide when it asks for votes.
  const deciding = replicas.find(({ response }) => response !== null) ?? master;
  const replicaTimeoutMs = numberSetting(deciding, 'cluster-node-timeout') ?? CLUSTER_DEFAULTS.nodeTimeoutMs;
  const agreedMs = electsAlone ? replicaTimeoutMs : agreementMs(master, masters, replicaTimeoutMs);
  // The replicas of a durable shard do not wait long for the masters to agree.
  const timeoutMs = isDurable ? Math.min(agreedMs, replicaTimeoutMs + DURABLE_AGREEMENT_MS) : agreedMs;
  const isFast = settingOf(deciding, 'cluster-election-delay') === 'fast';
  const failoverMs = FAILOVER_MS[isFast ? 'fast' : isVedette(deciding) ? 'vedette' : 'stock'];
  return {
    master,
    replicas,
    // Each replica has a limit of its own for the age of its link.
    limits: limitsOf([master, ...nodes]),
    outage: master.info.get('cluster_state') === 'fail' ? 'it replies CLUSTERDOWN' : undefined,
    electors: electsAlone ? 'servers' : 'masters',
    voters: electsAlone ? [master, ...replicas] : masters,
    suspicion: master.isSuspected ? 'most voters do not reach it' : undefined,
    takesMs: timeoutMs + failoverMs,
    takesAfterExitMs:
      failoverMs + (settingOf(deciding, 'cluster-down-when-refused') === 'yes' ? 0 : timeoutMs),
  };
}

/** The time after which a majority of the masters suspects a dead one. Each has a timeout of its own. */
function agreementMs(master: Node, voters: readonly Node[], fallbackMs: number): number {
  const times = voters
    .filter((voter) => voter !== master && voter.isAlive)
    .map((voter) => numberSetting(voter, 'cluster-node-timeout') ?? fallbackMs);
  return times.sort((a, b) => a - b).at(majorityOf(voters.length) - 1) ?? fallbackMs;
}
