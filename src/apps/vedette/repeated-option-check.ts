/**
 * Refuses repeated options that select data. Commander keeps only the last value of a repeated option, which would silently omit some of
 * the data.
 */
import type { Command } from 'commander';

const DATA_SELECTING_OPTIONS: ReadonlySet<string> = new Set([
  ...['from', 'to', 'to-file', 'until', 'match', 'server', 'name', 'key', 'slot', 'keep', 'out'],
  ...['backup', 'backup-keep', 'dir', 'config', 'sentinel-config', 'members', 'witness'],
]);

/** Applies to subcommands too. An option may repeat the same value, and options that collect their values are exempt. */
export function refuseRepeatedOptions(command: Command): void {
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
