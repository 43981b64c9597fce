import { eachPairOfFaults, SHARDS, testSeeds } from '../covering.js';

testSeeds([SHARDS], eachPairOfFaults);
