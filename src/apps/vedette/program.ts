/** The commands of `vedette`. */
import type { Platform } from '../../base/platform/platform.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { addBackupCommand } from './backup/backup-command.js';
import { addRestoreCommands } from './backup/restore-commands.js';
import { runCommandLine } from './command-line.js';
import { addCompareCommand } from './compare/command.js';
import { addControlCommands } from './control/control-command.js';
import { addDiscoverCommand } from './discover-command.js';
import { addMigrateCommands } from './migrate/migrate-command.js';
import { addMonitoringCommands } from './monitoring-commands.js';
import { addProxyCommand } from './proxy-command.js';
import { addGroupCommands } from './serve/group-commands.js';
import { addServeCommand } from './serve/serve-command.js';
import { addUpCommands } from './up/up-command.js';

const EXAMPLE = `Start a group on this machine, and kill its master in the dashboard:
  vedette up sentinel --demo --watch
`;

/** Resolves to the exit status. */
export function runVedette(platform: Platform, terminal: Terminal, args: readonly string[]): Promise<number> {
  return runCommandLine(terminal, args, (program, onStatus) => {
    program.addHelpText('before', EXAMPLE);

    program.commandsGroup('Commands to test a service against failovers:');
    const upCommand = program.command('up').description('start a topology of local processes');
    addUpCommands(upCommand, platform, terminal, onStatus);
    addControlCommands(program, platform, terminal);
    addCompareCommand(program, platform, terminal, onStatus);

    program.commandsGroup('Commands to monitor any group or cluster:');
    addMonitoringCommands(program, platform, terminal, onStatus);

    program.commandsGroup('Commands for the clients of groups and clusters:');
    addProxyCommand(program, platform);
    addDiscoverCommand(program, platform, terminal, onStatus);

    program.commandsGroup('Commands to run a self-managing group:');
    addServeCommand(program, platform, onStatus);
    addGroupCommands(program, platform, terminal, onStatus);

    program.commandsGroup('Commands to back up and migrate:');
    addBackupCommand(program, platform, terminal, onStatus);
    addRestoreCommands(program, platform, terminal, onStatus);
    addMigrateCommands(program, platform, terminal, onStatus);

    // The subcommands already exist, so they do not inherit this help configuration.
    program.configureHelp({
      visibleCommands: ({ commands }) => [...commands],
      subcommandTerm: (command) => command.name(),
    });
  });
}
