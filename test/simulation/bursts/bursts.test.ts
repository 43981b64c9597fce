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
      seed: 1523400512,
      fsync: 'everysec',
      slowestSyncMs: 40,
      barred: 'b',
      steps: [{ action: 'blackout', target: 2, until: 'campaign' }],
      absent: 4,
      shape: 'directed',
    },
  ],
  [
    'a new member wins before it knows its own host',
    {
      seed: 211080897,
      fsync: 'always',
      slowestSyncMs: 2,
      barred: 'b',
      steps: [
        { action: 'hang-disk', target: 'candidate', until: 'change' },
        { action: 'join', target: 1, until: 'campaign' },
        { action: 'power', target: 2, until: 'campaign' },
        { action: 'promote', target: 0, until: 600 },
      ],
      absent: 2,
      shape: 'unlisted',
    },
  ],
  [
    'the log of a replica with priority 0 ends before its mark',
    {
      seed: 1043974704,
      shape: 'sentinels',
      fsync: 'everysec',
      slowestSyncMs: 40,
      barred: 'b',
      steps: [
        { action: 'large-write', target: 3, until: 30 },
        { action: 'start-all', target: 4, until: 'victory' },
        { action: 'start-all', target: 1, until: 12 },
        { action: 'blackout', target: 3, until: 12 },
      ],
      absent: 1,
    },
  ],
  [
    'a master fails after a write during its campaign',
    {
      seed: 708207170,
      shape: 'sentinels',
      fsync: 'always',
      slowestSyncMs: 40,
      barred: null,
      steps: [
        { action: 'isolate', target: 4, until: 'victory' },
        { action: 'start-all', target: 'candidate', until: 'change' },
        { action: 'start-all', target: 'candidate', until: 12 },
        { action: 'mend', target: 0, until: 600 },
        { action: 'restart', target: 3, until: 0 },
        { action: 'stop', target: 2, until: 0 },
        { action: 'mend', target: 0, until: 'campaign' },
        { action: 'stop', target: 1, until: 600 },
        { action: 'blackout', target: 4, until: 600 },
      ],
      absent: 4,
    },
  ],
])('a group serves if %s', (_, burst) => expectPromiseKept(burst));
