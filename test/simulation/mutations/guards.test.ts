/** Deliberate faults in the guards that are off by default. data-loss.test.ts has the others. */
import { Persistence } from '../../../src/engine/persistence/persistence.js';
import type { Fault } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { MonitoredMaster } from '../../../src/sentinel/instances/master.js';
import { StaleInstanceReaper } from '../../../src/sentinel/stale-instance-reaper.js';
import { clusterScenario, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { patch, patchGetter, patchPrivate } from './patch.js';

/** The replica in the preferred zone is cut off from the master a second before that dies. */
function preferredIsBehind(seed: string): Plan {
  const faults: Fault[] = [
    { kind: 'partition', left: ['server-1'], right: ['server-3'], atMs: 2000, forMs: 9000 },
    { kind: 'kill', target: 'server-1', atMs: 3000, forMs: 8000 },
  ];
  const plan = sentinelScenario(seed, faults);
  return { ...plan, hasGuards: true, workload: { ...plan.workload, thinkMs: 5 } };
}

/** No snapshot of the first shard can be written. */
function fullDisks(seed: string): Plan {
  const faults = ['m1', 'r1-1'].map((target): Fault => {
    return {
      kind: 'disk',
      target,
      operation: 'write',
      code: 'ENOSPC',
      path: 'rdb',
      atMs: 3000,
      forMs: 20_000,
    };
  });
  return { ...clusterScenario(seed, faults, { persistence: 'rdb' }), hasGuards: true };
}

/** Two of five sentinels are cut off together with the servers, and the master dies. */
function minorityWithServers(seed: string): Plan {
  const majority = ['sentinel-3', 'sentinel-4', 'sentinel-5'];
  const faults: Fault[] = [
    { kind: 'partition', left: majority, right: null, atMs: 1000, forMs: 25_000 },
    { kind: 'kill', target: 'server-1', atMs: 15_000, forMs: 8000 },
  ];
  const topology = { sentinels: 5, quorum: 2, forgetAfterMs: 3000 };
  return { ...sentinelScenario(seed, faults, topology), hasGuards: true };
}

testMutations([
  {
    name: 'sentinels forget all others that they do not reach',
    apply: () =>
      patchPrivate(
        StaleInstanceReaper,
        (self) => self['isStale'],
        () => () => true,
      ),
    plan: minorityWithServers,
    timings: 2,
    rules: ['election-majority'],
  },
  {
    name: 'a replica replaces a master with a full disk although its own disk is full',
    apply: () => patchGetter(Persistence, 'worksOnDisk', () => true),
    plan: fullDisks,
    timings: 3,
    rules: ['writable-successor'],
  },
  {
    name: 'a preferred zone outweighs data',
    apply: () =>
      patch(
        MonitoredMaster,
        'eligibilityLimits',
        (original) =>
          function (this: MonitoredMaster, nowMs) {
            return { ...original.call(this, nowMs), isDataAwaited: true };
          },
      ),
    plan: preferredIsBehind,
    timings: 5,
    rules: ['best-replica'],
  },
]);
