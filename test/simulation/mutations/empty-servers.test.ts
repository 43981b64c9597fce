/** Faults in the rule by which a durable group that has formed from empty servers yields to older data. */
import { EmptyStart } from '../../../src/failover/durable/empty-start.js';
import { DataLossGuard } from '../../../src/replication/data-loss-guard/data-loss-guard.js';
import { runEmptyServers, type EmptyServersPlan } from '../empty-servers.js';
import { testMutationsWith } from './mutation.js';
import { patch, patchGetter } from './patch.js';

const planOf = (delayMs: number) => (): EmptyServersPlan => ({
  seed: 1,
  shape: 'sentinels',
  delayMs,
  writesEarly: true,
});

testMutationsWith(runEmptyServers, [
  {
    name: 'two empty servers keep their new group when the third returns with the data',
    apply: () => patch(EmptyStart, 'yieldsTo', () => () => false),
    plan: planOf(4000),
    rules: ['known-dataset'],
  },
  {
    name: 'a running replica with the data comes too late for the first replies of two empty servers',
    apply: () => patchGetter(DataLossGuard, 'defendsData', () => false),
    plan: (seed): EmptyServersPlan => ({
      seed: Number(seed.split('-')[1]),
      shape: 'directed',
      delayMs: null,
      writesEarly: true,
    }),
    timings: 9,
    rules: ['known-dataset'],
  },
  {
    name: 'a group that has started empty gives up its writes after the window',
    apply: () =>
      patch(
        EmptyStart,
        'yieldsTo',
        (original) =>
          function (this: EmptyStart, context, record, replica) {
            return original.call(this, { ...context, nowMs: -Infinity }, record, replica);
          },
      ),
    plan: planOf(15_000),
    rules: ['kept-writes'],
  },
]);
