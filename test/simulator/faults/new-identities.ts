/**
 * A cluster node loses its disk with nodes.conf, and comes back at its address as a new node. The operator lets it join only
 * when a replica has taken over by itself.
 */
import type { ClusterView } from '../../../src/cluster/view/cluster-view.js';
import type { NodeId } from '../../../src/failover/node-ids.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Undo } from './fault.js';

interface FormerNode {
  readonly id: NodeId;
  readonly shardId: string;
}

export class NewIdentities {
  private readonly joining = new Map<SimulatedMember, FormerNode>();

  constructor(
    private readonly scene: Scene,
    private readonly start: (member: SimulatedMember) => void,
  ) {}

  begin(member: SimulatedMember, returnMs: number): Undo | null {
    const myself = viewOf(member)?.myself;
    if (myself === undefined) return null;
    const { virtualWorld } = this.scene.world;
    this.scene.emit('ending', member, 'replacement');
    member.replaceMachine(false);
    virtualWorld.scheduleAt(virtualWorld.nowMs + returnMs, null, () => this.start(member));
    return () => this.joining.set(member, { id: myself.id, shardId: myself.shardId });
  }

  /** Takes the operator's next steps. */
  repair(): void {
    for (const [member, former] of this.joining) if (this.join(member, former)) this.joining.delete(member);
  }

  /** Returns true when nothing is left to do. */
  private join(member: SimulatedMember, former: FormerNode): boolean {
    const { world } = this.scene;
    const send = ({ name }: SimulatedMember, ...args: (string | number)[]): void =>
      world.send(name, ['CLUSTER', ...args], () => undefined);
    const view = viewOf(member);
    const successor = world.members.find((each) => {
      const myself = viewOf(each)?.myself;
      return myself?.shardId === former.shardId && myself.slots.size > 0;
    });
    const master = successor === undefined ? undefined : viewOf(successor)?.myself;
    if (view === undefined || successor === undefined || master === undefined) return false;
    this.scene.emit('repaired', 'step for a node with a new id', member.name);
    const knowing = world.members.filter((each) => viewOf(each)?.find(former.id) !== undefined);
    for (const each of knowing) send(each, 'FORGET', former.id);
    if (view.find(master.id) === undefined) send(member, 'MEET', successor.address, successor.port);
    else if (view.myself.isMaster) send(member, 'REPLICATE', master.id);
    return knowing.length === 0 && !view.myself.isMaster;
  }
}

function viewOf({ dataService }: SimulatedMember): ClusterView | undefined {
  return dataService?.cluster?.view;
}
