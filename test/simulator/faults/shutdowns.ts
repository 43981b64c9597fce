/** Stops members gracefully, and restarts them as a service manager does. */
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Undo } from './fault.js';

/** The time between the end of a process and the next start, if the shutdown has outlasted its fault. */
const RESTART_MS = 50;

/** A shutdown waits up to ten seconds for replicas. */
const MAX_SHUTDOWN_MS = 11_000;

export class Shutdowns {
  /** Members whose fault has ended before their process did, with the time at which the shutdown has ended or failed. */
  private readonly overdue = new Map<SimulatedMember, number>();

  constructor(
    private readonly scene: Scene,
    private readonly start: (member: SimulatedMember) => void,
  ) {
    const { virtualWorld } = scene.world;
    scene.on('ending', (member, how) => {
      if (how !== 'shutdown' || !this.overdue.delete(member)) return;
      virtualWorld.scheduleAt(virtualWorld.nowMs + RESTART_MS, null, () => start(member));
    });
  }

  /** A shutdown that may still be under way; null: there is none. */
  findProblem(): string | null {
    for (const [member, deadlineMs] of this.overdue)
      if (this.scene.nowMs < deadlineMs) return `${member.name} is shutting down`;
    return null;
  }

  /** @param how `SIGTERM`, or a SHUTDOWN command with its options */
  begin(member: SimulatedMember, how: string): Undo {
    const { process } = member;
    const { virtualWorld } = this.scene.world;
    const deadlineMs = virtualWorld.nowMs + MAX_SHUTDOWN_MS;
    this.scene.losses?.expectEnd(member, () => process.isAlive && virtualWorld.nowMs < deadlineMs);
    if (how === 'SIGTERM') process.signal(how);
    else this.scene.world.send(member.name, how.split(' '), () => undefined);
    return () => {
      if (process.isAlive) this.overdue.set(member, deadlineMs);
      else this.start(member);
    };
  }
}
