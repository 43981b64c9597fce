/** The timeouts of blocking commands. A command that is sent again waits only for the rest of its time. */
import { toLowerAscii } from '../../base/resp/ascii.js';
import { parseDouble } from '../../base/resp/numbers.js';
import { blockTimeoutIndex } from './command-table.js';

/** The lowest timeout that is sent, because 0 means forever, and servers round very short ones to 0. */
const MIN_TIMEOUT_MS = 10;

export function withRemainingTimeout(args: readonly string[], elapsedMs: number): readonly string[] {
  const { index, unitMs } = timeoutOf(args);
  const timeoutMs = parseDouble(args[index] ?? '') * unitMs;
  // The server answers an invalid timeout with its own error.
  if (!(timeoutMs > MIN_TIMEOUT_MS && timeoutMs <= Number.MAX_SAFE_INTEGER)) return args;
  const remainingMs = Math.max(MIN_TIMEOUT_MS, Math.ceil(timeoutMs - elapsedMs));
  return args.with(index, String(remainingMs / unitMs));
}

function timeoutOf(args: readonly string[]): { readonly index: number; readonly unitMs: number } {
  switch (toLowerAscii(args[0])) {
    case 'xread':
    case 'xreadgroup':
      return { index: blockTimeoutIndex(args), unitMs: 1 };
    case 'wait':
    case 'waitaof':
      return { index: args.length - 1, unitMs: 1 };
    case 'blmpop':
    case 'bzmpop':
      return { index: 1, unitMs: 1000 };
    default:
      return { index: args.length - 1, unitMs: 1000 };
  }
}
