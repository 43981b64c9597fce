/** Errors in the configuration that end the start. Each message tells the user what to correct. */

import { textFromBytes } from '../resp/ascii.js';
import { isUtf8 } from './config-file-decoding.js';
import { withoutPasswords } from './password-redaction.js';
import { quotableLine } from './quotable-line.js';
import { REDIS_VERSION } from './version.js';

export interface ConfigLine {
  /** The arguments of the line, the first one in lower case. */
  readonly args: readonly string[];
  /** The line without surrounding spaces. */
  readonly text: string;
  /** Starts at 1. Standard input and the command line continue the numbers of the main file. */
  readonly lineNumber: number;
  /** Path of the included file that has the line; null for the main file. */
  readonly includedFrom: string | null;
}

/** A line that cannot be accepted, or a conflict between settings (then `line` is null). */
export class ConfigFileError extends Error {
  override readonly name = 'ConfigFileError';

  constructor(
    /** A byte string, because it may quote the file. */
    readonly reason: string,
    readonly line: Omit<ConfigLine, 'args'> | null,
  ) {
    super(reason);
  }

  /** The message for standard error, in Redis's format. */
  report(): string {
    let report = `\n*** FATAL CONFIG FILE ERROR (Redis ${REDIS_VERSION}) ***\n`;
    if (this.line !== null) {
      const { includedFrom, lineNumber, text } = this.line;
      const location = includedFrom === null ? '' : ` of '${includedFrom}'`;
      report += `Reading the configuration file, at line ${lineNumber}${location}\n`;
      report += `>>> '${decodeForDisplay(quotableLine(text))}'\n`;
    }
    return `${report}${decodeForDisplay(this.reason)}\n`;
  }
}

/** Decodes bytes of the file for display. Bytes that are not UTF-8 are treated as latin1, which resembles most old encodings. */
function decodeForDisplay(bytes: string): string {
  return isUtf8(bytes) ? textFromBytes(bytes) : bytes;
}

export class ConfigFileUnreadable extends Error {
  override readonly name = 'ConfigFileUnreadable';

  constructor(path: string, reason: string) {
    super(`Fatal error, can't open config file '${withoutPasswords(path)}': ${reason}`);
  }
}
