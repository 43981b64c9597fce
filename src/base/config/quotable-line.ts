/** The part of a refused configuration line that an error may quote. Whatever was not understood is left out, because it may be a secret. */
import { splitArgs } from '../resp/ascii.js';
import { DIRECTIVES } from './directives/index.js';
import { withoutPasswords } from './password-redaction.js';
import { directiveNameOf } from './server-config.js';

/** The names at the start of a line, if a value follows them. A word alone may be the password of the line before. */
const NAMES = /^(?:(?:sentinel|user|rename-command)\s+"?[\w-]+"?(?=\s)|[a-z-]+(?=[\s=]))/i;

/** The whole line if it has one word as the value of a directive that holds no secret; otherwise only its names. */
export function quotableLine(line: string): string {
  const args = splitArgs(line) ?? [];
  const directive = directiveNameOf(args[0] ?? '');
  const valueCount = directive === null ? -1 : DIRECTIVES[directive].sensitive === true ? 0 : 1;
  if (args.length > 0 && args.length - 1 <= valueCount && !/\s/.test(args.at(1) ?? ''))
    return withoutPasswords(line);
  const names = NAMES.exec(line)?.[0];
  return names === undefined ? '***' : `${names} ***`;
}
