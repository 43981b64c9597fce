/** The command line of `vedette backup`. Its code is loaded when it runs. */
import type { Command } from 'commander';
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import { countFrom, parseDuration } from '../option-values.js';
import { OutputPrinter } from '../output-printer.js';
import type { BackupFlags } from './backup-flags.js';
import { publicKeysOption } from './encryption-key-flags.js';
import { addServerOptions } from './server-flags.js';

export function addBackupCommand(
  program: Command,
  platform: Platform,
  terminal: Terminal,
  onStatus: (status: number) => void,
): void {
  const backupCommand = program
    .command('backup')
    .description('back up a server, a group or a cluster, once or continuously')
    .requiredOption('--to <location>', 'the backup location: a directory or s3://bucket/prefix')
    .addOption(publicKeysOption('--encrypt-to'))
    .option('--follow', 'keep running, and archive every write')
    .option(
      '--keep <duration>',
      'the retention period; older backups are deleted (default with --follow: 7d)',
      parseDuration,
    )
    .option(
      '--snapshot-every <duration>',
      'the interval between snapshots with --follow (default: 6h)',
      parseDuration,
    )
    .option('--take-over', 'make this source the owner of a location whose deployment it has replaced')
    .option('--buffer-mb <number>', 'memory for buffering writes during a storage outage', countFrom(1), 128)
    .option('--client-name <name>', 'the name of its connections in CLIENT LIST')
    .option('--member-cert', "--cert is a member's certificate, so accept its names at every host")
    .option('--json', 'print JSON, one object per line');
  addServerOptions(backupCommand, platform).action(
    async (_member: unknown, flags: BackupFlags, command: Command) => {
      if (flags.snapshotEvery !== undefined && flags.follow === undefined)
        command.error('error: --snapshot-every needs --follow');
      if (flags.takeOver !== undefined && flags.follow !== undefined)
        command.error('error: --take-over needs a single backup, without --follow');
      // A manual backup next to a member that encrypts its backups must be encrypted too.
      const encryptTo =
        flags.encryptTo ?? (platform.processes.environment.VEDETTE_BACKUP_ENCRYPT_TO || undefined);
      const { backup } = await import('./backup.js');
      onStatus(
        await backup(
          platform,
          new OutputPrinter(terminal, platform, flags.json ?? false),
          { ...flags, encryptTo },
          command,
        ),
      );
    },
  );
}
