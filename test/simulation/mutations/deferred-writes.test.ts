/** Deliberate faults in a replica that acknowledges writes before it executes them. */
import { Rewrite } from '../../../src/engine/persistence/aof/rewrite.js';
import { DeferredWrites } from '../../../src/replication/replica/deferred-writes.js';
import { StreamApplier } from '../../../src/replication/replica/stream-applier.js';
import type { Fault } from '../../simulator/faults/fault.js';
import type { ServedPlan } from '../../simulator/plan/plan.js';
import { at } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { testMutations } from './mutation.js';
import { overwrite, patch, patchPrivate } from './patch.js';

/** Any of these may be the first to show that a dataset lacks a write. */
const RULES = [
  'recovery',
  'durable-writes',
  'linearizable',
  'log-position',
  'returned-data',
  'stream-prefix',
];

/** The writes follow each other closely enough to be deferred. */
function busy(faults: readonly Fault[], directives: readonly string[] = []): (seed: string) => ServedPlan {
  return (seed) => {
    const plan = servedScenario(seed, faults, { directives });
    return { ...plan, workload: { ...plan.workload, thinkMs: 2 }, latency: 0.2, syncLatency: 0.5 };
  };
}

const replicasRestart = ['node-2', 'node-3'].map((target) => at(900, 50, { kind: 'kill', target }));

testMutations([
  {
    name: 'a replica acknowledges a deferred write without logging it',
    apply: () =>
      patch(
        DeferredWrites,
        'accept',
        (take) =>
          function (this: DeferredWrites, ...args) {
            const { propagation } = this['client'].server;
            const { audience } = propagation;
            propagation.audience = 'nobody';
            const length = take.apply(this, args);
            propagation.audience = audience;
            return length;
          },
      ),
    plan: busy(replicasRestart),
    rules: RULES,
  },
  {
    name: 'the base of a rewrite lacks the deferred writes',
    apply: () =>
      patchPrivate(
        Rewrite,
        (self) => self['beginWhenIdle'],
        (begin) =>
          function (this: Rewrite) {
            const server = this['server'];
            const { deferredWork } = server;
            server.deferredWork = null;
            begin.call(this);
            server.deferredWork = deferredWork;
          },
      ),
    plan: busy(replicasRestart, ['auto-aof-rewrite-min-size 4kb']),
    timings: 20,
    rules: RULES,
  },
  {
    name: 'deferred writes are dropped with their link',
    apply: () =>
      (['finish', 'close'] as const).flatMap((name) =>
        patch(
          StreamApplier,
          name,
          (end) =>
            function (this: StreamApplier) {
              overwrite(this['deferred'], (writes) => writes['length'], 0);
              this.client.server.deferredWork = null;
              end.call(this);
            },
        ),
      ),
    plan: busy([at(500, 200, { kind: 'kill', target: 'node-1' })]),
    timings: 3,
    rules: RULES,
  },
]);
