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

test('a master learns that a disk works again, which began to fail in the handshake of its replica', () => {
  expectPromiseKept({
    seed: 349_472_582,
    shape: 'sentinels',
    fsync: 'always',
    slowestSyncMs: 2,
    barred: null,
    steps: [
      { action: 'hang-disk', target: 'master', until: 0 },
      { action: 'promote', target: 4, until: 1600 },
      { action: 'join', target: 'master', until: 0 },
      { action: 'kill', target: 3, until: 0 },
      { action: 'restart-decider', target: 'master', until: 'change' },
      { action: 'start-all', target: 'master', until: 0 },
    ],
    absent: 2,
  });
});
