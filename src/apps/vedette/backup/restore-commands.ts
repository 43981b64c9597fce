/** The command lines of `vedette backups` and `vedette restore`. Their code is loaded when they run. */
import { Option, type Command } from 'commander';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { OutputPrinter } from '../output-printer.js';
import { identityOption } from './encryption-key-flags.js';
import { parsePointInTime } from './point-in-time.js';
import type { ListingFlags, RestoreFlags } from './restore-flags.js';
import { addServerOptions } from './server-flags.js';
import { parseSlots } from './slot-ranges.js';

export function addRestoreCommands(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  program
    .command('backups')
    .description('list the restore points in a backup location')
    .argument('<location>', 'the backup location: a directory or s3://bucket/prefix')
    .option('--verify', 'verify the backups by reading and loading them')
    .addOption(
      new Option('--delete <time>', 'delete the backups of the lost data whose history ends at this time')
        .argParser((text) => parsePointInTime(text, platform.clock))
        .conflicts('verify'),
    )
    .addOption(identityOption())
    .option('--json', 'print one JSON object')
    .action(async (location: string, flags: ListingFlags) => {
      const { backups } = await import('./list-backups.js');
      const screen = new OutputPrinter(terminal, platform, flags.json ?? false);
      onStatus(await backups(platform, screen, location, flags));
    });

  const restoreCommand = program
    .command('restore')
    .description('restore a backup into running servers, or into a file')
    .option(
      '--from <location>',
      'a directory, s3://bucket/prefix, an RDB file, or - for standard input; may be repeated with files',
      (text, earlier: readonly string[] = []) => [...earlier, text],
    )
    .option('--until <time>', 'the point in time to restore (default: the latest)', (text) =>
      parsePointInTime(text, platform.clock),
    )
    .addOption(identityOption())
    .option('--match <pattern>', 'restore only the keys that match this pattern')
    .option(
      '--slots <ranges>',
      'restore only the missing keys of these slots, such as 0-99,8192-16383',
      parseSlots,
    )
    .option('--replace', "delete the target's data first")
    .addOption(
      new Option('--replace-users', "replace a group's own users and settings").conflicts([
        'match',
        'slots',
        'toFile',
        'dataOnly',
      ]),
    )
    .option('--data-only', 'do not restore users and settings')
    .option('--allow-incomplete', 'accept a backup that was taken during an incomplete restore')
    .addOption(
      new Option(
        '--discard',
        'in place of --from: give up an interrupted restore, and delete its keys',
      ).conflicts(['from', 'toFile', 'dryRun', 'match', 'serveIncomplete']),
    )
    .addOption(
      new Option(
        '--serve-incomplete',
        'accept Redis or Valkey, which serve clients during the restore, and overwrite no key; without --from: give up an interrupted restore, and serve its keys as they are',
      ).conflicts('toFile'),
    )
    .option('--dry-run', 'check everything and change nothing')
    .option('--json', 'print one JSON object')
    .addOption(
      new Option('--to-file <file>', 'write an RDB file').conflicts(['server', 'sentinel', 'cluster']),
    );
  addServerOptions(restoreCommand, platform).action(
    async (_member: unknown, flags: RestoreFlags, command: Command) => {
      const { restore } = await import('./restore.js');
      onStatus(
        await restore(platform, new OutputPrinter(terminal, platform, flags.json ?? false), flags, command),
      );
    },
  );
}
