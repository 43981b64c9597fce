/** Deliberate faults that show only in a process that has run for weeks or years. */
import { LatencyHistogram } from '../../../src/engine/server/statistics/latency-histogram.js';
import { ReplicaSession } from '../../../src/replication/master/replica-session.js';
import { toOffset } from '../../../src/replication/ids-and-offsets.js';
import type { PlannedKnobs } from '../../simulator/plan/plan.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { testMutations } from './mutation.js';
import { overwrite, patch } from './patch.js';

const startingWith = (knobs: PlannedKnobs) => (seed: string) => ({
  ...servedScenario(seed, []),
  chaosMs: 1000,
  knobs,
});

testMutations([
  {
    name: 'the buckets of a histogram have 32 bits',
    apply: () =>
      patch(
        LatencyHistogram,
        'record',
        (record) =>
          function (this: LatencyHistogram, milliseconds, count) {
            if (this.count === 0)
              overwrite<LatencyHistogram, Float64Array | Uint32Array>(
                this,
                (self) => self['counts'],
                new Uint32Array(2048),
              );
            record.call(this, milliseconds, count);
          },
      ),
    plan: startingWith({ firstStatistic: 2 ** 32 - 10 }),
    rules: ['exact-counters'],
  },
  {
    name: 'a master reads 32 bits of an acknowledged offset',
    apply: () =>
      patch(
        ReplicaSession,
        'acknowledge',
        (acknowledge) =>
          function (this: ReplicaSession, offset, diskOffset) {
            acknowledge.call(this, toOffset(offset >>> 0), diskOffset && toOffset(diskOffset >>> 0));
          },
      ),
    plan: startingWith({ firstOffset: 2 ** 32 - 5000 }),
    rules: ['majority-serves', 'liveness'],
  },
]);
