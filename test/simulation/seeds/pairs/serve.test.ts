import { eachPairOfFaults, SERVE, testSeeds } from '../covering.js';

testSeeds([SERVE], eachPairOfFaults);
