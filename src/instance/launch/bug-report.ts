/** Writes a report into the log when a server crashes. The server always exits afterwards. */

import { REDIS_VERSION, VEDETTE_VERSION } from '../../base/config/version.js';
import type { Logger } from '../../base/log/logger.js';
import type { HostProcess } from '../../base/platform/host-process.js';
import { isError } from '../../base/platform/is-error.js';
import type { Processes } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';

const FATAL_SIGNALS = { SIGABRT: 6, SIGSEGV: 11 } as const;
/** The exit status of a process that a signal has terminated is this number plus the signal's number. */
const SHELL_STATUS_OF_SIGNALS = 128;

/** Writes a report into the log for an uncaught error, and exits with status 1. */
export function reportUnexpectedErrors(
  host: Pick<HostProcess, 'onUnexpectedError' | 'daemonStarter'>,
  log: Logger,
  processes: Pick<Processes, 'exit'>,
): void {
  host.onUnexpectedError((error) => {
    for (const line of bugReport(error)) log.warning(line);
    host.daemonStarter?.report(`${String(error)}\n`);
    processes.exit(1);
  });
}

/**
 * Writes a report at SIGABRT, with which an operator terminates a server to see its state, and at DEBUG SEGFAULT, which simulates a crash.
 * A real SIGSEGV terminates the process immediately, before any JavaScript can run.
 */
export function reportFatalSignals(
  server: Pick<Server, 'info' | 'beginTurn' | 'debugSubcommands'>,
  log: Logger,
  processes: Pick<Processes, 'onSignal' | 'exit'>,
): void {
  const end = (signal: keyof typeof FATAL_SIGNALS): void => {
    const number = FATAL_SIGNALS[signal];
    server.beginTurn();
    for (const line of signalReport(number, server.info.render([]))) log.warning(line);
    processes.exit(SHELL_STATUS_OF_SIGNALS + number);
  };
  processes.onSignal('SIGABRT', () => end('SIGABRT'));
  server.debugSubcommands.set('segfault', () => end('SIGSEGV'));
}

/** Tools search for the first line. */
export function bugReport(error: unknown): string[] {
  const details = isError(error) ? (error.stack ?? String(error)) : String(error);
  return framed([
    `Vedette ${VEDETTE_VERSION} (Redis ${REDIS_VERSION} compatible) ended because of an unexpected error:`,
    ...details.split('\n'),
  ]);
}

function signalReport(number: number, info: string): string[] {
  return framed([
    `Vedette ${VEDETTE_VERSION} (Redis ${REDIS_VERSION} compatible) crashed by signal: ${number}`,
    '------ INFO OUTPUT ------',
    ...info.split('\r\n'),
  ]);
}

function framed(lines: readonly string[]): string[] {
  return [
    '=== REDIS BUG REPORT START: this should not happen; please report the lines up to the end mark ===',
    ...lines,
    '=== REDIS BUG REPORT END ===',
  ];
}
