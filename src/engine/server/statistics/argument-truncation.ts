/** Arguments in the output of SLOWLOG and MONITOR. Long ones are cut, with the number of missing bytes. */
import { quoteBytes } from '../../../base/resp/ascii.js';

/** The limit for one command in MONITOR's output. Quoting can quadruple its length, and the line must fit in one string. */
const MAX_MONITORED_BYTES = 16 * 1024 * 1024;
/** Two quotes and a space. */
const BYTES_AROUND_ARGUMENT = 3;

export function truncateArgument(argument: string, maxBytes: number): string {
  if (argument.length <= maxBytes) return argument;
  // A copy, because a substring keeps the whole string in memory.
  const beginning = Buffer.from(argument.slice(0, maxBytes), 'latin1').latin1Slice();
  return withMissingBytes(beginning, argument.length);
}

export function withMissingBytes(beginning: string, totalBytes: number): string {
  const missing = totalBytes - beginning.length;
  return missing === 0 ? beginning : `${beginning}... (${missing} more bytes)`;
}

export function formatForMonitor(args: readonly string[], maxBytes = MAX_MONITORED_BYTES): string {
  const shown: string[] = [];
  let remainingBytes = maxBytes;
  for (const argument of args) {
    if (remainingBytes <= 0) {
      shown.push(`... (${args.length - shown.length} more arguments)`);
      break;
    }
    shown.push(quoteBytes(truncateArgument(argument, remainingBytes)));
    remainingBytes -= argument.length + BYTES_AROUND_ARGUMENT;
  }
  return shown.join(' ');
}
