/**
 * Writes vedette-cli's own text, with or without escape codes for colors and the cursor. Replies of the server are
 * written unchanged instead.
 */
import type { Platform } from '../../base/platform/platform.js';
import { supportsEscapeCodes, type Terminal } from '../../base/platform/terminal.js';

const TO_START_OF_LINE = /\x1b\[0?G/g;
const ESCAPE_CODE = /\x1b\[[0-9;]*[A-Za-z]/g;

export function writeStyledText(
  terminal: Terminal,
  { processes }: Pick<Platform, 'processes'>,
  text: string,
): void {
  const isPlain = !supportsEscapeCodes(terminal, processes.environment);
  terminal.write(isPlain ? text.replace(TO_START_OF_LINE, '\r').replace(ESCAPE_CODE, '') : text);
}
