/** `vedette/setup` for Vitest, which runs this module before each test file. */
import { createRequire } from 'node:module';

await createRequire(import.meta.url)('./prepare.cjs').prepareTestFile();
