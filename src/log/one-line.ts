/** Keeps text that a peer may have chosen on one line, so that it cannot forge lines of a log or of INFO. */
import { quoteBytes } from '../resp/ascii.js';

/** The tab is harmless. The others end a line for some reader, or control a terminal. */
const CONTROL_CHARACTERS = /[\0-\x08\n-\x1f\x7f]/g;

/** Writes control characters as `\n`, `\r` or `\xHH`. */
export function oneLine(text: string): string {
  return text.replace(CONTROL_CHARACTERS, (character) => quoteBytes(character).slice(1, -1));
}
