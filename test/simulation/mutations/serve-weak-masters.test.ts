/** A deliberate fault in the hand-over of a weak master. */
import { MasterFitnessController } from '../../../src/member/fitness/master-fitness-controller.js';
import { testMutations } from './mutation.js';
import { wrapGetter } from './patch.js';
import { withProcedure } from './served-plans.js';

testMutations([
  {
    name: 'a member does not tell that it has handed over for a weakness',
    apply: () =>
      wrapGetter(MasterFitnessController, 'report', (fitness) => ({ ...fitness, yieldedFor: undefined })),
    plan: withProcedure('load that starves each master'),
    rules: ['steady-master'],
  },
]);
