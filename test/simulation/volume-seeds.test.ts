/** An operator boots without volumes, rolls them back and clones them, in random order. */
import { expect, test } from 'vitest';
import { drawVolumePlan, runVolumePlan } from '../simulator/serve/operator/volume-operator.js';

const SEEDS = Array.from({ length: 12 }, (_, index) => String(index + 1));

// A run takes seconds of CPU time. The long limit only protects against a busy machine.
test.each(SEEDS)(
  'no other dataset stands in for the known one, with seed %s',
  { timeout: 600_000 },
  (seed) => {
    expect(runVolumePlan(drawVolumePlan(seed))?.report).toBeUndefined();
  },
);
