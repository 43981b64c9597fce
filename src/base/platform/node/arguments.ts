/** The arguments of this process with their original bytes. Node replaces bytes that are not UTF-8 by U+FFFD. */
import { existsSync, readFileSync } from 'node:fs';
import { decodeEscaping } from '../surrogate-escape.js';

const REPLACEMENT = '\ufffd';
/** Only Linux has this file. */
const COMMAND_LINE = '/proc/self/cmdline';

/** The arguments after the script. Bytes that are not UTF-8 are escaped (surrogate-escape.ts) where the system still has them. */
export function programArguments(): readonly string[] {
  const args = process.argv.slice(2);
  if (!args.some((arg) => arg.includes(REPLACEMENT)) || !existsSync(COMMAND_LINE)) return args;
  // Each argument ends with a zero byte.
  const originals = readFileSync(COMMAND_LINE, 'latin1')
    .split('\0')
    .slice(-args.length - 1, -1);
  // A process title (`node --title`) overwrites the command line.
  const isIntact = args.every(
    (arg, index) => arg === Buffer.from(originals[index] ?? '', 'latin1').toString(),
  );
  return isIntact ? originals.map(decodeEscaping) : args;
}
