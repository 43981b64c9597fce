/** Masters that are alive but degraded. */
import type { Steps } from './steps.js';

/** Enough time for three switchovers, of which the last would have to go to a former master in a group of three. */
const STARVATION_MS = 150_000;

/** The master role itself uses up the CPU quota of its machine. The group tries another master, and `steady-master` checks what follows. */
export function starveEachMaster(steps: Steps): boolean {
  const { world } = steps;
  const [first] = world.masters;
  world.starve(() => world.masters, STARVATION_MS);
  return steps.expect(
    'liveness',
    () => !world.masters.includes(first),
    `the starved ${first} stays the master`,
  );
}
