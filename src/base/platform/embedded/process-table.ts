/**
 * The Processes interface of an embedded process. The working directory and the signals are its own, the rest is the
 * machine's.
 */
import { isAbsolute, resolve } from 'node:path';
import type { ChildExit, ChildOptions, ChildProcess, Disk, Processes } from '../platform.js';
import { systemError } from '../virtual/system-error.js';

export interface TableOwner {
  readonly disk: Pick<Disk, 'statusSync' | 'absolutePath'>;
  run(code: () => void): void;
  exit(code: number): void;
  stall(ms: number): void;
}

export class EmbeddedProcessTable implements Processes {
  readonly pid: number;
  readonly environment: Processes['environment'];
  readonly executablePath: string;
  readonly operatingSystem: string;
  private readonly listeners = new Map<NodeJS.Signals, Set<() => void>>();
  private readonly children = new Set<ChildProcess>();

  constructor(
    private readonly owner: TableOwner,
    private readonly machine: Processes,
    public workingDirectory: string,
  ) {
    // The embedded process has no process id of its own, so it shows that of the surrounding process.
    this.pid = machine.pid;
    this.environment = machine.environment;
    this.executablePath = machine.executablePath;
    this.operatingSystem = machine.operatingSystem;
  }

  changeDirectory(path: string): void {
    const { disk } = this.owner;
    const status = disk.statusSync(path);
    if (status === null) throw systemError('ENOENT', 'chdir', path);
    if (!status.isDirectory) throw systemError('ENOTDIR', 'chdir', path);
    this.workingDirectory = disk.absolutePath(path);
  }

  /** The program, such as a sentinel's script, is killed when the embedded process ends. */
  spawn(
    path: string,
    args: readonly string[],
    options: ChildOptions,
    onExit: (error: Error | null, exit: ChildExit) => void,
  ): ChildProcess | null {
    const { workingDirectory, owner } = this;
    const child = this.machine.spawn(path, args, { workingDirectory, ...options }, (error, exit) => {
      if (child !== null) this.children.delete(child);
      owner.run(() => onExit(error, exit));
    });
    if (child !== null) this.children.add(child);
    return child;
  }

  isRunning(pid: number): boolean {
    return this.machine.isRunning(pid);
  }

  exit(code: number): void {
    this.owner.exit(code);
  }

  /** Subscribes to signals that are sent with {@link deliver}. Those of the surrounding process do not reach it. */
  onSignal(signal: NodeJS.Signals, callback: () => void): () => void {
    const listeners = this.listeners.getOrInsert(signal, new Set());
    const listener = (): void => callback();
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  /** Never calls back, because an embedded process is not the script of a package manager. */
  onScriptAbandoned(): () => void {
    return () => undefined;
  }

  blockingSleep(ms: number): void {
    this.owner.stall(ms);
  }

  /** The CPU time of the surrounding process. It cannot be divided between embedded processes. */
  cpuSeconds(): { readonly user: number; readonly system: number } {
    return this.machine.cpuSeconds();
  }

  /** Sends a signal to its listeners. Returns false if there are none. */
  deliver(signal: NodeJS.Signals): boolean {
    const listeners = [...(this.listeners.get(signal) ?? [])];
    for (const listener of listeners) this.owner.run(listener);
    return listeners.length > 0;
  }

  endChildren(): void {
    for (const child of this.children) child.kill('SIGKILL');
  }
}

/** The absolute form of a path of the real disk, relative to a directory that is not this process's own. */
export function resolveFrom(directory: string, path: string): string {
  return isAbsolute(path) ? path : resolve(directory, path);
}
