/**
 * `vedette server` and `vedette cli` run the executables of these names. `vedette-server` begins as a script for `sh`, so on
 * Windows the command that a package manager makes for it does not start.
 */
import type { Platform } from '../platform/platform.js';
import { executablePath } from '../topologies/programs.js';
import { onAskedToEnd, statusOfSignal } from './signals.js';

export const OTHER_EXECUTABLES = `
Other executables, each with its own --help:
  vedette-server     a server: a master, a replica or a cluster node
                     (on Windows: vedette server)
  vedette-sentinel   a sentinel
  vedette-cli        a client like redis-cli; --cluster manages clusters
  vedette-check-rdb  finds damage in a snapshot
  vedette-check-aof  finds damage in an append-only log; --fix truncates it`;

/** Returns the exit status of the executable that the first argument names, or null if it names none. */
export function runOtherExecutable(
  platform: Platform,
  [name, ...args]: readonly string[],
): Promise<number> | null {
  if (name !== 'server' && name !== 'cli') return null;
  return new Promise((resolve, reject) => {
    const path = executablePath(`vedette-${name}`);
    const child = platform.processes.spawn(
      path,
      args,
      { inheritStreams: true },
      (error, { code, signal }) => {
        stop();
        if (error !== null) reject(error);
        else resolve(code ?? statusOfSignal(signal!));
      },
    );
    // Ctrl-C reaches the executable directly, because it shares the terminal.
    const stop = onAskedToEnd(platform, (signal) => {
      if (signal !== 'SIGINT') child?.kill('SIGTERM');
    });
  });
}
