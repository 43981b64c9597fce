/** Runs `vedette-cli --cluster`, from the subcommand to the exit status. */
import type { Credentials } from '../../../client/credentials.js';
import type { Platform } from '../../../base/platform/platform.js';
import { supportsEscapeCodes, type Terminal } from '../../../base/platform/terminal.js';
import type { ClusterCommandLine } from './command-line.js';
import { ClusterManagerError } from './errors.js';
import type { ClusterNode } from './node.js';
import { Prompter } from './prompter.js';
import { Report } from './report.js';
import type { ClusterSession } from './session.js';
import { MoveFailed } from './slot-mover.js';
import { call, setNodeTimeout } from './subcommands/call-and-set-timeout.js';
import { backup } from './subcommands/backup.js';
import { create } from './subcommands/create.js';
import { helpText } from './subcommands/help.js';
import { importKeys } from './subcommands/import.js';
import { check, fix, info } from './subcommands/info-check-fix.js';
import { addNode, deleteNode } from './subcommands/membership.js';
import { rebalance } from './subcommands/rebalance.js';
import { reshard } from './subcommands/reshard.js';
import type { Subcommand } from './subcommands/subcommand.js';

const help: Subcommand = {
  name: 'help',
  arity: 0,
  synopsis: '',
  options: [],
  run: ({ report }) => {
    report.text(helpText(SUBCOMMANDS));
    return Promise.resolve(true);
  },
};

/** In the order of the help text. */
const SUBCOMMANDS: readonly Subcommand[] = [
  ...[
    create,
    check,
    info,
    fix,
    reshard,
    rebalance,
    addNode,
    deleteNode,
    call,
    setNodeTimeout,
    importKeys,
    backup,
  ],
  help,
];

/** Resolves to the exit status. */
export async function runClusterManager(
  platform: Platform,
  terminal: Terminal,
  { subcommand: name, subcommandArgs, options }: ClusterCommandLine,
  credentials: Credentials,
  timeoutMs: number | null,
): Promise<number> {
  const subcommand = SUBCOMMANDS.find((candidate) => candidate.name === name);
  if (subcommand === undefined) {
    terminal.writeError('Unknown --cluster subcommand\n');
    return 1;
  }
  const { arity } = subcommand;
  if (arity > 0 ? subcommandArgs.length !== arity : subcommandArgs.length < -arity) {
    terminal.writeError('[ERR] Wrong number of arguments for specified --cluster sub command\n');
    return 1;
  }
  const { environment } = platform.processes;
  const hasColor = supportsEscapeCodes(terminal, environment) && (environment.TERM ?? '').includes('xterm');
  const report = new Report(terminal, hasColor);
  const prompter = new Prompter(terminal, options.alwaysYes);
  const connected: ClusterNode[] = [];
  const session: ClusterSession = {
    platform,
    terminal,
    report,
    prompter,
    options,
    credentials,
    timeoutMs,
    connected,
  };
  try {
    return (await subcommand.run(session, subcommandArgs)) ? 0 : 1;
  } catch (error) {
    if (!(error instanceof ClusterManagerError)) throw error;
    printFailure(report, error, subcommandArgs);
    return 1;
  } finally {
    prompter.close();
    for (const node of connected) node.close();
  }
}

function printFailure(report: Report, error: ClusterManagerError, args: readonly string[]): void {
  if (error.message !== '') {
    if (error.stream === 'errors') report.standardError(error.message);
    else report.error(error.message);
  }
  if (error instanceof MoveFailed && error.openSlots.length > 0) {
    report.error(`*** Stopped. The following slots are left open, with no key lost: ${error.openSlots}.`);
    report.error(`*** Repair them with: vedette-cli --cluster fix ${args.join(' ')}`);
  }
}
