/** The verdict comes true for drawn topologies with up to three mistakes, in virtual time. */
import { testCases } from './verdict/agreement.js';

testCases(0, 100);
