/** Keeps text that a peer may have chosen on one line, so that it cannot forge lines of a log or of INFO. */
import { quoteBytes } from '../resp/ascii.js';
import { StringBuilder } from '../resp/string-builder.js';

/** All control characters except the harmless tab. They end a line for some readers, or control a terminal. */
const CONTROL_CHARACTERS = /[\0-\x08\n-\x1f\x7f]/g;

/** Writes control characters as `\n`, `\r` or `\xHH`. */
export function oneLine(text: string): string {
  if (text.search(CONTROL_CHARACTERS) === -1) return text;
  const escaped = (character: string): string => quoteBytes(character).slice(1, -1);
  return new StringBuilder().addReplaced(text, CONTROL_CHARACTERS, escaped).finish();
}
