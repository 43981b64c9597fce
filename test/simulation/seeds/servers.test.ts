/** Seeds of manually configured servers, with each kind of fault. */
import { RUN_KINDS } from '../../simulator/plan/plan.js';
import { bareTopologies, eachFault, testSeeds } from './covering.js';

testSeeds(RUN_KINDS.flatMap(bareTopologies), eachFault);
