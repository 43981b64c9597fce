/** Deliberate faults in the way that `vedette serve` keeps users and settings, and meets the mistakes of operators and clients. */
import { NO_CHANGES } from '../../../src/instance/administration/config-changes.js';
import { ReplicaConfigQuery } from '../../../src/instance/administration/replica-config-query.js';
import { ConfigChangeCommit } from '../../../src/member/access/config-change-commit.js';
import { ConfigLedgerFile } from '../../../src/member/access/config-ledger-file.js';
import { ConfigLedger } from '../../../src/member/access/config-ledger.js';
import { AdmissionController } from '../../../src/member/admission/admission-controller.js';
import { RunningCommandReporter } from '../../../src/engine/server/dispatch/running-command-reporter.js';
import type { Fault } from '../../simulator/faults/fault.js';
import type { ServedPlan } from '../../simulator/plan/plan.js';
import { at } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { testMutations } from './mutation.js';
import { all, overwrite, patch } from './patch.js';
import { withProcedure } from './served-plans.js';

function withChanges(seed: string, ...faults: Fault[]): ServedPlan {
  return { ...servedScenario(seed, faults), changeEveryMs: 30 };
}

testMutations([
  {
    name: 'a change of users or settings is acknowledged, and stays at the master',
    apply: () =>
      all(
        patch(ConfigChangeCommit, 'reconcile', () => () => []),
        patch(ConfigLedger, 'changesAfter', () => () => NO_CHANGES),
      ),
    plan: (seed) => withChanges(seed, at(500, 1000, { kind: 'kill', target: 'node-1' })),
    rules: ['lasting-changes'],
  },
  {
    name: 'a member does not save the changes of users and settings',
    apply: () => patch(ConfigLedgerFile, 'append', () => (_line, done) => done(true)),
    plan: (seed) =>
      withChanges(
        seed,
        ...['node-1', 'node-2', 'node-3'].map((target) => at(1000, 100, { kind: 'kill', target })),
      ),
    rules: ['lasting-changes'],
  },
  {
    name: 'a master with a closed gate ignores the changes of its replicas',
    apply: () =>
      patch(
        ReplicaConfigQuery,
        'tick',
        (original) =>
          function (this: ReplicaConfigQuery, isInformed) {
            overwrite(
              this,
              (self) => self['onChanges'],
              () => undefined,
            );
            original.call(this, isInformed);
          },
      ),
    plan: withProcedure('failover to a hung member'),
    rules: ['lasting-changes'],
  },
  {
    name: 'a member starts its parts without asking for its original',
    apply: () => patch(AdmissionController, 'admits', () => () => true),
    plan: withProcedure('copied folders'),
    rules: ['copies-apart'],
  },
  {
    name: 'a server does not name a script that takes much memory',
    apply: () => patch(RunningCommandReporter, 'recordScriptMemory', () => () => undefined),
    plan: withProcedure('script that takes all memory'),
    rules: ['own-client'],
  },
]);
