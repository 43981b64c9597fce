/**
 * Creates a cluster of empty nodes by commands, like `--cluster create` but without its pauses. Each node is
 * introduced to every other one, so that nothing waits for gossip. A node drops a handshake that takes longer than
 * the node timeout, which can happen on a busy machine. The nodes are then introduced again.
 */
import { ReplyError } from '../../../client/reply.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import type { Platform } from '../../../base/platform/platform.js';
import { memberOf, viewOf } from './cluster-readiness.js';
import type { Member } from '../member.js';
import { waitUntil } from '../wait.js';

/**
 * Interval between two introductions of the same nodes. A handshake takes less time unless the machine is
 * overloaded.
 */
const INTRODUCE_AGAIN_MS = 1000;

export interface ClusterRoles {
  readonly masters: readonly Member[];
  /** Replica `i` follows master `i` modulo the number of masters. */
  readonly replicas: readonly Member[];
}

/** The first and the last slot of each master. */
export function slotRanges(masterCount: number): (readonly [number, number])[] {
  const perMaster = SLOT_COUNT / masterCount;
  return Array.from({ length: masterCount }, (_, index) => [
    Math.round(perMaster * index),
    Math.round(perMaster * (index + 1)) - 1,
  ]);
}

export async function formCluster(
  platform: Platform,
  plan: ClusterRoles,
  remainingMs: () => number,
): Promise<void> {
  const { masters, replicas } = plan;
  const nodes = [...masters, ...replicas];
  const ranges = slotRanges(masters.length);
  await Promise.all([
    ...ranges.map(([first, last], index) =>
      masters[index].call('CLUSTER', 'ADDSLOTSRANGE', String(first), String(last)),
    ),
    // Different epochs from the start, so that the masters need not resolve a collision.
    ...nodes.map((node, index) => node.call('CLUSTER', 'SET-CONFIG-EPOCH', String(index + 1))),
  ]);
  await introduceAll(platform, nodes, remainingMs);
  await Promise.all(
    replicas.map(async (replica, index) => {
      const masterId = String(await masters[index % masters.length]!.call('CLUSTER', 'MYID'));
      await waitUntil(platform, remainingMs(), () => replicationRefusal(replica, masterId));
    }),
  );
}

type Pair = readonly [Member, Member];

/** Resolves when each node knows every other one. */
export async function introduceAll(
  platform: Pick<Platform, 'timers' | 'clock'>,
  nodes: readonly Member[],
  remainingMs: () => number,
): Promise<void> {
  let introducedAtMs = -Infinity;
  let introduced: readonly Pair[] = [];
  let maxConcurrent = Infinity;
  await waitUntil(platform, remainingMs(), async () => {
    const known = await Promise.all(nodes.map((node) => knownTo(node, nodes)));
    const unknownNodes = nodes.flatMap((node, index) =>
      nodes
        .slice(index + 1)
        .filter((other) => !known[index]!.has(other) || !known[nodes.indexOf(other)]!.has(node))
        .map((other): Pair => [node, other]),
    );
    const [first] = unknownNodes;
    if (first === undefined) return null;
    const nowMs = platform.clock.monotonicMs();
    const hasFailed = introduced.some(([a, b]) => unknownNodes.some(([c, d]) => a === c && b === d));
    if (!hasFailed || nowMs - introducedAtMs >= INTRODUCE_AGAIN_MS) {
      // An overloaded machine may complete a few handshakes in time but not all concurrently, especially with TLS.
      if (hasFailed) maxConcurrent = Math.max(1, Math.floor(introduced.length / 2));
      introducedAtMs = nowMs;
      introduced = unknownNodes.slice(0, maxConcurrent);
      await Promise.all(introduced.map(([node, other]) => meet(node, other)));
    }
    return `${first[0].name} and ${first[1].name} do not know each other`;
  });
}

/** The nodes whose handshake with this node has ended. */
async function knownTo(node: Member, nodes: readonly Member[]): Promise<ReadonlySet<Member>> {
  const view = await viewOf(node);
  const members = view.filter(({ flags }) => !flags.has('handshake'));
  return new Set(members.flatMap((seen) => memberOf(nodes, seen) ?? []));
}

async function meet(node: Member, other: Member): Promise<void> {
  const { host, port } = other.announced;
  await node.call('CLUSTER', 'MEET', host, String(port));
}

/** Makes the node a replica; returns the error if it refuses. A node refuses until it has learned that the target is a master. */
async function replicationRefusal(replica: Member, masterId: string): Promise<string | null> {
  try {
    await replica.call('CLUSTER', 'REPLICATE', masterId);
    return null;
  } catch (error) {
    if (error instanceof ReplyError) return `${replica.name}: ${error.message}`;
    throw error;
  }
}
