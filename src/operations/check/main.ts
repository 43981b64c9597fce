/** The entry point of vedette-check-rdb and vedette-check-aof, with Node's platform and the terminal. */
import { programArguments } from '../../base/platform/node/arguments.js';
import { createNodePlatform } from '../../base/platform/node/index.js';
import { createNodeTerminal } from '../../base/platform/node/terminal.js';
import { runCheckAof, runCheckRdb } from './program.js';

export async function main(format: 'rdb' | 'aof'): Promise<void> {
  const platform = createNodePlatform();
  const run = format === 'rdb' ? runCheckRdb : runCheckAof;
  platform.processes.exit(await run(platform, createNodeTerminal(), programArguments()));
}
