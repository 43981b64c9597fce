/** Parses the command line of `vedette`, and prints its errors. */
import { Command, CommanderError } from 'commander';
import { BackupError } from '../../operations/backup/errors.js';
import { PasswordFileError } from '../../base/config/password-file.js';
import { TlsFileError } from '../../client/tls-files.js';
import { withoutPasswords } from '../../base/config/password-redaction.js';
import { VEDETTE_VERSION } from '../../base/config/version.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import { ServeError } from '../../member/model/errors.js';
import { LabError } from '../topologies/errors.js';

const DATA_SELECTING_OPTIONS: ReadonlySet<string> = new Set([
  ...['from', 'to', 'to-file', 'until', 'match', 'server', 'name', 'key', 'slot', 'keep', 'out'],
  ...['backup', 'backup-keep', 'dir', 'config', 'sentinel-config', 'members', 'witness'],
]);

const OTHER_EXECUTABLES = `
Other executables, each with its own --help:
  vedette-server     a server: a master, a replica or a cluster node
  vedette-sentinel   a sentinel
  vedette-cli        a client like redis-cli; --cluster manages clusters
  vedette-check-rdb  checks an RDB file for corruption
  vedette-check-aof  checks an AOF for corruption; --fix truncates it`;

/** Resolves to the exit status. */
export async function runCommandLine(
  terminal: Terminal,
  args: readonly string[],
  addCommands: (program: Command, onStatus: (status: number) => void) => void,
): Promise<number> {
  let status = 0;
  const program = new Command('vedette')
    .description('A Redis-compatible high-availability server, and the tools to operate it')
    .version(VEDETTE_VERSION)
    .addHelpText('after', OTHER_EXECUTABLES)
    .exitOverride()
    .configureOutput({
      writeOut: (text) => terminal.write(bytesFromText(text)),
      writeErr: (text) => terminal.writeError(bytesFromText(text)),
      outputError: (text, write) => write(withoutPasswords(text)),
    });

  addCommands(program, (exitStatus) => (status = exitStatus));
  refuseRepeatedOptions(program);
  try {
    await program.parseAsync(args, { from: 'user' });
    return status;
  } catch (error) {
    if (error instanceof CommanderError) {
      // Commander has already printed its message. After printing help its status is 0, which a health check would mistake for HEALTHY.
      if (error.exitCode !== 0 || !isMeantAsHost(program, args)) return error.exitCode;
      terminal.writeError('error: -h names no host here, so only the help was printed\n');
      return 1;
    }
    const isExplained =
      error instanceof LabError ||
      error instanceof ServeError ||
      error instanceof BackupError ||
      error instanceof RangeError ||
      error instanceof TlsFileError ||
      error instanceof PasswordFileError;
    if (!isExplained) throw error;
    terminal.writeError(bytesFromText(`vedette: ${withoutPasswords(error.message)}\n`));
    return 1;
  }
}

/** Whether `-h` was meant as a host option rather than help: it is followed by more than a command name. */
function isMeantAsHost(program: Command, args: readonly string[]): boolean {
  if (!args.includes('-h') || args.includes('--help')) return false;
  const names = program.commands
    .flatMap((command) => [command, ...command.commands])
    .map((command) => command.name());
  return args.slice(args.indexOf('-h') + 1).some((word) => !names.includes(word));
}

/**
 * Refuses repeated options that select data, because Commander keeps only the last value, which would silently omit some of the data.
 * Applies to subcommands too. An option may repeat the same value, and options that collect their values are exempt.
 */
function refuseRepeatedOptions(command: Command): void {
  for (const option of command.options) {
    if (!DATA_SELECTING_OPTIONS.has(option.name()) || option.description.includes('may be repeated'))
      continue;
    let first: string | undefined;
    command.on(`option:${option.name()}`, (value: string) => {
      if ((first ??= value) !== value)
        command.error(`error: ${option.long} takes one value, and was given '${first}' and '${value}'`);
    });
  }
  for (const subcommand of command.commands) refuseRepeatedOptions(subcommand);
}
