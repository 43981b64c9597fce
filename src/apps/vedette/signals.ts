/** The signals that terminate a command of `vedette`. */
import type { Platform } from '../../base/platform/platform.js';

const SIGNAL_STATUS = 128;
const SIGNAL_NUMBERS: Readonly<Partial<Record<NodeJS.Signals, number>>> = {
  SIGHUP: 1,
  SIGINT: 2,
  SIGKILL: 9,
  SIGSEGV: 11,
  SIGPIPE: 13,
  SIGTERM: 15,
};

/** The status that a shell reports for a command that a signal ended: 128 plus the signal's number. */
export function statusOfSignal(signal: NodeJS.Signals): number {
  return SIGNAL_STATUS + (SIGNAL_NUMBERS[signal] ?? 0);
}

/**
 * Calls back at each termination signal. Returns a function that stops listening. The exit of a package manager that runs this process as a
 * script counts as SIGHUP.
 * @param onHangUp handles a real SIGHUP instead, because a service must survive the loss of its terminal and log rotation.
 */
export function onTerminationSignal(
  platform: Pick<Platform, 'processes'>,
  callback: (signal: NodeJS.Signals) => void,
  onHangUp = (): void => callback('SIGHUP'),
): () => void {
  const { processes } = platform;
  const stops = [
    processes.onSignal('SIGINT', () => callback('SIGINT')),
    processes.onSignal('SIGTERM', () => callback('SIGTERM')),
    processes.onSignal('SIGHUP', onHangUp),
    processes.onScriptAbandoned(() => callback('SIGHUP')),
  ];
  return () => stops.forEach((stop) => stop());
}

/** Resolves at the first termination signal. Later signals have no effect, because they must not interrupt the cleanup. */
export function untilTerminationSignal(
  platform: Pick<Platform, 'processes'>,
  onHangUp?: () => void,
): Promise<void> {
  return new Promise((resolve) => {
    onTerminationSignal(platform, () => resolve(), onHangUp);
  });
}
