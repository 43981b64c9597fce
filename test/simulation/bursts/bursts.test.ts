/** A durable group under bursts of faults. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { bursts, type Burst } from './plans.js';
import { BurstRun } from './run.js';

/** `npm run explore` sets the number. */
const BURSTS = Number(process.env.VEDETTE_BURSTS ?? 60);

function expectPromiseKept(burst: Burst): void {
  expect(new BurstRun(burst).execute()).toEqual([]);
}

test('after a burst of faults a majority serves, and has each acknowledged write', async () => {
  await fc.assert(fc.property(bursts, expectPromiseKept), { numRuns: BURSTS, plugins: [fc.unbiased()] });
});
