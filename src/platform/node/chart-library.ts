/** Finds the standalone build of Chart.js, which pages load. */
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

export function chartLibraryPath(): string {
  // The package does not export this file, and `import.meta.resolve` needs Node 20.6.
  return join(dirname(createRequire(import.meta.url).resolve('chart.js')), 'chart.umd.min.js');
}
