/** The interface of a mode: an option of vedette-cli that replaces the sending of a command. */
import type { Platform } from '../../../base/platform/platform.js';
import type { Terminal } from '../../../base/platform/terminal.js';
import type { CliOptions } from '../options.js';
import type { OutputMode } from '../reply-format.js';

export interface ModeContext {
  readonly platform: Platform;
  readonly terminal: Terminal;
  readonly options: CliOptions;
  readonly output: OutputMode;
}

/** Resolves to the exit status, unless the mode runs without end. @throws CliError (as a rejection) */
export type Mode = (context: ModeContext) => Promise<number>;
