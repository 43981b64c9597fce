/**
 * The entry point of vedette-server and vedette-sentinel. It provides the real platform and the code of the server.
 *
 * No module of a server may be imported with `import()`. The bundler would turn its constants and classes into variables,
 * which V8 has to read and check at every use.
 */

import { createHostProcess } from '../../base/platform/node/host-process.js';
import { createNodePlatform } from '../../base/platform/node/index.js';
import { whyNoServers } from '../../base/platform/node/runtime-support-check.js';
import { createNodeTerminal } from '../../base/platform/node/terminal.js';
import { composeDataServer } from './data-server.js';
import { launch } from './launch.js';
import { composeSentinelServer } from './sentinel-server.js';

const composeOnlyServer: typeof composeDataServer = (parts) => {
  const service = composeDataServer(parts);
  service.server.compaction.manageProcessMemory();
  return service;
};

export function main(): void {
  const platform = createNodePlatform();
  const refusal = whyNoServers();
  if (refusal !== null) {
    createNodeTerminal().writeError(`${refusal}\n`);
    platform.processes.exit(1);
    return;
  }
  launch(platform, createHostProcess(), {
    server: () => Promise.resolve(composeOnlyServer),
    sentinel: () => Promise.resolve(composeSentinelServer),
  });
}
