/** The options with which `vedette up` and `vedette compare` take the user's configuration files. */
import { InvalidArgumentError, type Command } from 'commander';
import { quoteArg } from '../../base/resp/ascii.js';
import type { OutputPrinter } from './output-printer.js';
import { wrap } from './text-layout.js';

export function addConfigOption(command: Command): Command {
  return command.option('--config <file>', 'your redis.conf; its addresses, ports and paths are replaced');
}

export function addSentinelConfigOptions(command: Command): Command {
  return command
    .option('--sentinel-config <file>', "your sentinel.conf, with the master's name, quorum and timeouts")
    .option(
      '--master-name <name>',
      "the master's name (default: the first one in --sentinel-config, or mymaster)",
      masterName,
    );
}

/** Prints the notes to standard error, because standard output belongs to --exec or to JSON. */
export function printNotes(screen: OutputPrinter, notes: readonly string[]): void {
  for (const note of notes) screen.error(wrap(note, 2, 0));
}

function masterName(text: string): string {
  if (quoteArg(text) !== text) throw new InvalidArgumentError('It must be ASCII without blanks and quotes.');
  return text;
}
