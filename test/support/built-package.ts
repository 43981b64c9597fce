/** The package from dist/. It loads at once, where the test runner needs seconds to compile the sources of the servers. */
import { createRequire } from 'node:module';
import type * as vedette from '../../src/index.js';

export const built = createRequire(import.meta.url)('../../dist/index.cjs') as typeof vedette;
