/** `rebalance`: gives every master its share of the slots by weight. */
import { supportsEscapeCodes } from '../../../../base/platform/terminal.js';
import { waitForAgreement, waitUntilServing } from '../slot-config-agreement.js';
import { checkCluster } from '../check.js';
import { Cluster } from '../cluster.js';
import { ClusterManagerError } from '../errors.js';
import { leadingFraction } from '../../number-parsing.js';
import { MoveBar, MoveHashes } from '../move-progress.js';
import { toLowerAscii } from '../../../../base/resp/ascii.js';
import type { ClusterNode } from '../node.js';
import { planRebalance, type Transfer } from '../plan/rebalance-plan.js';
import { planReshard } from '../plan/reshard-plan.js';
import type { ClusterSession } from '../session.js';
import { moveSlots } from '../slot-move-strategy.js';
import { ANY_NODE, readAddress, type Subcommand } from './subcommand.js';

export const rebalance: Subcommand = {
  name: 'rebalance',
  arity: -1,
  synopsis: ANY_NODE,
  options: [
    'weight <node1=w1...nodeN=wN>',
    'use-empty-masters',
    'timeout <arg>',
    'simulate',
    'pipeline <arg>',
    'threshold <arg>',
    'replace',
  ],
  async run(session, args) {
    const { report, options } = session;
    const cluster = await Cluster.load(session, readAddress(args));
    const weights = readWeights(cluster, options.weights);
    const involved = cluster.masters.filter((node) => options.usesEmptyMasters || node.slots.size > 0);
    const { problems } = await checkCluster(session, cluster, { isQuiet: true });
    if (problems.length > 0) {
      report.error('*** Please fix your cluster problems before rebalancing');
      return false;
    }
    const { totalWeight, transfers } = planRebalance(
      involved.map((node) => ({ node, slots: node.slots, weight: weights.get(node) ?? 1 })),
      options.thresholdPercent,
    );
    if (transfers === null) {
      const threshold = options.thresholdPercent.toFixed(2);
      report.warning(`*** No rebalancing needed! All nodes are within the ${threshold}% threshold.`);
      return true;
    }
    report.info(`>>> Rebalancing across ${involved.length} nodes. Total weight = ${totalWeight.toFixed(2)}`);
    if (!options.simulates) await waitUntilServing(session, involved);
    for (const transfer of transfers) await executeTransfer(session, cluster, transfer);
    if (!options.simulates) await waitForAgreement(session, cluster.nodes);
    return true;
  },
};

async function executeTransfer(
  session: ClusterSession,
  cluster: Cluster,
  { source, target, slotCount }: Transfer<ClusterNode>,
): Promise<void> {
  const { report, options, terminal, platform } = session;
  report.line(`Moving ${slotCount} slots from ${source.address} to ${target.address}`);
  const moves = planReshard([source], slotCount).map((planned) => ({ ...planned, target }));
  if (options.simulates) {
    report.line('#'.repeat(moves.length));
    // The next transfers are planned with the result of this one.
    for (const { slot } of moves) {
      source.slots.delete(slot);
      target.slots.add(slot);
    }
    return;
  }
  const progress = supportsEscapeCodes(terminal, platform.processes.environment)
    ? new MoveBar(terminal, platform.clock, moves.length)
    : new MoveHashes(report);
  await moveSlots(session, cluster, moves, progress);
}

/**
 * Parses `<id>=<weight>`. The id may be shortened if it stays unique. The weight of a replica has no effect; it is
 * accepted because a master that has lost its last slot may have become a replica.
 */
function readWeights(cluster: Cluster, args: readonly string[]): Map<ClusterNode, number> {
  const weights = new Map<ClusterNode, number>();
  for (const word of args) {
    const separator = word.indexOf('=');
    if (separator < 0) throw new ClusterManagerError(`*** invalid input ${word}`);
    const prefix = toLowerAscii(word.slice(0, separator));
    const [node, ...others] = cluster.nodes.filter(({ id }) => id.startsWith(prefix));
    if (node === undefined || others.length > 0)
      throw new ClusterManagerError(`*** No such master node ${word.slice(0, separator)}`);
    weights.set(node, leadingFraction(word.slice(separator + 1)));
  }
  return weights;
}
