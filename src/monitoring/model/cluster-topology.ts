/** Puts the views of all nodes of a cluster together. Pure. */
import { formatAddress } from '../../client/address.js';
import { rangesOf, type NodeView } from '../../client/cluster-nodes.js';
import { SLOT_COUNT } from '../../resp/key-slot.js';
import { listed } from '../format.js';
import type { Answer, ClusterView, Readings } from '../reading/reading.js';
import { replicaFacts } from './replica-facts.js';
import {
  answersById,
  commonest,
  compareAddresses,
  isVedette,
  majorityOf,
  numberSetting,
  settingOf,
  type Candidate,
  type Group,
  type Server,
  type Topology,
} from './topology.js';

/** The time from the end of `cluster-node-timeout` to the first write, as `vedette compare` measures it. */
const FAILOVER_MS = { fast: 100, vedette: 1000, stock: 1700 };
const DEFAULTS = { nodeTimeoutMs: 15_000, validityFactor: 10, pingSeconds: 10 };
const NO_OWNER = -1;

interface Node extends Server {
  /** Its own line in CLUSTER NODES. If it does not answer, its line at another node. */
  readonly line: NodeView;
}

export function clusterTopology(readings: Readings): Topology {
  const known = nodesIn(readings);
  const { ranges, uncovered } = slotOwners(known);
  const nodes = withDisagreements(known, ranges);
  const masters = nodes.filter(({ id }) => ranges.has(id));
  const firstSlot = ({ id }: Node): number => parseInt(ranges.get(id)![0]);
  masters.sort((a, b) => firstSlot(a) - firstSlot(b));
  const working = masters.filter(({ isAlive, isSuspected }) => isAlive && !isSuspected);
  const groups = masters.map((master) => {
    const [first, ...further] = ranges.get(master.id)!;
    const votes = {
      known: masters.length,
      working: working.length - Number(working.includes(master)),
      needed: majorityOf(masters.length),
    };
    const replicas = nodes.filter(({ line }) => line.masterId === master.id);
    return {
      name: further.length === 0 ? first : `${first}+${further.length}`,
      voters: masters,
      votes,
      ...shard(master, replicas),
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

function nodesIn({ byAddress }: Readings): Node[] {
  const answering = answersById(byAddress.values());
  // The newest views come first.
  const answers = [...answering.values()].map(({ answer }) => answer).sort((a, b) => b.atMs - a.atMs);
  const views = answers.map(({ cluster }) => cluster!);
  const usualOwners = commonest(views.map(({ owners }) => owners));
  const lines = new Map<string, NodeView>();
  const suspicions = new Map<string, number>();
  for (const view of views.toSorted(
    (a, b) => Number(b.owners === usualOwners) - Number(a.owners === usualOwners),
  )) {
    for (const line of view.nodes.values()) if (!lines.has(line.id)) lines.set(line.id, line);
    for (const { id } of view.suspects) suspicions.set(id, (suspicions.get(id) ?? 0) + 1);
  }
  const nodes = [...lines.values()].map((known): Node => {
    const { id } = known;
    const own = answering.get(id);
    const answer = own?.answer ?? null;
    const line = answer?.cluster?.myself ?? known;
    const announced = known.address ?? line.address;
    const address = announced === null ? (own?.address ?? `${id.slice(0, 8)}:0`) : formatAddress(announced);
    const reading = byAddress.get(address);
    const isReplaced = answer === null && reading?.problem !== undefined && reading.problem === null;
    const text = announced === null ? 'its address is not known' : 'another node has its address';
    const hasNoAddress = answer === null && (announced === null || isReplaced);
    const problem = hasNoAddress
      ? { kind: 'unexpected' as const, text, sinceMs: 0 }
      : (reading?.problem ?? null);
    const suspecting = suspicions.get(id) ?? 0;
    // A node that hangs keeps its connections, so the links of the others prove nothing.
    const mayRun = !hasNoAddress && problem?.kind !== 'silent' && suspecting === 0;
    return {
      address,
      id,
      line,
      answer,
      lastAnswer: answer ?? (hasNoAddress ? null : (reading?.lastAnswer ?? null)),
      problem,
      isAlive: answer !== null || (mayRun && isLinked(id, answers, problem?.sinceMs ?? 0)),
      isSuspected: suspecting >= majorityOf(views.length - Number(answer !== null)),
      epoch: line.configEpoch,
      disagreement: null,
      info: answer?.info ?? new Map(),
    };
  });
  return nodes.sort((a, b) => compareAddresses(a.address, b.address));
}

/** Whether the first node that has answered since then has a link to this one. */
function isLinked(id: string, answers: readonly Answer[], sinceMs: number): boolean {
  const witness = answers.find(({ atMs, cluster }) => atMs >= sinceMs && cluster!.nodes.has(id));
  return witness?.cluster!.nodes.get(id)!.isConnected === true;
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
    (id === undefined ? uncovered : ranges.get(id)!).push(
      first === last ? String(first) : `${first}-${last}`,
    );
  }
  return { ranges, uncovered };
}

function withDisagreements(nodes: readonly Node[], ranges: ReadonlyMap<string, readonly string[]>): Node[] {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const usualOwners = commonest(nodes.flatMap(({ answer }) => answer?.cluster?.owners ?? []));
  const differenceOf = ({ myself, owners, suspects }: ClusterView): string | null => {
    if (myself.slots.length > 0 && !ranges.has(myself.id))
      return 'claims slots that another master has taken';
    if (owners !== usualOwners) return 'knows other owners of the slots';
    const wronged = suspects
      .flatMap(({ id }) => byId.get(id) ?? [])
      .filter((node) => node.answer && !node.isSuspected);
    return wronged.length === 0
      ? null
      : `holds ${listed(
          wronged.map(({ address }) => address),
          1,
        )} to be down`;
  };
  return nodes.map((node) =>
    node.answer?.cluster ? { ...node, disagreement: differenceOf(node.answer.cluster) } : node,
  );
}

function shard(master: Node, nodes: readonly Node[]): Omit<Group, 'name' | 'voters' | 'votes'> {
  const replicas = nodes.map((replica): Candidate => {
    const preferredZone = settingOf(replica, 'cluster-preferred-zone') ?? '';
    const facts = replicaFacts(replica, master, { priority: 1, preferredZone });
    const refusal = replica.line.flags.has('nofailover') ? 'cluster-replica-no-failover is set' : null;
    return { ...replica, facts: { ...facts, promotionRefused: refusal ?? facts.promotionRefused } };
  });
  // The settings of the replica decide when it asks for votes.
  const deciding = replicas.find(({ answer }) => answer !== null) ?? master;
  const timeoutMs = numberSetting(deciding, 'cluster-node-timeout') ?? DEFAULTS.nodeTimeoutMs;
  const factor = numberSetting(deciding, 'cluster-replica-validity-factor') ?? DEFAULTS.validityFactor;
  const pingMs = 1000 * (numberSetting(deciding, 'repl-ping-replica-period') ?? DEFAULTS.pingSeconds);
  const isFast = settingOf(deciding, 'cluster-election-delay') === 'fast';
  const failoverMs = FAILOVER_MS[isFast ? 'fast' : isVedette(deciding) ? 'vedette' : 'stock'];
  const isUnlimited = factor === 0 || deciding.info.get('empty_master') === 'refused';
  return {
    master,
    replicas,
    limits: {
      maxSilentMs: Infinity,
      maxInfoAgeMs: Infinity,
      maxMasterLinkDownMs: isUnlimited ? Infinity : pingMs + timeoutMs * (factor + 1),
      membersOnly: [master, ...replicas].some(({ info }) => info.has('durable_state')),
    },
    outage: master.info.get('cluster_state') === 'fail' ? 'it replies CLUSTERDOWN' : null,
    obstacle: null,
    takesMs: timeoutMs + failoverMs,
    takesAfterExitMs:
      failoverMs + (settingOf(deciding, 'cluster-down-when-refused') === 'yes' ? 0 : timeoutMs),
  };
}
