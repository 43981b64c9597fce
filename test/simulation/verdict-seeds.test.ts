/** Further cases of verdict.test.ts. `VEDETTE_VERDICT_CASES` sets their number; a thousand take some minutes. */
import { testCases } from './verdict/agreement.js';

testCases(100, Number(process.env.VEDETTE_VERDICT_CASES ?? 400));
