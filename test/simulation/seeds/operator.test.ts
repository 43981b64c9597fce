/** A few seeds with a careless operator, which run each of the commands that can destroy data. */
import { eachStep, OPERATOR, testSeeds } from './covering.js';

const STEPS = ['reshard', 'rebalance', 'accept-loss', 'resync', 'restore', 'change-list'];

testSeeds([OPERATOR], (plan) => eachStep(plan).filter((step) => STEPS.includes(step)));
