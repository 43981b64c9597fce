/** The entry point of `vedette`, with Node's platform and the terminal. */
import { programArguments } from '../platform/node/arguments.js';
import { createNodePlatform } from '../platform/node/index.js';
import { whyNoServers } from '../platform/node/runtime.js';
import { createNodeTerminal } from '../platform/node/terminal.js';
import { runVedette } from './program.js';

/** The commands that start servers, which some runtimes cannot run. */
const SERVER_COMMANDS = ['serve', 'up', 'compare'];

/** Runs `vedette` with this process's arguments and ends the process. */
export async function main(): Promise<void> {
  const args = programArguments();
  const platform = createNodePlatform();
  const terminal = createNodeTerminal();
  const refusal = SERVER_COMMANDS.includes(args[0]) ? whyNoServers() : null;
  if (refusal !== null) terminal.writeError(`${refusal}\n`);
  platform.processes.exit(refusal === null ? await runVedette(platform, terminal, args) : 1);
}
