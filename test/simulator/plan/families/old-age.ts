/** Starts clocks and counters just below the limits that they reach after weeks or years, so that a run of a minute crosses them. */
import { MAX_CONNECTION_NUMBER } from '../../../../src/base/multiplexing/frames.js';
import { SeededRandom } from '../../../../src/base/platform/virtual/index.js';
import { MAX_SNAPSHOT_NUMBER } from '../../../../src/data/keyspace/keyspace.js';
import { betweenOnLogScale, oneOf } from '../draw.js';
import type { AgeName, AnyPlan, PlannedKnobs } from '../plan.js';

const TEN_YEARS_MS = 10 * 365 * 86_400_000;
/** V8's small integers end at the first of these on some builds. */
const INTEGER_LIMITS = [2 ** 30, 2 ** 31, 2 ** 32];

/** The limits of each quantity, and the greatest distance below a limit at which it starts. */
const AGES: Readonly<Record<AgeName, { readonly limits: readonly number[]; readonly maxDistance: number }>> =
  {
    monotonicStartMs: {
      limits: [...INTEGER_LIMITS, Math.floor(2 ** 53 / 1e6), TEN_YEARS_MS],
      maxDistance: 60_000,
    },
    // The year 2038, at which the 24 bits of seconds for LRU wrap too; a wrap of the 16 bits of minutes for LFU; 41 bits of milliseconds.
    wallClockStartMs: { limits: [2 ** 31 * 1000, 500 * 2 ** 16 * 60_000, 2 ** 41], maxDistance: 60_000 },
    // The 16th digit comes after three years at 10 MB a second.
    firstOffset: { limits: [...INTEGER_LIMITS, 2 ** 48, 1e15, 2 ** 52], maxDistance: 100_000 },
    firstClientId: { limits: INTEGER_LIMITS, maxDistance: 200 },
    linkUsedNumbers: { limits: [MAX_CONNECTION_NUMBER], maxDistance: 200 },
    firstSnapshotNumber: { limits: [MAX_SNAPSHOT_NUMBER], maxDistance: 5 },
    firstStatistic: { limits: [...INTEGER_LIMITS, 2 ** 48], maxDistance: 1000 },
  };
const SHARE_OF_QUANTITIES = 0.75;

export const oldAge = {
  name: 'old-age',
  share: 1,
  add<Kind extends AnyPlan>(plan: Kind): Kind {
    const ages: PlannedKnobs = {};
    for (const name of Object.keys(AGES) as AgeName[]) {
      // Each quantity has its own random numbers, so a new one does not change the others.
      const quantityRandom = new SeededRandom(`${plan.kind}/${plan.seed}/old-age/${name}`);
      const { limits, maxDistance } = AGES[name];
      if (!quantityRandom.chance(SHARE_OF_QUANTITIES)) continue;
      ages[name] =
        oneOf(quantityRandom, limits) -
        betweenOnLogScale(quantityRandom, Math.ceil(maxDistance / 100), maxDistance);
    }
    return { ...plan, knobs: { ...plan.knobs, ...ages } };
  },
};
