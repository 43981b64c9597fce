/** Runs a shell command with this process's standard streams, and terminates it when this process gets a termination signal. */
import type { Platform } from '../../base/platform/platform.js';
import type { OrphanProcessReaper } from '../topologies/orphan-process-reaper.js';
import { onTerminationSignal, statusOfSignal } from './signals.js';

const SHELL = '/bin/sh';

/**
 * @param environment variables to add to this program's own
 * @param guard ends the command if this program is killed
 * @returns the exit status of the command, or 128 plus the number of the signal that ended it
 */
export function runCommand(
  platform: Pick<Platform, 'processes'>,
  command: string,
  environment: Readonly<Record<string, string>>,
  guard: OrphanProcessReaper,
): Promise<number> {
  return new Promise((resolve, reject) => {
    const child = platform.processes.spawn(
      SHELL,
      ['-c', command],
      { environment, inheritStreams: true, ...guard.options },
      (error, { code, signal }) => {
        stop();
        if (child !== null) guard.ended(child.pid);
        if (error !== null) reject(error);
        else resolve(code ?? statusOfSignal(signal!));
      },
    );
    // Ctrl-C reaches the command directly, because it shares the terminal.
    const stop = onTerminationSignal(platform, (signal) => {
      if (signal !== 'SIGINT' && child !== null) guard.signalTree(child.pid, signal);
    });
  });
}
