/** Chooses the policy of a server. CONFIG SET can change the choice between two events. */
import type { Core, Policy } from '../policy.js';
import type { ServerFacts } from '../steps.js';
import { DirectedPolicy } from './directed.js';
import { ListedPolicy } from './listed.js';
import { ShardPolicy } from './shard.js';

export function policiesOf(core: Core): (facts: ServerFacts) => Policy {
  const [listed, directed, shard] = [new ListedPolicy(core), new DirectedPolicy(core), new ShardPolicy(core)];
  return ({ isClusterNode, electsInShard, electionTimeoutMs }) =>
    isClusterNode && !electsInShard ? shard : electionTimeoutMs > 0 ? listed : directed;
}
