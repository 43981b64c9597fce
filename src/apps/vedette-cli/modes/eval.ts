/** `--eval script.lua key ... , argument ...`: sends a Lua script with EVAL. */
import type { Disk } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import { CliError } from '../errors.js';

/** Separates the keys from the other arguments. */
const SEPARATOR = ',';

/** @throws CliError when the file cannot be read */
export function evalCommand(disk: Disk, path: string, args: readonly string[]): string[] {
  let script;
  try {
    script = disk.readFileSync(path).latin1Slice();
  } catch (error) {
    throw new CliError(`Can't open file '${path}': ${systemErrorText(error as Error)}`);
  }
  const separator = args.indexOf(SEPARATOR);
  const keys = separator === -1 ? args : args.slice(0, separator);
  const rest = separator === -1 ? [] : args.slice(separator + 1);
  return ['EVAL', script, String(keys.length), ...keys, ...rest];
}
