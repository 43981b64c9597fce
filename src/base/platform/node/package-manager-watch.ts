/**
 * Detects the exit of the package manager that runs this process as a script.
 *
 * `npm start` consists of three processes: npm, a shell, and the program. A signal to npm terminates npm and sometimes the shell, but the
 * program does not get it. So the program checks regularly whether both processes still exist.
 *
 * This only applies to a script that waits for its program. A script that starts its program in the background exits immediately, and the
 * program has to continue.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { eventLoop } from './event-loop.js';

const INTERVAL_MS = 250;
const PACKAGE_MANAGER = /\b(npm|npx|yarn|pnpm|bun)\b/;
const SHELL_WITH_SCRIPT = /^\S*sh (?:-\S+ )*-\w*c /;
/** An `&` that is not part of `&&`, `>&` or `&>`. */
const BACKGROUND = /(?<![&>])&(?![&>])/;

interface RunningProcess {
  readonly parentId: number;
  readonly commandLine: string;
}

/** Calls back once when the package manager or its shell has ended. Returns a function that stops watching. */
export function watchScriptRunner(callback: () => void): () => void {
  const parentId = process.ppid;
  const managerId = packageManagerOf(parentId);
  if (managerId === null) return () => undefined;
  const check = (): void => {
    if (process.ppid === parentId && isRunning(managerId)) return;
    timer.cancel();
    callback();
  };
  const timer = eventLoop.interval(INTERVAL_MS, check, true);
  return () => timer.cancel();
}

/** The package manager's process id, or null if this process is not its script or runs in the background. */
function packageManagerOf(parentId: number): number | null {
  // npm, yarn, pnpm and bun set this variable for every script.
  if (process.env.npm_lifecycle_event === undefined || process.platform === 'win32') return null;
  const parent = lookUp(parentId);
  if (parent === null) return null;
  if (!SHELL_WITH_SCRIPT.test(parent.commandLine)) {
    // Some shells replace themselves with the last program of their script.
    return PACKAGE_MANAGER.test(parent.commandLine) ? parentId : null;
  }
  return BACKGROUND.test(parent.commandLine) ? null : parent.parentId;
}

function lookUp(id: number): RunningProcess | null {
  try {
    if (existsSync('/proc/self/stat')) {
      const commandLine = readFileSync(`/proc/${id}/cmdline`, 'latin1').replaceAll('\0', ' ');
      return { parentId: Number(statusFields(id)[1]), commandLine };
    }
    const text = execFileSync('ps', ['-o', 'ppid=,args=', '-p', String(id)], { encoding: 'latin1' });
    const [, parentId, commandLine] = /^\s*(\d+) (.*)/.exec(text) ?? [];
    return parentId === undefined ? null : { parentId: Number(parentId), commandLine: commandLine! };
  } catch {
    // The process has ended, or this system does not list it. There is nothing to watch then.
    return null;
  }
}

export function isRunning(id: number): boolean {
  try {
    // A zombie has ended, but its parent has not read its exit status yet.
    if (existsSync('/proc/self/stat')) return statusFields(id)[0] !== 'Z';
    process.kill(id, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** The fields after the process's name: state, parent and so on. The name may contain spaces and parentheses. */
function statusFields(id: number): string[] {
  const text = readFileSync(`/proc/${id}/stat`, 'latin1');
  return text.slice(text.lastIndexOf(')') + 2).split(' ');
}
