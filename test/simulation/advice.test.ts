/** An operator follows `vedette status` in random broken states, in virtual time. advice-seeds.test.ts has further ones. */
import { testGroups, testInstances } from './advice/cases.js';

testInstances(0, 16);
testGroups(0, 4);
