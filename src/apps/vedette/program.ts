/** The command line of `vedette`. */
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { BackupError } from '../../operations/backup/errors.js';
import { loginOptions, LoginSource, type LoginFlags } from '../vedette-cli/logins.js';
import { PasswordFileError } from '../vedette-cli/password-file.js';
import type { HostAndPort } from '../../client/address.js';
import { TlsFileError } from '../../client/tls-files.js';
import { withoutPasswords } from '../../base/config/hidden-passwords.js';
import { VEDETTE_VERSION } from '../../base/config/version.js';
import type { Platform } from '../../base/platform/platform.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { ServeError } from '../../member/model/errors.js';
import { LabError } from '../topologies/errors.js';
import { addAddressOptions } from './address-flags.js';
import { addBackupCommand } from './backup/backup-command.js';
import { addRestoreCommands } from './backup/restore-commands.js';
import { changeLog } from './change-log.js';
import { compareOptions, settingsOf, type CompareFlags } from './compare/command.js';
import { findEngines } from './compare/engines.js';
import { discover, discoverCluster } from './discover.js';
import { addLoginOptions } from './login-flags.js';
import { addMigrateCommands } from './migrate/migrate-command.js';
import { addMonitoringCommands } from './monitoring-commands.js';
import {
  addressesWithPort,
  countFrom,
  millisecondsFrom,
  SENTINEL_PORT,
  SERVER_PORT,
} from './option-values.js';
import { addProxyCommand } from './proxy-command.js';
import { refuseRepeatedOptions } from './repeated-options.js';
import { Screen } from './screen.js';
import { addGroupCommands } from './serve/group-commands.js';
import { addServeCommand } from './serve/serve-command.js';
import { addTlsOptions, platformFor, type TlsFlags } from './tls-flags.js';
import { addUpCommands } from './up/up-command.js';

const OTHER_EXECUTABLES = `
Other executables, each with its own --help:
  vedette-server     a server: a master, a replica or a cluster node
  vedette-sentinel   a sentinel
  vedette-cli        a client like redis-cli; --cluster manages clusters
  vedette-check-rdb  checks an RDB file for corruption
  vedette-check-aof  checks an AOF for corruption; --fix truncates it`;

interface DiscoverFlags extends LoginFlags, TlsFlags {
  readonly sentinel?: readonly HostAndPort[];
  readonly cluster?: readonly HostAndPort[];
  readonly slot?: number;
  readonly key?: string;
  readonly name: string;
  readonly timeout: number;
  readonly watch?: true;
  readonly json?: true;
}

/** Runs `vedette` with its command-line arguments. Resolves to the exit status. */
export async function runVedette(
  platform: Platform,
  terminal: Terminal,
  args: readonly string[],
): Promise<number> {
  let status = 0;
  const screenFor = (flags: { readonly json?: true }): Screen =>
    new Screen(terminal, platform, flags.json ?? false);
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

  addServeCommand(program, platform, (exitStatus) => (status = exitStatus));
  addGroupCommands(program, platform, terminal, (exitStatus) => (status = exitStatus));

  const upCommand = program.command('up').description('start a topology of local processes');
  addUpCommands(upCommand, platform, terminal, (upStatus) => (status = upStatus));

  addProxyCommand(program, platform);
  addMonitoringCommands(program, platform, terminal, (exitStatus) => (status = exitStatus));

  addBackupCommand(program, platform, terminal, (exitStatus) => (status = exitStatus));
  addRestoreCommands(program, platform, terminal, (exitStatus) => (status = exitStatus));
  addMigrateCommands(program, platform, terminal, (exitStatus) => (status = exitStatus));

  const discoverCommand = program
    .command('discover')
    .description('print the current master, or the masters of a cluster, verified by ROLE')
    .option('--sentinel <host:port>', 'a sentinel to ask; may be repeated', addressesWithPort(SENTINEL_PORT))
    .addOption(
      new Option('--cluster <host:port>', 'a node of a cluster to ask; may be repeated')
        .argParser(addressesWithPort(SERVER_PORT))
        .conflicts('sentinel'),
    )
    .addOption(
      new Option('--slot <number>', 'only the master of that slot').argParser(slotNumber).conflicts('key'),
    )
    .option('--key <key>', 'only the master of that key')
    .option('--name <name>', "the master's name", 'mymaster')
    .option('--timeout <time>', 'reply timeout for each sentinel or node', millisecondsFrom(1), 500)
    .option('--watch', 'keep running, and print each change')
    .option('--json', 'print JSON, one object per line');
  addAddressOptions(discoverCommand, platform, 'sentinel');
  addTlsOptions(addLoginOptions(discoverCommand)).action(async (flags: DiscoverFlags, command: Command) => {
    const screen = screenFor(flags);
    const watch = flags.watch ?? false;
    const log = changeLog(platform);
    const machine = platformFor(platform, flags, log);
    const logins = new LoginSource(platform, flags).watch(log);
    if (flags.cluster !== undefined) {
      const options = {
        nodes: flags.cluster,
        nodeTimeoutMs: flags.timeout,
        ...logins.server,
        optionalLogin: true,
      };
      const where = flags.slot ?? flags.key ?? null;
      status = await discoverCluster(machine, screen, options, { where, watch });
      return;
    }
    if (flags.sentinel === undefined) command.error('error: --sentinel or --cluster must be given');
    const options = {
      sentinels: flags.sentinel,
      name: flags.name,
      sentinelTimeoutMs: flags.timeout,
      ...loginOptions(logins),
    };
    status = await discover(machine, screen, options, { watch });
  });

  compareOptions(
    program.command('compare').description('measure the effects of a fault with Sentinel and in a cluster'),
    countFrom,
  ).action(async (flags: CompareFlags) => {
    // The module is loaded on demand, because the other commands do not need its libraries.
    const { compare, redraw } = await import('./compare/compare.js');
    const screen = screenFor({});
    const outputs = { reportFile: flags.out, resultsFile: flags.json };
    if (flags.from !== undefined) status = redraw(platform, screen, flags.from, outputs);
    else {
      const settings = { ...settingsOf(flags), engines: await findEngines(platform, flags) };
      status = await compare(platform, terminal, screen, settings, outputs);
    }
  });

  refuseRepeatedOptions(program);
  try {
    await program.parseAsync(args, { from: 'user' });
    return status;
  } catch (error) {
    if (error instanceof CommanderError) {
      // Commander has already printed its message. For help its status is 0, which a health check would take for HEALTHY.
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

/** Whether more than the name of a command follows `-h`. */
function isMeantAsHost(program: Command, args: readonly string[]): boolean {
  if (!args.includes('-h') || args.includes('--help')) return false;
  const names = program.commands
    .flatMap((command) => [command, ...command.commands])
    .map((command) => command.name());
  return args.slice(args.indexOf('-h') + 1).some((word) => !names.includes(word));
}

function slotNumber(text: string): number {
  const slot = countFrom(0)(text);
  if (slot >= SLOT_COUNT) throw new InvalidArgumentError(`There are ${SLOT_COUNT} slots.`);
  return slot;
}
