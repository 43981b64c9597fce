/** Masters that work, but badly. */
import type { Steps } from './steps.js';

/** Enough for three hand-overs, of which the last would have to go to a former master of a group of three. */
const STARVATION_MS = 150_000;

/** The role itself uses up the CPU quota of its machine. The group tries another master, and `steady-master` judges the rest. */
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
