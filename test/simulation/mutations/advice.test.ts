/** Faults in the advice of `vedette status`. */
import { GroupAdviceWriter } from '../../../src/operations/monitoring/model/managed/group-advice-writer.js';
import { AdviceWriter } from '../../../src/operations/monitoring/model/advice/advice-writer.js';
import { groupSite, type GroupCase } from '../advice/group-site.js';
import { instanceSite } from '../advice/instance-site.js';
import { followAdvice } from '../advice/operator.js';
import type { Case } from '../verdict/experiment.js';
import { testMutationsWith } from './mutation.js';
import { patch } from './patch.js';

const LAYOUT = {
  mode: 'sentinel',
  isDurable: false,
  isFast: false,
  replicas: 2,
  voters: 3,
  login: 'none',
  hosts: null,
} as const;

testMutationsWith<GroupCase | Case>(
  async (drawn) => (await followAdvice('shape' in drawn ? groupSite(drawn) : instanceSite(drawn))).violation,
  [
    {
      name: "the status advises one server's memory limit as the budget of a machine",
      apply: () =>
        patch(
          GroupAdviceWriter,
          'raiseMemory',
          () => AdviceWriter.prototype.raiseMemory as GroupAdviceWriter['raiseMemory'],
        ),
      plan: () => ({ seed: 1, shape: 'three shards', faults: [['full memory', 'a']] }),
      rules: ['silent-loss', 'useless-advice'],
    },
    {
      name: 'the status advises REPLICAOF for a second master without a warning',
      apply: () =>
        patch(
          AdviceWriter,
          'discard',
          () =>
            function (this: AdviceWriter, _warning, instance, ...words) {
              return [this.change(instance, ...words)];
            },
        ),
      plan: () => ({
        seed: 1,
        layout: LAYOUT,
        mistakes: [{ name: 'a replica is promoted by hand, and gets a write', at: ['server-3'] }],
        victim: 'process',
      }),
      rules: ['silent-loss'],
    },
  ],
);
