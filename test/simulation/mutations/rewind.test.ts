/** Deliberate faults in the way that a copy goes back to the point where the histories part. */
import { RewindPoints } from '../../../src/failover/durable/rewind-points.js';
import { VoterState } from '../../../src/failover/durable/voter-state.js';
import { AofPositionSearch } from '../../../src/engine/persistence/aof/aof-position-search.js';
import { AofTail } from '../../../src/engine/persistence/aof/aof-tail.js';
import { Rewind } from '../../../src/replication/rewind/rewind.js';
import { StartupRewind } from '../../../src/replication/rewind/startup-rewind.js';
import { Sessions } from '../../../src/instance/sessions/sessions.js';
import { DECIDERS, REPLICAS } from '../../simulator/faults/fault.js';
import type { Plan } from '../../simulator/plan/plan.js';
import { asDurable } from '../../simulator/scenarios/durable-scenarios.js';
import { at, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { testMutations, testMutationsWith } from './mutation.js';
import { all, overwrite, patch, patchPrivate, wrapGetter } from './patch.js';
import * as stories from './rewind-stories.js';

/** The master is cut off, and executes a write that no later one covers. */
function replacedMaster(seed: string): Plan {
  const faults = [
    at(300, 1500, { kind: 'partition', left: ['server-1'], right: [REPLICAS, DECIDERS] }),
    at(320, 0, { kind: 'command', target: 'server-1', args: ['SET', 'dead', '1'] }),
  ];
  const plan = asDurable(sentinelScenario(seed, faults, { downAfterMs: 300 }), 1);
  return { ...plan, workload: { ...plan.workload, clients: 1, thinkMs: 40 } };
}

testMutations([
  {
    name: 'a server cuts writes off its log, and keeps them in memory',
    apply: () =>
      patch(
        AofPositionSearch,
        'onFileEnd',
        (original) =>
          function (this: AofPositionSearch, isTorn) {
            original.call(this, isTorn);
            this.hasLaterCommands = false;
          },
      ),
    plan: replacedMaster,
    rules: ['returned-data'],
  },
]);

testMutationsWith<keyof typeof stories>(
  (name) => {
    const rule = stories[name]();
    return rule === null ? null : { rule, report: `${name} breaks ${rule}` };
  },
  [
    {
      name: 'the sessions of proxies do not go back with the data',
      apply: () =>
        patchPrivate(
          Sessions,
          (self) => self['dropDetached'],
          () => () => undefined,
        ),
      plan: () => 'unconfirmedWriteInSession',
      rules: ['returned-data'],
    },
    {
      name: 'a copy drops shared writes before other copies have confirmed them',
      apply: () => patch(RewindPoints, 'allowsTruncationAt', () => () => true),
      plan: () => 'successorLostAfterCut',
      rules: ['durable-writes'],
    },
    {
      name: 'a copy that goes back votes like one without data',
      apply: () =>
        patch(
          VoterState,
          'describe',
          (original) =>
            function (this: VoterState, facts) {
              return { ...original.call(this, facts), isLoading: false };
            },
        ),
      plan: () => 'successorLostDuringLoad',
      rules: ['durable-writes'],
    },
    {
      name: 'a copy that has gone back is not whole',
      apply: () =>
        patch(
          VoterState,
          'onReloaded',
          (original) =>
            function (this: VoterState, dataset) {
              original.call(this, dataset, false);
            },
        ),
      plan: () => 'successorKilledDuringLoad',
      rules: ['majority-serves'],
    },
    {
      name: 'a starting server cuts its log without saving its claim',
      apply: () => patch(StartupRewind, 'saveClaim', () => (_saved, _offer, _cut, done) => done(null)),
      plan: () => 'powerFailureAfterCutAtStart',
      rules: ['majority-serves'],
    },
    {
      name: 'the earlier increment is cut first',
      apply: () => wrapGetter(AofTail, 'cuts', (cuts) => cuts.toReversed()),
      plan: () => 'powerFailureBetweenCuts',
      rules: ['log-position'],
    },
    {
      name: 'the writes that a forced master lacks are not kept aside',
      apply: () => patch(RewindPoints, 'hasAcceptedLossSince', () => () => false),
      plan: () => 'lossAccepted',
      rules: ['accept-loss'],
    },
    {
      name: 'a log stays unloaded although no snapshot comes',
      apply: () => patch(Rewind, 'onAttemptFailed', () => () => undefined),
      plan: () => 'othersLostBeforeSnapshot',
      rules: ['accept-loss'],
    },
    {
      name: 'a copy goes back for a master of an earlier term',
      apply: () =>
        all(
          patch(RewindPoints, 'isValidFor', () => () => true),
          patch(RewindPoints, 'supersedes', () => () => true),
          patch(
            AofPositionSearch,
            'run',
            (original) =>
              function (this: AofPositionSearch, done) {
                overwrite(
                  this['goal'],
                  ({ endsAt }) => endsAt,
                  () => false,
                );
                original.call(this, done);
              },
          ),
        ),
      plan: () => 'startBesideReplacedMaster',
      rules: ['durable-writes'],
    },
  ],
);
