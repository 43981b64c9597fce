/** Deliberate faults in the guards that only the comparison with Redis shows. */
import { RescuedFiles } from '../../../src/engine/persistence/rescued-files/rescued-files.js';
import { AsyncReplicaGuard } from '../../../src/replication/data-loss-guard/async-replica-guard.js';
import { RestartedMaster } from '../../../src/replication/data-loss-guard/restarted-master.js';
import { DatasetHistoryChecks } from '../../../src/sentinel/history/dataset-history-checks.js';
import { KeySampler } from '../../../src/sentinel/history/key-sampler.js';
import { checkPlan, reportOfCheck } from '../../simulator/routines/check.js';
import { routinePlanOf } from '../../simulator/routines/named-plans.js';
import type { RoutinePlan } from '../../simulator/routines/plan.js';
import { testMutationsWith, type Runner } from './mutation.js';
import { patch, wrapGetter } from './patch.js';

const compareWithRedis: Runner<RoutinePlan> = (plan) => {
  const check = checkPlan(plan);
  return check.violations.length === 0
    ? null
    : { rule: check.violations[0].rule, report: reportOfCheck(check) };
};

testMutationsWith(compareWithRedis, [
  {
    name: 'a restarted master serves before its replicas are heard',
    apply: () => patch(RestartedMaster, 'openWindow', () => () => undefined),
    plan: () => routinePlanOf('invoice-numbers'),
    rules: ['repeated-counter'],
  },
  {
    name: "a master's window never ends",
    apply: () => wrapGetter(RestartedMaster, 'facts', (facts) => facts && { ...facts, ageMs: 0 }),
    plan: () => routinePlanOf('late-replica'),
    rules: ['kept-by-redis'],
  },
  {
    name: 'a refusal outlasts the window',
    apply: () =>
      patch(
        AsyncReplicaGuard,
        'onReport',
        (original) =>
          function (this: AsyncReplicaGuard, master) {
            return this.isRefusing ? { kind: 'refuse', reason: 'for ever' } : original.call(this, master);
          },
      ),
    plan: () => routinePlanOf('only-copy'),
    rules: ['availability'],
  },
  {
    name: 'a replica without persistence does not save the only copy',
    apply: () => patch(RescuedFiles, 'saveSnapshot', () => (_reason, done) => done(null)),
    plan: () => routinePlanOf('only-copy'),
    rules: ['destroyed-write'],
  },
  {
    name: 'lost data are saved as a routine file',
    apply: () =>
      patch(
        RescuedFiles,
        'saveSnapshot',
        (original) =>
          function (this: RescuedFiles, _reason, done) {
            original.call(this, 'unknown', done);
          },
      ),
    plan: () => routinePlanOf('crash-loop'),
    rules: ['destroyed-write'],
  },
  {
    name: 'a sentinel takes each sample of keys for a match',
    apply: () => patch(KeySampler, 'resultFor', () => () => 'shared'),
    plan: () => routinePlanOf('unrelated-server'),
    rules: ['destroyed-write'],
  },
  {
    name: 'a sentinel leaves a restarted replica alone',
    apply: () =>
      patch(
        DatasetHistoryChecks,
        'mayReconfigure',
        () =>
          function (this: DatasetHistoryChecks) {
            return !this['sentinel'].hasGuards;
          },
      ),
    plan: () => routinePlanOf('second-master'),
    rules: ['availability'],
  },
]);
