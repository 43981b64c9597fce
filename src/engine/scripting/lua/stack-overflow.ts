/** The compiler, patterns and `cjson` are recursive. They go as deep as the stack allows, and report its end as an error of the script. */
import { isError } from '../../../base/platform/is-error.js';

export function isStackOverflow(error: unknown): boolean {
  return isError(error) && error.name === 'RangeError' && error.message.includes('call stack');
}
