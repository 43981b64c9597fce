/** A command of the user during one trial. It runs in a session of its own, so that its children end with it. */
import { delay } from '../../../../base/platform/delay.js';
import type { ChildProcess, Platform } from '../../../../base/platform/platform.js';
import type { Topology } from '../../../topologies/topology.js';
import { statusOfSignal } from '../../signals.js';

const KEPT_OUTPUT_LENGTH = 2000;
const ESCAPE_CODES = /\x1b\[[0-9;?]*[A-Za-z]/g;
/** The time from SIGTERM to SIGKILL. */
const STOP_LIMIT_MS = 5000;

/**
 * A shell script that runs its argument. A shell killed by SIGTERM would hide the program's status and leave the program running. So both
 * shells wait, and the outer one then kills what the command has left in the background.
 */
const WRAPPER = `
trap : TERM
/bin/sh -c "trap exit TERM
$1"
status=$?
kill -s TERM -- -$$ 2> /dev/null
exit $status`;

export class RunningProgram {
  /** The monotonic time at which the program exited or was told to stop; null before. */
  endMs: number | null = null;
  /** Null while the program runs, and if the signals of {@link stop} killed it. */
  exitStatus: number | null = null;
  private tail = '';
  private readonly secrets: readonly string[];
  private readonly child: ChildProcess | null;
  private readonly exited = new AbortController();

  constructor(
    private readonly platform: Platform,
    command: string,
    environment: Readonly<Record<string, string>>,
    { guard, password, sentinelPassword }: Pick<Topology, 'guard' | 'password' | 'sentinelPassword'>,
  ) {
    this.secrets = [password, sentinelPassword].flatMap((each) =>
      each === undefined ? [] : [each, encodeURIComponent(each)],
    );
    const onOutput = (_source: string, text: string): void => {
      this.tail = (this.tail + text).slice(-KEPT_OUTPUT_LENGTH);
    };
    const options = { environment, detached: true, signalsGroup: true, onOutput, ...guard.options };
    this.child = platform.processes.spawn(
      '/bin/sh',
      ['-c', WRAPPER, 'sh', command],
      options,
      (error, { code, signal }) => {
        if (error !== null) onOutput('stderr', error.message);
        if (this.child !== null) guard.ended(this.child.pid);
        const status = code ?? (signal === null ? 1 : statusOfSignal(signal));
        const isStopped =
          this.endMs !== null && [statusOfSignal('SIGTERM'), statusOfSignal('SIGKILL')].includes(status);
        this.exitStatus = isStopped ? null : status;
        this.endMs ??= platform.clock.monotonicMs();
        this.exited.abort();
      },
    );
  }

  /** The tail of standard output and standard error, without colors, repeated lines, and the passwords from the user's files. */
  get output(): string {
    const text = this.secrets.reduce(
      (rest, secret) => rest.replaceAll(secret, '***'),
      this.tail.replace(ESCAPE_CODES, ''),
    );
    // The first line of a full buffer is cut, possibly inside a password.
    const lines = text
      .split('\n')
      .slice(this.tail.length === KEPT_OUTPUT_LENGTH && text.trimEnd().includes('\n') ? 1 : 0);
    return lines.filter((line, index) => line !== lines[index - 1]).join('\n');
  }

  /** Aborted when the program has exited. */
  get exit(): AbortSignal {
    return this.exited.signal;
  }

  get hasExited(): boolean {
    return this.exited.signal.aborted;
  }

  /** Resolves when the program has exited. It does not wait for a process that has left the session and keeps the output open. */
  async stop(): Promise<void> {
    this.endMs ??= this.platform.clock.monotonicMs();
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      if (this.hasExited) return;
      this.child?.kill(signal);
      await delay(this.platform.timers, STOP_LIMIT_MS, this.exited.signal);
    }
  }
}
