/** The entry point of vedette-cli, with Node's platform and the terminal. */
import { programArguments } from '../../base/platform/node/arguments.js';
import { createNodePlatform } from '../../base/platform/node/index.js';
import { createNodeTerminal } from '../../base/platform/node/terminal.js';
import { runCli } from './program.js';

/** The exit status that a shell reports for a program ended by SIGPIPE. */
const ENDED_BY_SIGPIPE = 128 + 13;

export async function main(): Promise<void> {
  const platform = createNodePlatform();
  // Node ignores SIGPIPE. Without this callback, `vedette-cli --stat | head` would never end.
  const terminal = createNodeTerminal(() => platform.processes.exit(ENDED_BY_SIGPIPE));
  platform.processes.exit(await runCli(platform, terminal, programArguments()));
}
