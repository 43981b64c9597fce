/** The Processes interface of a virtual process. The programs that it starts are simulated by the test. */
import type {
  ChildExit,
  ChildOptions,
  ChildProcess,
  Processes,
  Watchdog,
  WatchdogOptions,
} from '../platform.js';
import { resolvePath } from './disk/paths.js';
import type { VirtualProcess } from './virtual-process.js';
import { SpawnRequest } from './spawn-request.js';
import { systemError } from './system-error.js';
import { VirtualWatchdog } from './watchdog.js';

/** Signals that are ignored without a listener. All others end the process. */
const IGNORED_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set(['SIGCHLD', 'SIGURG', 'SIGWINCH', 'SIGPIPE']);

export class ProcessTable implements Processes {
  readonly pid: number;
  readonly executablePath = '/usr/bin/node';
  readonly operatingSystem = 'Virtual 1.0 x86_64';
  private readonly listeners = new Map<NodeJS.Signals, Set<() => void>>();

  constructor(
    private readonly owner: VirtualProcess,
    private directory: string,
    readonly environment: Readonly<Record<string, string | undefined>>,
  ) {
    this.pid = owner.pid;
  }

  get workingDirectory(): string {
    return this.directory;
  }

  changeDirectory(path: string): void {
    const absolutePath = resolvePath(this.directory, path);
    const status = this.owner.host.disk.status(absolutePath);
    if (status === null) throw systemError('ENOENT', 'chdir', absolutePath);
    if (!status.isDirectory) throw systemError('ENOTDIR', 'chdir', absolutePath);
    this.directory = absolutePath;
  }

  spawn(
    path: string,
    args: readonly string[],
    options: ChildOptions,
    onExit: (error: Error | null, exit: ChildExit) => void,
  ): ChildProcess | null {
    const { owner } = this;
    if (!owner.isAlive) return null;
    const request = new SpawnRequest(owner, owner.world.allocatePid(), path, args, options, onExit);
    if (owner.world.onSpawn === null) request.fail(systemError('ENOENT', 'spawn', path));
    else owner.world.onSpawn(request);
    return request;
  }

  isRunning(pid: number): boolean {
    return [...this.owner.host.processes].some((running) => running.pid === pid);
  }

  exit(code: number): void {
    this.owner.exit(code);
  }

  onSignal(signal: NodeJS.Signals, callback: () => void): () => void {
    const listeners = this.listeners.getOrInsert(signal, new Set());
    const listener = (): void => callback();
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  /** Never calls back, because a virtual process is not the script of a package manager. */
  onScriptAbandoned(): () => void {
    return () => undefined;
  }

  blockingSleep(ms: number): void {
    this.owner.stall(ms);
  }

  startWatchdog(options: WatchdogOptions): Watchdog {
    return new VirtualWatchdog(this.owner, options);
  }

  /** Only the simulated cost of commands counts. */
  cpuSeconds(): { user: number; system: number } {
    return { user: this.owner.cpuMs / 1000, system: 0 };
  }

  cpuQuotaCores(): number {
    return this.owner.host.cpuQuotaCores;
  }

  /** Sends a signal to its listeners. Returns false if the signal ends the process. */
  notifyListeners(signal: NodeJS.Signals): boolean {
    const listeners = this.listeners.get(signal);
    if (listeners === undefined || listeners.size === 0) return IGNORED_SIGNALS.has(signal);
    for (const listener of [...listeners]) listener();
    return true;
  }
}
