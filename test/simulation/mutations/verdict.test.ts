/** Faults in the verdict of `vedette status`. */
import { FailoverDryRuns } from '../../../src/operations/monitoring/reading/failover-dry-runs.js';
import { at, sentinelScenario } from '../../simulator/scenarios/scenarios.js';
import { testMutations } from './mutation.js';
import { patch } from './patch.js';

const CUT_OFF_MASTER = at(0, 8000, {
  kind: 'partition',
  left: ['server-1'],
  right: ['server-2', 'server-3', 'sentinel-1', 'sentinel-2', 'sentinel-3', 'client-1', 'client-2'],
});

testMutations([
  {
    name: 'the status assumes that a master without working replicas refuses writes',
    apply: () =>
      patch(
        FailoverDryRuns,
        'run',
        (original) =>
          async function (this: FailoverDryRuns, facts, earlier) {
            const result = await original.call(this, facts, earlier);
            const hasReplica = [...facts.info].some(
              ([name, line]) => /^slave\d/.test(name) && /lag=[01]\b/.test(line),
            );
            return result.write === null || hasReplica
              ? result
              : { ...result, write: { code: 'NOREPLICAS', text: '' } };
          },
      ),
    plan: (seed) => ({ ...sentinelScenario(seed, []), trials: [CUT_OFF_MASTER] }),
    rules: ['true-verdict'],
  },
]);
