/** A durable group under bursts of faults. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { bursts, type Burst } from './plans.js';
import { BurstRun } from './run.js';

function expectPromiseKept(burst: Burst): void {
  expect(new BurstRun(burst).execute()).toEqual([]);
}

test('after a burst of faults a majority serves, and has each acknowledged write', () => {
  fc.assert(fc.property(bursts, expectPromiseKept), { numRuns: 60, unbiased: true });
});

test.each<[string, Burst]>([
  [
    'a master with priority 0 has the longest copy',
    {
      seed: 2072570291,
      fsync: 'always',
      slowestSyncMs: 40,
      barred: 'a',
      steps: [
        { action: 'pause', target: 2, until: 30 },
        { action: 'blackout', target: 'candidate', until: 100 },
      ],
      absent: 4,
      shape: 'unlisted',
    },
  ],
  [
    'a replica with priority 0 has the longest copy of a directed group',
    {
      seed: 615870464,
      fsync: 'always',
      slowestSyncMs: 2,
      barred: 'b',
      steps: [
        { action: 'isolate', target: 2, until: 12 },
        { action: 'hand-over', target: 'master', until: 30 },
      ],
      absent: 4,
      shape: 'directed',
    },
  ],
  [
    'a new member wins before it knows its own host',
    {
      seed: 1856308545,
      fsync: 'always',
      slowestSyncMs: 40,
      barred: null,
      steps: [
        { action: 'isolate', target: 'candidate', until: 600 },
        { action: 'hang-disk', target: 2, until: 'victory' },
        { action: 'join', target: 4, until: 'discard' },
        { action: 'promote', target: 3, until: 600 },
      ],
      absent: 3,
      shape: 'unlisted',
    },
  ],
])('a group serves if %s', (_, burst) => expectPromiseKept(burst));
