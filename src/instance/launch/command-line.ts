/**
 * Parses the command line of vedette-server and vedette-sentinel exactly as redis-server does: an optional file, then
 * `--directive value ...`, which become configuration lines that override the file, and `-` for standard input.
 *
 * Pure functions. launch.ts carries out the request.
 */

import { bytesFromText, isWord, quoteBytes, splitArgs } from '../../base/resp/ascii.js';

export type LaunchRequest =
  | { readonly kind: 'version' }
  | { readonly kind: 'help' }
  | { readonly kind: 'unsupported'; readonly option: string }
  | { readonly kind: 'test-config'; readonly start: StartRequest }
  | StartRequest;

export interface StartRequest {
  readonly kind: 'start';
  readonly mode: 'server' | 'sentinel';
  /** The path of the configuration file, as given. */
  readonly path: string | null;
  /** Whether standard input contains more configuration. */
  readonly readStandardInput: boolean;
  /** The options as lines of a configuration file. */
  readonly options: string;
  /** Whether the command line is empty. */
  readonly isBare: boolean;
}

const TEST_CONFIG = '--test-config';

/** @param programName the name of the executable without its directory; one with `sentinel` in it starts a sentinel */
export function parseCommandLine(programName: string, args: readonly string[]): LaunchRequest {
  const [first = ''] = args;
  if (first === '-v' || first === '--version') return { kind: 'version' };
  if (first === '-h' || first === '--help') return { kind: 'help' };
  if (first === '--test-memory' || first === '--check-system') return { kind: 'unsupported', option: first };
  if (args.includes(TEST_CONFIG)) {
    const start = parseCommandLine(
      programName,
      args.filter((arg) => arg !== TEST_CONFIG),
    );
    return start.kind === 'start' ? { kind: 'test-config', start } : start;
  }
  const isSentinel = programName.includes('sentinel') || args.includes('--sentinel');
  const hasPath = args.length > 0 && !first.startsWith('-');
  const { options, readStandardInput } = readOptions(args, hasPath ? 1 : 0);
  return {
    kind: 'start',
    mode: isSentinel ? 'sentinel' : 'server',
    path: hasPath ? first : null,
    readStandardInput,
    options,
    isBare: args.length === 0,
  };
}

/** The values of options that may stand alone: `--save` then means no save points, and `--sentinel` has no value. */
const VALUE_IF_ALONE: Readonly<Record<string, string>> = { '--save': '""', '--sentinel': '' };

/**
 * Turns arguments into configuration lines. `--name` begins a line, unless it is the first value of the option before
 * it, because a value may start with two dashes. `"--name value"` in one argument is a whole line.
 */
function readOptions(
  args: readonly string[],
  start: number,
): { readonly options: string; readonly readStandardInput: boolean } {
  let options = '';
  let readStandardInput = false;
  let expectsValue = false;
  for (let index = start; index < args.length; index++) {
    const text = args[index] ?? '';
    const arg = bytesFromText(text);
    const isLast = index === args.length - 1;
    if (arg === '-' && (index === 0 || isLast)) {
      readStandardInput = true;
    } else if (expectsValue || !arg.startsWith('--')) {
      options += `${quoteBytes(arg)} `;
      expectsValue = false;
    } else {
      if (options !== '') options += '\n';
      options += `${arg.slice(2)} `;
      expectsValue = splitArgs(arg)?.length === 1;
      const alone = Object.keys(VALUE_IF_ALONE).find((name) => isWord(arg, name));
      if (expectsValue && alone !== undefined && (isLast || args[index + 1]?.startsWith('--') === true)) {
        options += VALUE_IF_ALONE[alone] ?? '';
        expectsValue = false;
      }
    }
  }
  return { options, readStandardInput };
}
