/** Faults in the members' agreement on a layout. */
import { ShardLayoutController } from '../../../src/member/controllers/shard-layout-controller.js';
import { withVoters } from '../../../src/member/decisions/shard-layout-consensus.js';
import { LayoutHistory } from '../../simulator/checkers/layout-history.js';
import { carelessClusterScenario, stepAt } from '../../simulator/scenarios/careless-scenarios.js';
import { formed, LIMIT_MS } from '../../support/served-calls.js';
import { changeLayout, TWO_SHARDS } from '../../support/sharded-group.js';
import { testMutations, testMutationsWith } from './mutation.js';
import { patch } from './patch.js';

/** a and c commit a layout without b. Then a loses its disk, and b asks for another layout while c is down. */
function changeBesideNewDisk() {
  const world = formed({ ...TWO_SHARDS, shardCount: 1 });
  const history = new LayoutHistory(world);
  const heal = world.virtualWorld.network.partition(['b'], ['a', 'c']);
  changeLayout(world, 'a', 2);
  const early = history.findViolation();
  world.kill('c');
  world.loseDisk('a');
  heal();
  world.start('a');
  world.until(() => world.machine('a').member!.report.servers.length > 0, LIMIT_MS);
  world.advance(3000);
  changeLayout(world, 'b', 3);
  return early ?? history.findViolation();
}

testMutationsWith(changeBesideNewDisk, [
  {
    name: 'a member with a new disk votes on the layout as if it remembered its promises',
    apply: () =>
      patch(
        ShardLayoutController,
        'reconcile',
        (original) =>
          function (this: ShardLayoutController, groupView, layout) {
            original.call(this, groupView, withVoters(layout, groupView.all));
          },
      ),
    plan: (seed) => seed,
    rules: ['one-layout'],
  },
]);

testMutations([
  {
    name: 'members with --cluster drop an unlisted shard before its slots have moved',
    apply: () =>
      patch(ShardLayoutController, 'sustainedConditions' as 'reconcile', () => (_, { shards }) => ({
        drained: shards,
        silent: [],
      })),
    plan: (seed) =>
      carelessClusterScenario(seed, [
        stepAt(100, { step: 'change-list', adds: 3, rollout: 'at once' }),
        stepAt(200, { step: 'rebalance' }),
        stepAt(300, { step: 'change-list', removes: { count: 3, from: 'end' }, rollout: 'at once' }),
      ]),
    rules: ['drained-first', 'linearizable'],
  },
]);
