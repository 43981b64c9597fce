/**
 * The parts of a process that only an executable uses: its command line, standard input, title, uncaught errors, and
 * starting in the background. Only src/instance/launch/ uses them.
 */

export type DaemonOutcome =
  | { readonly kind: 'ready' }
  /** The process ended before it was ready. `report` is its text for standard error. */
  | { readonly kind: 'failed'; readonly report: string; readonly exitCode: number };

/** The process that started this one in the background and waits for the result. */
export interface DaemonStarter {
  /** Sends a text for the starter's standard error. */
  report(text: string): void;
  /** Reports that the server is running. Nothing can be reported afterwards. */
  ready(): void;
}

export interface HostProcess {
  /** The name under which the program was started, without its directory. */
  readonly programName: string;
  readonly args: readonly string[];
  readonly outputIsTerminal: boolean;
  readStandardInput(): Buffer;
  /** Locks the directory of this file until the process exits. Only a real process can. */
  lockDirectory?(path: string): 'locked' | 'taken' | 'unsupported';
  /** Sets this process's name in `ps`. */
  setTitle(title: string): void;
  /** Calls back with an uncaught error. The process must end afterwards. */
  onUnexpectedError(callback: (error: unknown) => void): void;
  /**
   * Starts this program again with the same arguments, in a session of its own and without a terminal.
   * @param standardInput the content of the new process's standard input
   */
  startInBackground(
    workingDirectory: string,
    standardInput: Buffer | null,
    callback: (outcome: DaemonOutcome) => void,
  ): void;
  /** Not null in a process that was started by {@link startInBackground}. */
  readonly daemonStarter: DaemonStarter | null;
}
