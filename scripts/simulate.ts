/** `npm run simulate`: starts the simulator (docs/internals/testing.md). It needs the build (`npm run build`). */
import { existsSync } from 'node:fs';

if (existsSync(new URL('../dist/', import.meta.url))) {
  const { runSimulator } = await import('#built/simulator/program.js');
  const { createNodePlatform } = await import('#built/base/platform/node/index.js');
  const { createNodeTerminal } = await import('#built/base/platform/node/terminal.js');
  process.exit(await runSimulator(createNodePlatform(), createNodeTerminal(), process.argv.slice(2)));
} else {
  console.error('Vedette is not built yet: run "npm ci" in its folder first.');
  process.exitCode = 1;
}
