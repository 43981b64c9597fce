/**
 * Log output. The kernel has each line when `write` returns, so that no line is lost when the process dies.
 *
 * A line that cannot be written is dropped: there is no other place to report it, and a full disk or a closed pipe must
 * not end the server.
 */
import { appendFileSync, writeSync } from 'node:fs';
import type { LogSink, LogSinks } from '../platform.js';
import { blockingSleep } from './blocking-sleep.js';

/** Not for other users, because a log can name keys. A collector can read it through the group. */
export const LOG_FILE_MODE = 0o640;
const STDOUT = 1;
const STDERR = 2;
/** The maximum time that a full pipe may block the server per line. */
const FULL_PIPE_TIMEOUT_MS = 100;

class StandardStreamSink implements LogSink {
  constructor(private readonly descriptor: typeof STDOUT | typeof STDERR) {}

  write(line: string): void {
    const bytes = Buffer.from(line, 'latin1');
    let written = 0;
    let remainingMs = FULL_PIPE_TIMEOUT_MS;
    while (written < bytes.length) {
      try {
        written += writeSync(this.descriptor, bytes, written);
      } catch (error) {
        // EAGAIN is retried, because another process that shares the terminal or pipe may have made it non-blocking.
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || remainingMs === 0) return;
        remainingMs--;
        blockingSleep(1);
      }
    }
  }
}

/** Opens the file for each line, as Redis does, because the file may be rotated or removed at any time. */
class FileSink implements LogSink {
  constructor(private readonly path: string) {}

  write(line: string): void {
    try {
      appendFileSync(this.path, line, { encoding: 'latin1', mode: LOG_FILE_MODE });
    } catch {
      // Dropped, see the top of this file.
    }
  }
}

export class NodeLogSinks implements LogSinks {
  standardOutput(): LogSink {
    return new StandardStreamSink(STDOUT);
  }

  standardError(): LogSink {
    return new StandardStreamSink(STDERR);
  }

  file(path: string): LogSink {
    return new FileSink(path);
  }
}
