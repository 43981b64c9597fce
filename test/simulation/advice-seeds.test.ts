/** Further cases of advice.test.ts. `VEDETTE_STATUS_LOG` names a file that gets every status, for reading. */
import { testGroups, testInstances } from './advice/cases.js';

testInstances(20, 200);
testGroups(5, 80);
