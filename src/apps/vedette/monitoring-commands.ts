/** The command lines of `vedette status`, `load`, `history` and `watch`. Their code is loaded when they run. */
import { Option, type Command } from 'commander';
import type { Platform } from '../../base/platform/platform.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { addListenTlsOptions } from './listener-tls-flags.js';
import { portNumber } from './option-values.js';
import { OutputPrinter } from './output-printer.js';
import { addHttpOptions, DEFAULT_DASHBOARD_PORT } from './http-flags.js';
import type { LoadFlags } from './status/load-command.js';
import type { WatchFlags } from './status/watch.js';
import { accessFrom, addTargetOptions, type TargetFlags } from './target-flags.js';

interface PrintFlags extends TargetFlags {
  readonly json?: true;
  readonly all?: true;
  readonly harden?: true;
  readonly canStop?: string;
}

export function addMonitoringCommands(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  const screenFor = ({ json }: PrintFlags): OutputPrinter =>
    new OutputPrinter(terminal, platform, json ?? false);

  addTargetOptions(
    program.command('status').description('report whether a failover would work now, and what to fix'),
    platform,
  )
    .option('--all', 'show every server, sentinel, verdict and command')
    .option('--harden', 'print the steps to lossless and fast failovers for these sentinels or this cluster')
    .addOption(
      new Option(
        '--can-stop <host:port>',
        'exit with 0 only if this sentinel, server or node may stop now; for a master, print its switchover',
      ).conflicts('harden'),
    )
    .option('--json', 'print one JSON object')
    .addHelpText('after', '\nExit status: 0 healthy, 1 a failover would not work now, 2 down')
    .action(async (_member: unknown, flags: PrintFlags, command: Command) => {
      const access = await accessFrom(platform, flags, command, 'show');
      if (flags.harden) {
        const { harden } = await import('./status/harden.js');
        return onStatus(await harden(access, screenFor(flags), flags));
      }
      if (flags.canStop !== undefined) {
        const { canStop } = await import('./status/can-stop.js');
        return onStatus(await canStop(flags.canStop, access, screenFor(flags), flags));
      }
      const { status } = await import('./status/status.js');
      onStatus(await status(access, screenFor(flags), flags.all ?? false));
    });

  addTargetOptions(
    program
      .command('load')
      .description('show latency, memory use, the busiest commands and clients, and the slow log'),
    platform,
  )
    .option('--largest-keys', 'also scan a replica for the largest keys')
    .option('--all', 'show all rows of each table')
    .option('--json', 'print one JSON object')
    .addHelpText('after', '\nExit status: 0 measured, 1 the search is incomplete, 2 no master answers')
    .action(async (_member: unknown, flags: PrintFlags & LoadFlags, command: Command) => {
      const { load } = await import('./status/load-command.js');
      onStatus(await load(await accessFrom(platform, flags, command, 'show'), screenFor(flags), flags));
    });

  addTargetOptions(
    program.command('history').description('print the last failovers as one timeline'),
    platform,
  )
    .option('--json', 'print one JSON object')
    .action(async (_member: unknown, flags: PrintFlags, command: Command) => {
      const { history } = await import('./status/history.js');
      onStatus(await history(await accessFrom(platform, flags, command), screenFor(flags)));
    });

  const watchCommand = program.command('watch').description('serve a dashboard, metrics and health checks');
  addListenTlsOptions(watchCommand);
  addHttpOptions(
    addTargetOptions(watchCommand, platform)
      .option('--port <port>', 'the HTTP port', portNumber, DEFAULT_DASHBOARD_PORT)
      .option('--show-keys', 'show keys and arguments to anyone who can open the dashboard'),
  ).action(async (_member: unknown, flags: TargetFlags & WatchFlags, command: Command) => {
    const { watch } = await import('./status/watch.js');
    onStatus(await watch(await accessFrom(platform, flags, command), screenFor(flags), flags));
  });
}
