/** Chooses the policy of a server. CONFIG SET can change the choice between two events. */
import type { Policy } from '../election-policy.js';
import type { MachineView } from '../machine-view.js';
import type { ServerFacts } from '../server-facts.js';
import { SentinelDirectedPolicy } from './sentinel-directed-policy.js';
import { SelfElectingPolicy } from './self-electing-policy.js';
import { ShardPolicy } from './shard-policy.js';

export function policiesOf(machine: MachineView): (facts: ServerFacts) => Policy {
  const [listed, directed, shard] = [
    new SelfElectingPolicy(machine),
    new SentinelDirectedPolicy(machine),
    new ShardPolicy(machine),
  ];
  return ({ isClusterNode, electsInShard, electionTimeoutMs }) =>
    isClusterNode && !electsInShard ? shard : electionTimeoutMs > 0 ? listed : directed;
}
