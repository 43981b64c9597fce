/** Runs `vedette` as this process, with Node's platform and the terminal. */
import { programArguments } from '../../base/platform/node/arguments.js';
import { createNodePlatform } from '../../base/platform/node/index.js';
import { whyNoServers } from '../../base/platform/node/runtime-support-check.js';
import { createNodeTerminal } from '../../base/platform/node/terminal.js';
import type { Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { withSourceAddress } from '../topologies/fault-network.js';

/** The commands that start servers, which some runtimes cannot run. */
const SERVER_COMMANDS = ['serve', 'up', 'compare'];

/** Exits the process with the status that `run` returns. */
export async function runAsProcess(
  run: (platform: Platform, terminal: Terminal, args: readonly string[]) => Promise<number>,
): Promise<void> {
  const args = programArguments();
  const platform = withSourceAddress(createNodePlatform());
  const runsServers = SERVER_COMMANDS.includes(args[0]);
  const losses = new Set<string>();
  const terminal = createNodeTerminal((error) => {
    // EPIPE is no error, because a reader such as `head` may close the pipe early. Nor is lost output of servers, which is only a log.
    if (error.code !== 'EPIPE' && !runsServers) losses.add(systemErrorText(error));
  });
  const refusal = runsServers ? whyNoServers() : null;
  if (refusal !== null) terminal.writeError(`${refusal}\n`);
  const status = refusal === null ? await run(platform, terminal, args) : 1;
  for (const loss of losses) terminal.writeError(`The output is incomplete: ${loss}\n`);
  platform.processes.exit(status === 0 && losses.size > 0 ? 1 : status);
}
