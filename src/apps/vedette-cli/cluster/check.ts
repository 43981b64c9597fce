/**
 * Checks a cluster step by step: whether the nodes agree, and whether slots are open, uncovered or owned by several
 * nodes. `fix` runs the same checks with repairs.
 */
import { SlotSet } from '../../../cluster/view/slots.js';
import { nodesAgree } from './slot-config-agreement.js';
import type { Cluster } from './cluster.js';
import type { ClusterNode } from './node.js';
import type { ClusterSession } from './session.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';

/** The number of pending requests about slots to one node. */
const MAX_REQUESTS_IN_FLIGHT = 512;

/** Each repair resolves to whether it succeeded. */
export interface Repairs {
  openSlot(slot: number): Promise<boolean>;
  uncoveredSlots(slots: readonly number[]): Promise<boolean>;
  multipleOwners(slot: number, owners: readonly ClusterNode[]): Promise<boolean>;
}

export interface CheckOutcome {
  /** True if there are no problems left after the repairs. */
  readonly isHealthy: boolean;
  /** The problems that the check found, before repairs. */
  readonly problems: readonly string[];
}

export interface CheckOptions {
  /** Omits the list of nodes. */
  readonly isQuiet?: boolean;
  readonly repairs?: Repairs;
}

export async function checkCluster(
  session: ClusterSession,
  cluster: Cluster,
  { isQuiet = false, repairs }: CheckOptions = {},
): Promise<CheckOutcome> {
  const { report, options } = session;
  const problems: string[] = [];
  const problem = (text: string): void => {
    problems.push(text);
    report.error(text);
  };
  report.info(`>>> Performing Cluster Check (using node ${cluster.nodes[0]!.address})`);
  if (!isQuiet) for (const node of cluster.nodes) report.line(node.describe());

  const agree = await nodesAgree(cluster.nodes);
  let isHealthy = agree;
  if (agree) report.ok('[OK] All nodes agree about slots configuration.');
  else problem("[ERR] Nodes don't agree about configuration!");

  report.info('>>> Check for open slots...');
  const openSlots = findOpenSlots(cluster, problem);
  if (openSlots.length > 0) {
    report.error(`[WARNING] The following slots are open: ${openSlots}.`);
    isHealthy = repairs !== undefined;
    for (const slot of repairs === undefined ? [] : openSlots) {
      isHealthy = await repairs!.openSlot(slot);
      if (!isHealthy) break;
    }
  }

  report.info('>>> Check slots coverage...');
  const uncovered = findUncoveredSlots(cluster);
  if (uncovered.length === 0) {
    report.ok(`[OK] All ${SLOT_COUNT} slots covered.`);
  } else {
    problem(`[ERR] Not all ${SLOT_COUNT} slots are covered by nodes.\n`);
    isHealthy = repairs !== undefined && (await repairs.uncoveredSlots(uncovered));
  }

  if (options.searchMultipleOwners) {
    report.info('>>> Check for multiple slot owners...');
    const owned = await findMultipleOwners(cluster);
    let left = owned.size;
    for (const [slot, owners] of owned) {
      report.error(`[WARNING] Slot ${slot} has ${owners.length} owners:`);
      for (const owner of owners) report.error(`    ${owner.address}`);
      isHealthy = repairs !== undefined && (await repairs.multipleOwners(slot, owners));
      if (isHealthy) left--;
      else if (repairs !== undefined) {
        report.error(`Failed to fix multiple owners for slot ${slot}`);
        break;
      }
    }
    if (left === 0) report.ok('[OK] No multiple owners found.');
  }
  return { isHealthy, problems };
}

function findOpenSlots(cluster: Cluster, problem: (text: string) => void): number[] {
  const open = new SlotSet();
  for (const node of cluster.nodes) {
    for (const state of ['migrating', 'importing'] as const) {
      const slots = [...node[state].keys()];
      if (slots.length === 0) continue;
      problem(`[WARNING] Node ${node.address} has slots in ${state} state ${slots}.`);
      for (const slot of slots) open.add(slot);
    }
  }
  return [...open];
}

function findUncoveredSlots(cluster: Cluster): number[] {
  const all = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);
  return all.filter((slot) => !cluster.nodes.some((node) => node.slots.has(slot)));
}

/** A master that has keys of a slot counts as an owner as well. */
async function findMultipleOwners(cluster: Cluster): Promise<Map<number, ClusterNode[]>> {
  const { masters } = cluster;
  const all = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);
  const counts = await Promise.all(masters.map((node) => countKeys(node, all)));
  const found = new Map<number, ClusterNode[]>();
  for (const slot of all) {
    const owners = masters.filter((node, index) => node.slots.has(slot) || counts[index]!.get(slot)! > 0);
    if (owners.length > 1) found.set(slot, owners);
  }
  return found;
}

export async function countKeys(
  node: ClusterNode,
  slots: readonly number[],
  batchSize = MAX_REQUESTS_IN_FLIGHT,
): Promise<Map<number, number>> {
  const counts = new Map<number, number>();
  for (let start = 0; start < slots.length; start += batchSize) {
    const some = slots.slice(start, start + batchSize);
    const replies = await Promise.all(some.map((slot) => node.keyCountInSlot(slot)));
    for (const [index, slot] of some.entries()) counts.set(slot, replies[index]!);
  }
  return counts;
}
