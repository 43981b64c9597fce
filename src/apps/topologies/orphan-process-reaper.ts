/**
 * Ends the processes of a topology, and removes its temporary directory, if this process was ended by SIGKILL or by
 * a crash before it could do so.
 *
 * A shell in a session of its own reads process ids from a pipe. Each started process writes its id there itself,
 * before it executes the program, so the list is complete at any moment. When this process ends, the pipe closes,
 * and the shell kills the processes on the list and their children. It works for every program.
 *
 * A process is removed from the list when its exit is reported here, so the shell never kills a foreign process
 * with a reused id.
 */
import type { ChildProcess, Platform } from '../../base/platform/platform.js';

const SHELL = '/bin/sh';
/** Sends `$signal` to the processes in `$running`, and to their descendants. */
const SIGNAL_TREES = `
if [ -n "$running" ]; then parents=$(ps -A -o pid= -o ppid= 2>/dev/null); fi
childrenOf() { echo "$parents" | while read -r pid parent; do if [ "$parent" = "$1" ]; then echo "$pid"; fi; done; }
end() {
  kill -s "$signal" "$1"
  for child in $(childrenOf "$1"); do end "$child"; done
}
for each in $running; do end "$each"; done`;
/** The guard's shell script. Its argument is the directory to remove, or empty. */
const SCRIPT = `
running=''
while read -r change pid; do
  case $change in
    started) running="$running $pid" ;;
    ended)
      left=''
      for each in $running; do [ "$each" = "$pid" ] || left="$left $each"; done
      running=$left ;;
  esac
done
signal=KILL
${SIGNAL_TREES}
attempts=0
while [ -n "$1" ] && [ $attempts -lt 30 ] && ! rm -rf "$1"; do
  attempts=$((attempts + 1))
  sleep 1
done
`;

export class OrphanProcessReaper {
  private shell: ChildProcess | null = null;

  /** @param temporaryDirectory absolute path of the directory to remove at the end; null: no directory */
  constructor(
    private readonly processes: Pick<Platform['processes'], 'spawn'>,
    private readonly temporaryDirectory: string | null = null,
  ) {}

  /** Starts the guard. From now on the directory is removed in any case. */
  open(): void {
    this.shell ??= this.start();
  }

  /** Spawn options for a guarded process. */
  get options(): { readonly announcedTo?: ChildProcess } {
    this.open();
    return this.shell === null ? {} : { announcedTo: this.shell };
  }

  ended(pid: number): void {
    this.shell?.write(`ended ${pid}\n`);
  }

  /** Sends a signal to a running process and its descendants, because a shell does not forward signals. */
  signalTree(pid: number, signal: string): void {
    const args = ['-c', `running=$1 signal=$2${SIGNAL_TREES}`, 'sh', String(pid), signal.replace(/^SIG/, '')];
    this.processes.spawn(SHELL, args, {}, () => undefined);
  }

  /** Ends the guard, after all processes have ended. */
  close(): void {
    this.shell?.endInput();
    this.shell = null;
  }

  /** Null on a machine without a shell. The topology then works without a guard. */
  private start(): ChildProcess | null {
    const options = { detached: true, openInput: true };
    const args = ['-c', SCRIPT, 'sh', this.temporaryDirectory ?? ''];
    const shell = this.processes.spawn(SHELL, args, options, () => {
      if (this.shell === shell) this.shell = null;
    });
    shell?.unref();
    return shell;
  }
}
