/** Faults in the steps of an operator, and in what the members do after them. */
import { OutputPrinter } from '../../../src/apps/vedette/output-printer.js';
import { BasePolicy } from '../../../src/failover/durable/policies/base-policy.js';
import { ShardLayoutController } from '../../../src/member/controllers/shard-layout-controller.js';
import { abandonedMachines, decideForcing } from '../../../src/member/decisions/forced-shard-layout.js';
import { Supervisor } from '../../../src/member/supervision/supervisor.js';
import { ServerRestore } from '../../../src/operations/backup/restoring/server-restore.js';
import { DurableGroup } from '../../../src/replication/group/durable-group.js';
import { PERMANENT, type Fault } from '../../simulator/faults/fault.js';
import { MAX_MACHINES } from '../../simulator/plan/server-names.js';
import { carelessScenario, stepAt } from '../../simulator/scenarios/careless-scenarios.js';
import { at } from '../../simulator/scenarios/scenarios.js';
import { serverRole } from '../../simulator/serve/operator/steps.js';
import { testMutations } from './mutation.js';
import { overwrite, patch, patchGetter } from './patch.js';

const MIB = 1024 * 1024;

function lostDisks(count: number): Fault[] {
  return Array.from({ length: count }, (_, rank) =>
    at(300, 100, { kind: 'replacement', target: serverRole(1, rank) }),
  );
}

testMutations([
  {
    name: 'a restore deletes the data of its target without --replace',
    apply: () =>
      patch(
        ServerRestore,
        'run',
        (original) =>
          function (this: ServerRestore) {
            overwrite(this['request'], ({ replaces }) => replaces, true);
            return original.call(this);
          },
      ),
    plan: (seed) =>
      carelessScenario(seed, [stepAt(100, { step: 'backup' }), stepAt(1000, { step: 'restore', flags: [] })]),
    rules: ['last-copy'],
  },
  {
    name: 'members move a shard to machines that are too small for its data',
    apply: () => patchGetter(Supervisor, 'usedBytes', () => undefined),
    plan: (seed) => ({
      ...carelessScenario(
        seed,
        [
          stepAt(100, { step: 'change-list', adds: 3, rollout: 'at once' }),
          stepAt(1000, { step: 'change-list', removes: { count: 3, from: 'start' }, rollout: 'at once' }),
        ],
        { shardCount: 1, directives: ['maxmemory-policy allkeys-lru'] },
        {
          hasMembersFile: true,
          dataBytes: 4 * MIB,
          memoryBytes: Array.from({ length: MAX_MACHINES }, (_, index) => (index < 3 ? 128 : 2) * MIB),
        },
      ),
      chaosMs: 15_000,
    }),
    rules: ['last-copy', 'durable-writes'],
  },
  {
    name: 'accept-loss does not name the slots that it gives up',
    apply: () =>
      patch(
        OutputPrinter,
        'line',
        (original) =>
          function (this: OutputPrinter, text = '') {
            original.call(this, text.replace(/all keys of slots [\d, -]+/, 'the last writes'));
          },
      ),
    plan: (seed) =>
      carelessScenario(seed, [stepAt(100, { step: 'backup' }), ...lostDisks(3)], {
        shape: 'five',
        shardCount: 1,
      }),
    rules: ['durable-writes'],
  },
  {
    name: 'members replace a layout without its majority, and without an operator',
    apply: () =>
      patch(
        ShardLayoutController,
        'reconcile',
        (original) =>
          function (this: ShardLayoutController, groupView, layout) {
            if (abandonedMachines(groupView, layout).length > 0)
              this.request(
                (view, now) => decideForcing(view, now, layout.version + 1),
                () => undefined,
                true,
              );
            original.call(this, groupView, layout);
          },
      ),
    plan: (seed) => ({
      ...carelessScenario(
        seed,
        [
          ...[1, 2].map((rank) => at(300, PERMANENT, { kind: 'kill', target: serverRole(1, rank) })),
          stepAt(500, { step: 'change-list', removes: 'down', adds: 'as many', rollout: 'at once' }),
        ],
        { shardCount: 1 },
      ),
      chaosMs: 3000,
    }),
    rules: ['layout-majority'],
  },
  {
    name: 'a master of a shard that has lost its vote begins another group',
    apply: () => patch(BasePolicy, 'mayFoundGroup', () => () => true),
    plan: (seed) =>
      carelessScenario(
        seed,
        [
          at(300, 1200, { kind: 'damage', target: serverRole(1, 0), file: 'vote', harm: 'zeros' }),
          at(300, 600, { kind: 'damage', target: serverRole(1, 1), file: 'vote', harm: 'removed' }),
        ],
        { shardCount: 1 },
      ),
    timings: 4,
    rules: ['durable-writes'],
  },
  {
    name: 'accept-loss does not end the wait for lost disks',
    apply: () => patch(DurableGroup, 'acceptLoss', () => () => undefined),
    plan: (seed) => carelessScenario(seed, lostDisks(2)),
    rules: ['documented-recovery'],
  },
]);
