import { bareTopologies, eachPairOfFaults, testSeeds } from '../covering.js';

testSeeds(bareTopologies('cluster'), eachPairOfFaults);
