/** Stops all members together, and starts them again in a random order. */
import type { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Fault, OutageCause, Undo } from './fault.js';

export class Outages {
  private readonly random: SeededRandom;

  /** @param stop returns a function that starts the member again; null if it does not run */
  constructor(
    private readonly scene: Scene,
    private readonly stop: (member: SimulatedMember, how: OutageCause) => Undo | null,
  ) {
    this.random = scene.world.virtualWorld.randomFor('outages');
  }

  /** The members start again by themselves, because a trial ends only when clients can write. */
  begin({ how, spreadMs, hitsSentinels, forMs }: Extract<Fault, { kind: 'outage' }>): Undo {
    const { scene, random } = this;
    const { virtualWorld } = scene.world;
    const members = scene.world.members.filter(({ kind }) => kind === 'server' || hitsSentinels);
    const restarts = new Map<SimulatedMember, Undo | null>();
    const restart = (member: SimulatedMember): void => {
      restarts.get(member)?.();
      restarts.delete(member);
    };
    let isOver = false;
    scene.losses?.recordOutage(members);
    for (const member of members) {
      const stopMs = random.fraction() * Math.min(spreadMs, forMs / 2);
      const startMs = stopMs + random.fraction() * (forMs - stopMs);
      virtualWorld.scheduleAt(virtualWorld.nowMs + stopMs, null, () => {
        if (!isOver && member.isRunning) restarts.set(member, this.stop(member, how));
      });
      virtualWorld.scheduleAt(virtualWorld.nowMs + startMs, null, () => restart(member));
    }
    return () => {
      isOver = true;
      members.forEach(restart);
      scene.losses?.endOutage();
    };
  }
}
