/** The options `--durable`, `--fast` and `--guards` of `vedette up`. */
import { acknowledgementsFor } from '../../topologies/durability.js';
import type { TopologySettings } from '../../topologies/topology.js';
import type { UpFlags } from './up-plan.js';

/**
 * The failover settings of the topology. Without an option, a saved topology keeps its own setting.
 * @param groupSize the number of servers in a group: the master and its replicas
 * @throws RangeError if a group of this size cannot have the settings
 */
export function failoverSettingsFrom(
  { durable, fast, guards, engine }: Pick<UpFlags, 'durable' | 'fast' | 'guards' | 'engine'>,
  groupSize: number,
): Pick<TopologySettings, 'isDurable' | 'isFast' | 'hasGuards'> {
  if (fast === true && engine !== 'vedette')
    throw new RangeError("--fast needs Vedette's servers: stock Redis has no such setting");
  if (guards === true && engine !== 'vedette')
    throw new RangeError("--guards needs Vedette's servers: stock Redis has no such setting");
  const common = { isFast: fast ?? false, hasGuards: guards ?? false };
  if (durable !== true) return common;
  if (engine !== 'vedette')
    throw new RangeError('--durable needs the servers of Vedette: stock Redis has no such mode');
  // Checks the number of replicas before anything starts.
  acknowledgementsFor(groupSize);
  return { isDurable: true, ...common };
}
