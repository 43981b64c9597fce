/** Checks the options of `vedette up` against a topology that its directory already holds. */
import type { Command } from 'commander';
import { LabError } from '../../topologies/errors.js';

/** False if the option has its value only by default. */
export function isGiven(command: Command, option: string): boolean {
  return command.getOptionValueSource(option) === 'cli';
}

/**
 * @param summary describes the topology in the directory
 * @param saved the numbers of that topology, keyed by the option that sets them
 * @throws LabError OTHER_TOPOLOGY when a given option requests another number
 */
export function requireMatchingOptions(
  command: Command,
  directory: string,
  summary: string,
  saved: Readonly<Record<string, number>>,
): void {
  const others = Object.entries(saved).filter(([option, count]) => {
    const value: unknown = command.getOptionValue(option);
    return isGiven(command, option) && value !== count && !(option === 'port' && value === 0);
  });
  if (others.length === 0) return;
  const flags = others.map(([option, count]) => `${flagOf(command, option)} ${count}`).join(' and ');
  throw new LabError(
    'OTHER_TOPOLOGY',
    `${directory}\n` +
      `holds ${summary} with ${flags}.\n` +
      'Omit these options to reuse it, or choose another directory.',
  );
}

/** `--sentinel-port` for `sentinelPort`. */
function flagOf({ options }: Command, option: string): string | undefined {
  return options.find((candidate) => candidate.attributeName() === option)?.long;
}
