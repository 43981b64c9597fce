/** The roles in a cluster. The master of a key is the running node that claims its slot with the greatest epoch. */
import type { NodeView } from '../../../client/cluster-nodes.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import { slotRanges } from '../cluster/cluster-formation.js';
import { clusterInfo, clusterProblem, memberOf, viewOf } from '../cluster/cluster-readiness.js';
import type { ClusterTopology } from '../cluster/cluster-topology.js';
import { agreedConfiguration } from '../cluster/cluster-view.js';
import { acknowledgingProblem, membershipProblem } from '../durability.js';
import { LabError } from '../errors.js';
import type { Member } from '../member.js';
import { lagOf } from './replica-lag.js';
import { flushMasters, running, type Roles } from './roles.js';

export class NodeRoles implements Roles {
  /** The recorded owner of each initial master's first slot. */
  private readonly owners = new Map<number, Member>();

  constructor(private readonly inner: ClusterTopology) {
    const { firstMasters } = inner;
    for (const [index, [slot]] of slotRanges(firstMasters.length).entries())
      this.owners.set(slot, firstMasters[index]!);
  }

  async master(key: string): Promise<Member> {
    const owner = await this.inner.ownerOf(keySlot(bytesFromText(key)));
    if (owner === null) throw new LabError('NOT_READY', `No running node serves the key '${key}'`);
    return owner;
  }

  async masters(): Promise<readonly Member[]> {
    const owners = await Promise.all([...this.owners.keys()].map((slot) => this.inner.ownerOf(slot)));
    return this.inner.nodes.filter((node) => owners.includes(node));
  }

  replicasOf(master: Member): Promise<readonly Member[]> {
    return this.inner.replicasOf(master);
  }

  async successor(): Promise<Member | string> {
    let successor: Member | null = null;
    for (const [slot, before] of this.owners) {
      const owner = await this.inner.ownerOf(slot);
      if (owner !== null && owner !== before) successor = owner;
    }
    if (successor === null) return 'every slot is where it was';
    return (await this.majorityStateProblem()) ?? (await acknowledgingProblem(successor)) ?? successor;
  }

  async requestSwitchover(master: Member): Promise<void> {
    const [replica] = running(await this.replicasOf(master));
    if (replica === undefined) throw new LabError('WRONG_STATE', `${master.name} has no running replica`);
    await replica.call('CLUSTER', 'FAILOVER');
  }

  flush(): Promise<void> {
    return flushMasters(this.inner.firstMasters);
  }

  async recordMasters(): Promise<void> {
    for (const slot of this.owners.keys()) {
      const owner = await this.inner.ownerOf(slot);
      if (owner !== null) this.owners.set(slot, owner);
    }
  }

  async initialRolesProblem(): Promise<string | null> {
    const { inner } = this;
    const ranges = slotRanges(inner.firstMasters.length);
    for (const [index, [slot]] of ranges.entries()) {
      if ((await inner.ownerOf(slot)) !== inner.firstMasters[index]) return `slot ${slot} has moved`;
    }
    return clusterProblem(inner.nodes, inner.firstMasters.length);
  }

  async convergenceProblem(): Promise<string | null> {
    const nodes = this.running;
    const views = await Promise.all(nodes.map(viewOf));
    const states = await Promise.all(nodes.map((node) => clusterInfo(node, 'cluster_state')));
    for (const [index, view] of views.entries()) {
      const { name } = nodes[index]!;
      if (states[index] !== 'ok') return `${name} reports the cluster state ${states[index]}`;
      if (agreedConfiguration(view) !== agreedConfiguration(views[0]!)) {
        return `${name} and ${nodes[0]!.name} do not agree about the configuration`;
      }
      const unhealthy = nodes.find((node) => !isHealthy(view, node));
      if (unhealthy !== undefined) return `${name} does not see ${unhealthy.name} healthy`;
    }
    if (views[0] === undefined) return null;
    return (await this.lagIn(views[0])) ?? membershipProblem(nodes);
  }

  /** Checks that every running replica has all data of its master. */
  private async lagIn(view: readonly NodeView[]): Promise<string | null> {
    for (const seen of view.filter(({ masterId }) => masterId !== null)) {
      const replica = memberOf(this.running, seen);
      const master = view.find(({ id }) => id === seen.masterId);
      const masterNode = master === undefined ? undefined : memberOf(this.running, master);
      if (replica === undefined || masterNode === undefined) continue;
      const lag = await lagOf(masterNode, replica);
      if (lag !== null) return lag;
    }
    return null;
  }

  /** Null if most running nodes report a working cluster. */
  private async majorityStateProblem(): Promise<string | null> {
    const states = await Promise.all(this.running.map((node) => clusterInfo(node, 'cluster_state')));
    const working = states.filter((state) => state === 'ok').length;
    return working >= majorityOf(states.length)
      ? null
      : `${working} of ${states.length} nodes report a working cluster`;
  }

  private get running(): Member[] {
    return running(this.inner.nodes);
  }
}

function isHealthy(view: readonly NodeView[], node: Member): boolean {
  const seen = view.find((candidate) => memberOf([node], candidate) !== undefined);
  if (seen === undefined || !seen.isConnected) return false;
  return !['fail', 'fail?', 'handshake', 'noaddr'].some((flag) => seen.flags.has(flag));
}
