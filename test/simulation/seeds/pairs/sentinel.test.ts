import { bareTopologies, eachPairOfFaults, testSeeds } from '../covering.js';

testSeeds(bareTopologies('sentinel'), eachPairOfFaults);
