/** Machines lose power and come back at other addresses, with their disks and their names, as the pods of a cluster do. */
import type { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Fault, Undo } from './fault.js';

export class Renumbering {
  private readonly random: SeededRandom;

  constructor(
    private readonly scene: Scene,
    private readonly start: (member: SimulatedMember) => void,
  ) {
    this.random = scene.world.virtualWorld.randomFor('renumbering');
  }

  /** Members start, and names are corrected, at random moments of the fault. */
  begin({ isSwapped, names, forMs }: Extract<Fault, { kind: 'renumbering' }>): Undo {
    const { scene, random } = this;
    const { virtualWorld, members } = scene.world;
    scene.losses?.recordOutage(members);
    for (const member of members) switchOff(scene, member);
    const former = members.map(({ address }) => address);
    const shift = 1 + random.integer(members.length - 1);
    const steps = members.flatMap((member, index) => {
      virtualWorld.changeAddress(
        member.name,
        isSwapped ? former[(index + shift) % former.length] : undefined,
      );
      const service = virtualWorld.network.names;
      if (names !== 'current') service.set(member.name, names === 'stale' ? former[index] : null);
      return [() => service.set(member.name, member.address), () => this.start(member)];
    });
    const pending = new Set(steps);
    const runStep = (step: () => void): void => {
      if (pending.delete(step)) step();
    };
    for (const step of steps)
      virtualWorld.scheduleAt(virtualWorld.nowMs + random.fraction() * forMs, null, () => runStep(step));
    return () => {
      steps.forEach(runStep);
      scene.losses?.endOutage();
    };
  }

  /** One member gets the address of another one, which stays away until the end. */
  reuse(member: SimulatedMember, former: SimulatedMember): Undo {
    const { virtualWorld } = this.scene.world;
    const { address } = former;
    for (const each of [member, former]) switchOff(this.scene, each);
    virtualWorld.changeAddress(former.name);
    virtualWorld.changeAddress(member.name, address);
    this.start(member);
    return () => this.start(former);
  }
}

/** A machine changes its address only without power. */
export function switchOff(scene: Scene, member: SimulatedMember): void {
  // The checkers have settled what its disk must keep when the process ended.
  if (!member.isRunning) return scene.world.virtualWorld.host(member.name).switchOff();
  scene.emit('ending', member, 'power-loss');
  member.losePower(false);
}
