/** Rules about the cluster bus, `nodes.conf`, and the views of the nodes. */
import { enumerated } from '../../../../base/text/format.js';
import { majorityOf } from '../../../../failover/voting/vote-count.js';
import { advice } from '../advice/step.js';
import { busLink } from '../facts/links.js';
import { fact } from '../facts/observed-fact.js';
import { allServers, hasAddress, numberSetting, serversOf, settingOf, type Server } from '../topology.js';
import { keyCount } from '../write-availability.js';
import type { AssessmentContext, Explanations } from './rule.js';
import { effectsAt, failoverEffects } from './finding-references.js';

function groupsThatNeed(node: Server, { groups }: AssessmentContext): AssessmentContext['groups'] {
  return groups.filter((group) => serversOf(group).includes(node) || group.voters.includes(node));
}

export function* blockedBuses(context: AssessmentContext): Explanations {
  const nodes = allServers(context.topology).filter(({ response }) => response !== null);
  const failedLinks = new Map(
    nodes.map((node) => [
      node,
      nodes
        .flatMap((other) => (other === node ? [] : busLink(other, node)))
        .filter(({ value }) => value === false),
    ]),
  );
  const blocked = nodes.filter((node) => failedLinks.get(node)!.length >= majorityOf(nodes.length - 1));
  for (const node of blocked) {
    const port = nodes.find((other) => other !== node)?.response?.cluster?.nodes.get(node.id)?.busPort;
    const isAnnounced = (numberSetting(node, 'cluster-announce-bus-port') ?? 0) > 0;
    const isOddTls = nodes.some(
      (other) => settingOf(other, 'tls-cluster') !== settingOf(node, 'tls-cluster'),
    );
    const suspects = [
      ...(isAnnounced ? ['its cluster-announce-bus-port'] : []),
      ...(isOddTls ? ['its tls-cluster'] : []),
      ...(node.problem === null ? [] : ['its cluster-announce-ip']),
      'the network',
      `the firewall for port ${port}`,
    ];
    yield {
      title: 'Most nodes cannot reach the cluster bus of a running node',
      members: [node.address],
      reason: 'It answers this command at its port for clients.',
      evidence: failedLinks.get(node),
      commands: [advice(`At ${node.address}, check ${enumerated(suspects)}.`)],
      explains: [
        ...effectsAt([node], 'unreachable-address', 'disagreement'),
        ...groupsThatNeed(node, context).flatMap(failoverEffects),
        // A master that is cut off does not reach the others either.
        ...effectsAt(node.info.get('cluster_state') === 'fail' ? [node] : [], 'master-down'),
      ],
    };
  }
}

export function* copiedNodeFiles(node: Server, context: AssessmentContext): Explanations {
  const readings = [...context.readings.byAddress.values()];

  const holders = readings.filter(({ response }) => response?.id === node.id);
  const processes = new Map(holders.map(({ response, address }) => [response?.info.get('run_id'), address]));
  if (processes.size < 2) return;
  yield {
    title: 'Nodes have the same id, as after a copy of nodes.conf',
    members: [...processes.values()],
    reason: 'The others take them for one node whose address changes, so clients can be sent to either.',
    evidence: [
      fact(node, `only one process has the id ${node.id.slice(0, 8)}`, false, 'CLUSTER NODES and INFO'),
    ],
    commands: [
      advice(
        'Find out which one has the right data. Stop the other, and remove its nodes.conf before you add it again.',
      ),
    ],
    explains: [
      ...effectsAt([node], 'unreachable-address', 'disagreement', 'broken-replication'),
      // The other nodes keep a link to only one of two nodes with the same id.
      ...groupsThatNeed(node, context).flatMap(failoverEffects),
    ],
  };
}

/** A node without its nodes.conf has a new id, and the others drop a node's address when another id responds there. */
export function* lostNodeFiles(node: Server, context: AssessmentContext): Explanations {
  if (node.isAlive || (hasAddress(node) && node.problem?.kind !== 'unexpected')) return;
  const group = context.groups.find(({ master }) => master === node);
  const hasCopy = group?.replicas.some(
    ({ response }) => response === null || keyCount(response.info, 'keys') > 0,
  );
  yield {
    title: 'A node has come back with a new id, as without its nodes.conf',
    members: [node.address],
    reason: `The others still wait for the id ${node.id}.`,
    evidence: [
      fact(
        allServers(context.topology).find(({ response }) => response !== null) ?? node,
        `the node ${node.id.slice(0, 8)} has an address`,
        false,
        'CLUSTER NODES',
      ),
    ],
    commands: [
      advice(
        group !== undefined
          ? `That id owns slots. Restart the node with its former directory and cluster-config-file${hasCopy === true ? ', or promote one of its replicas.' : '. No replica has any of their keys.'}`
          : 'Restart the node with its former directory and cluster-config-file, or add it again and run CLUSTER FORGET with that id at every node.',
      ),
    ],
    explains: [],
  };
}

/** Giving all slots to a node that knows no other would create a second cluster. */
export function* isolatedNodes(node: Server, context: AssessmentContext): Explanations {
  const view = node.response?.cluster;
  if (view?.nodes.size !== 1 || view.myself.slots.length > 0) return;
  yield {
    title: 'A node has not joined a cluster',
    members: [node.address],
    reason: 'It knows no other node and has no slots.',
    evidence: [fact(node, `${node.address} knows other nodes`, false, 'CLUSTER NODES')],
    commands: [
      advice(
        'Create the cluster or add the node (docs/cluster.md has the steps). If that hangs, open the port of the cluster bus.',
      ),
    ],
    explains: [
      ...effectsAt([node], 'disagreement'),
      ...(context.groups.length === 0 ? [{ address: null, codes: ['uncovered-slots' as const] }] : []),
    ],
  };
}
