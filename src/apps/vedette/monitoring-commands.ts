/** The command lines of `vedette status`, `load`, `history` and `watch`. Their code is loaded when they run. */
import type { Command } from 'commander';
import type { Platform } from '../../base/platform/platform.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { addListenTlsOptions } from './listen-tls.js';
import { portNumber } from './option-values.js';
import { Screen } from './screen.js';
import { addSiteOptions, DEFAULT_PAGE_PORT } from './site-flags.js';
import type { LoadFlags } from './status/load.js';
import type { WatchFlags } from './status/watch.js';
import { accessFrom, addTargetOptions, type TargetFlags } from './target-flags.js';

interface PrintFlags extends TargetFlags {
  readonly json?: true;
  readonly all?: true;
}

/** @param onStatus gets the exit status */
export function addMonitoringCommands(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  const screenFor = ({ json }: PrintFlags): Screen => new Screen(terminal, platform, json ?? false);

  addTargetOptions(
    program.command('status').description('tell whether a failover would work now, and what to mend'),
    platform,
  )
    .option('--all', 'leave out no server, sentinel, verdict or command')
    .option('--json', 'print one JSON object')
    .addHelpText('after', '\nExit status: 0 healthy, 1 a failover would not work now, 2 down')
    .action(async (_member: unknown, flags: PrintFlags, command: Command) => {
      const { status } = await import('./status/status.js');
      onStatus(
        await status(
          await accessFrom(platform, flags, command, 'show'),
          screenFor(flags),
          flags.all ?? false,
        ),
      );
    });

  addTargetOptions(
    program.command('load').description('show what takes the time and the memory, and the slow log'),
    platform,
  )
    .option('--largest-keys', 'also search the largest keys, at a replica')
    .option('--all', 'shorten no table')
    .option('--json', 'print one JSON object')
    .addHelpText('after', '\nExit status: 0 measured, 1 the search is incomplete, 2 no master answers')
    .action(async (_member: unknown, flags: PrintFlags & LoadFlags, command: Command) => {
      const { load } = await import('./status/load.js');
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

  const watchCommand = program.command('watch').description('serve a live page, metrics and health checks');
  addListenTlsOptions(watchCommand);
  addSiteOptions(
    addTargetOptions(watchCommand, platform)
      .option('--port <port>', 'the port for HTTP', portNumber, DEFAULT_PAGE_PORT)
      .option('--show-keys', 'show keys and arguments to all who can open the page'),
  ).action(async (_member: unknown, flags: TargetFlags & WatchFlags, command: Command) => {
    const { watch } = await import('./status/watch.js');
    onStatus(await watch(await accessFrom(platform, flags, command), screenFor(flags), flags));
  });
}
