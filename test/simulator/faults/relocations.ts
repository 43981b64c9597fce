/** Replaces the machine of a data server by one at a new address. Nothing ever answers at the former address again. */
import { groupOf } from '../plan/server-names.js';
import { isIndispensable, serversIn, spareReplicas } from '../run/groups.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Undo } from './fault.js';

export class Relocations {
  private readonly goneIds = new Set<string>();

  /** @param master returns the name of the server that the operator believes to be the master */
  constructor(
    private readonly scene: Scene,
    private readonly master: () => string | null,
    private readonly start: (member: SimulatedMember) => void,
  ) {}

  /** Returns null if the group would be left without a way to a master. */
  begin(member: SimulatedMember, keepsDisk: boolean): Undo | null {
    if (!this.mayMove(member, keepsDisk)) return null;
    this.scene.emit('ending', member, keepsDisk ? 'power-loss' : 'replacement');
    if (!keepsDisk) this.recordGone(member);
    if (keepsDisk) member.losePower(false);
    else member.replaceMachine();
    this.scene.world.virtualWorld.changeAddress(member.name);
    // The end of another fault can start the server earlier.
    member.appendConfiguration([this.joiningLine(member)]);
    return () => {
      member.appendConfiguration([this.joiningLine(member)]);
      this.start(member);
    };
  }

  private recordGone(member: SimulatedMember): void {
    this.scene.losses?.recordAddressGone(member);
    if (member.dataService !== null) this.goneIds.add(member.dataService.replication.group.memberId);
  }

  private mayMove(member: SimulatedMember, keepsDisk: boolean): boolean {
    const { scene } = this;
    // A durable group that needs all of its servers cannot agree on a new member without the lost one.
    const lacksSpare = spareReplicas(scene, member) < 1 || isIndispensable(scene, member, this.goneIds);
    if (!keepsDisk && scene.losses !== null && lacksSpare) return false;
    // Cluster nodes tell each other their addresses. Any other master is found only through a successor.
    if (scene.plan.kind === 'cluster') return true;
    const isMaster = member.dataService?.replication.asReplica === null || member.name === this.master();
    return !isMaster || (!keepsDisk && scene.mode.isOn);
  }

  private joiningLine(member: SimulatedMember): string {
    if (this.scene.plan.kind === 'cluster') return `cluster-announce-ip ${member.address}`;
    const others = serversIn(this.scene, groupOf(member.name)).filter((each) => each !== member);
    const master = others.find(({ name }) => name === this.master()) ?? others[0];
    return `replicaof ${this.scene.world.hostOf(master.name)} ${master.port}`;
  }
}
