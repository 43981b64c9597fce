/** Checks whether all nodes agree on the owners of the slots, and waits until they do. */
import type { NodeView } from '../../../client/cluster-nodes.js';
import { infoFields } from '../../../client/info.js';
import { delay } from '../../../base/platform/delay.js';
import { NodeReplyError } from './errors.js';
import type { ClusterNode } from './node.js';
import type { ClusterSession } from './session.js';

const POLL_INTERVAL_MS = 100;
/** The interval between two dots is one second, as in redis-cli. */
const POLLS_PER_DOT = 10;
/** After this time, plus an allowance for each node, the program prints which nodes may be unreachable. */
const WARNING_AFTER_SECONDS = 20;
const WARNING_PER_NODE_SECONDS = 0.15;
/** After a change, the nodes agree within one or two rounds of gossip. */
const SETTLE_LIMIT_MS = 5000;
const SERVING_LIMIT_MS = 15_000;

export async function nodesAgree(nodes: readonly ClusterNode[]): Promise<boolean> {
  if (nodes.length <= 1) return true;
  const signatures = await Promise.all(
    nodes.map(async (node) => {
      try {
        return configurationSignature(await node.views());
      } catch (error) {
        if (error instanceof NodeReplyError) return '';
        throw error;
      }
    }),
  );
  return signatures[0] !== '' && new Set(signatures).size === 1;
}

/** Waits without a time limit. Prints a dot every second, and from time to time the nodes that may be unreachable. */
export async function waitForJoin(session: ClusterSession, nodes: readonly ClusterNode[]): Promise<void> {
  const { report } = session;
  report.line('Waiting for the cluster to join');
  const suspicionAfterDots = WARNING_AFTER_SECONDS + Math.floor(nodes.length * WARNING_PER_NODE_SECONDS);
  for (let polls = 0, dots = 0; !(await nodesAgree(nodes)); polls++) {
    if (polls % POLLS_PER_DOT === 0) {
      report.text('.');
      if (++dots > suspicionAfterDots) {
        await reportBrokenLinks(session, nodes);
        dots = 0;
      }
    }
    await delay(session.platform.timers, POLL_INTERVAL_MS);
  }
  report.line();
}

/** Waits after a change, so that later commands see a consistent cluster. Returns false after a timeout. */
export function waitForAgreement(session: ClusterSession, nodes: readonly ClusterNode[]): Promise<boolean> {
  return waitFor(session, SETTLE_LIMIT_MS, () => nodesAgree(nodes));
}

/**
 * Waits until every node serves keys. A new master refuses keys for up to 5 seconds even if all nodes agree: it
 * waits, as after a partition, in case it receives a newer configuration. Returns false after a timeout.
 */
export function waitUntilServing(session: ClusterSession, nodes: readonly ClusterNode[]): Promise<boolean> {
  return waitFor(session, SERVING_LIMIT_MS, async () => {
    const states = await Promise.all(nodes.map((node) => node.call('CLUSTER', 'INFO')));
    return states.every((state) => infoFields(state).get('cluster_state') === 'ok');
  });
}

/** Waits until the CLUSTER NODES of every node meets a condition. @returns false after a timeout */
export function waitUntilAllSee(
  session: ClusterSession,
  nodes: readonly ClusterNode[],
  isSeen: (views: readonly NodeView[]) => boolean,
): Promise<boolean> {
  return waitFor(session, SETTLE_LIMIT_MS, async () => {
    const replies = await Promise.all(nodes.map((node) => node.views()));
    return replies.every(isSeen);
  });
}

/** The owners of the slots as text, equal for nodes that agree. Open slots are ignored. */
export function configurationSignature(views: readonly NodeView[]): string {
  return views
    .filter(({ slots }) => slots.length > 0)
    .map(({ id, slots }) => `${id}:${slots}`)
    .sort()
    .join('|');
}

async function waitFor(
  session: ClusterSession,
  limitMs: number,
  condition: () => Promise<boolean>,
): Promise<boolean> {
  const startMs = session.platform.clock.monotonicMs();
  while (!(await condition())) {
    if (session.platform.clock.monotonicMs() - startMs > limitMs) return false;
    await delay(session.platform.timers, POLL_INTERVAL_MS);
  }
  return true;
}

/** Reports broken cluster bus links. The usual cause is a firewall that allows the client ports but not the bus ports. */
async function reportBrokenLinks({ report }: ClusterSession, nodes: readonly ClusterNode[]): Promise<void> {
  const broken = new Map<string, { view: NodeView; from: string[] }>();
  for (const node of nodes) {
    for (const view of await node.views()) {
      const isBroken = !view.isConnected || view.flags.has('handshake');
      if (!isBroken || view.flags.has('myself')) continue;
      const key = `${view.address?.host}:${view.address?.port}@${view.busPort}`;
      broken.getOrInsert(key, { view, from: [] }).from.push(node.address);
    }
  }
  if (broken.size === 0) return;
  report.line();
  report.error(`Warning: ${broken.size} node(s) may be unreachable`);
  for (const { view, from } of broken.values()) {
    const { host, port } = view.address ?? { host: '', port: 0 };
    const what =
      view.busPort > 0
        ? `The port ${view.busPort} of node ${host} may be unreachable from:`
        : `Node ${host}:${port} may be unreachable from:`;
    report.error(` - ${what}`);
    for (const address of from) report.error(`   ${address}`);
    report.error('Cluster bus ports must be reachable by every node.');
    report.error('Remember that cluster bus ports are different from standard instance ports.');
  }
}
