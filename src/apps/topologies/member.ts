/**
 * One process of a topology, with its directory and configuration file.
 *
 * It ends only the process that it started itself, through the handle of that process.
 */
import { EventEmitter } from 'eventemitter3';
import { formatAddress, type HostAndPort } from '../../client/address.js';
import { ClientConnection, type ClientPlatform } from '../../client/connection.js';
import { credentialsFromText } from '../../client/credentials.js';
import { infoFields } from '../../client/info.js';
import type { Reply } from '../../client/reply.js';
import type { ChildExit, ChildProcess, Platform } from '../../base/platform/platform.js';
import { bytesFromText } from '../../base/resp/ascii.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import { LabError } from './errors.js';
import { valueOf } from './saved-configuration.js';
import type { OrphanProcessReaper } from './orphan-process-reaper.js';
import { nameOfEngine, programOf, type Engine, type MemberRole } from './programs.js';
import { defaultLimitMs, waitUntil } from './wait.js';

export interface MemberOptions {
  /** Also the name of the directory: server-1, sentinel-2, node-3. */
  readonly name: string;
  readonly role: MemberRole;
  readonly engine: Engine;
  readonly address: HostAndPort;
  /** The address that other members and clients use; `address` when absent. */
  readonly announced?: HostAndPort;
  /** The platform for connections to the member, if it needs TLS. */
  readonly clients?: ClientPlatform;
  /** The password as text, not as latin1 bytes. */
  readonly password?: string;
  /** The user of `password`. Default: the default user. */
  readonly username?: string;
  /** Whether the member's files must be unreadable for other users of the machine. */
  readonly isPrivate?: boolean;
  /** The process runs in a session of its own, so that Ctrl-C on the terminal does not end it. */
  readonly ownSession?: boolean;
  /** Kills the member's process if this process dies first. */
  readonly guard?: OrphanProcessReaper;
  /** The member's own directory. It is created if it does not exist. */
  readonly directory: string;
  /** The initial configuration. Servers and sentinels rewrite the file. */
  readonly configuration: readonly string[];
  /**
   * A program and its arguments to run instead of the engine with the configuration file. It counts as started when it accepts connections,
   * because it may require a password or not be a Redis server.
   */
  readonly command?: readonly [program: string, ...args: string[]];
  /** Whether the command has child processes. With `ownSession`, faults hit the children too. The command's output goes to the log file. */
  readonly isSupervisor?: boolean;
  readonly environment?: Readonly<Record<string, string>>;
}

export type MemberState = 'running' | 'paused' | 'down';

interface MemberEvents {
  /** The process has ended, for any reason. Other members may notice a kill before the system reports it, so the time is that of the kill. */
  exit: [exit: ChildExit, timeMs: number];
  change: [change: 'paused' | 'resumed' | 'restarted'];
}

/** The maximum length of the terminal output that is kept for error messages. */
const KEPT_OUTPUT_LENGTH = 4000;
const CONNECTION_TIMEOUT_MS = 2000;
/** On an overloaded machine a healthy process may get no CPU time for seconds. */
const CALL_TIMEOUT_MS = 10_000;
export const CONFIGURATION_FILE = 'member.conf';
const PRIVATE_DIRECTORY_MODE = 0o700;
export const LOG_FILE = 'member.log';

export class Member extends EventEmitter<MemberEvents> {
  readonly name: string;
  readonly role: MemberRole;
  readonly engine: Engine;
  readonly address: HostAndPort;
  readonly announced: HostAndPort;
  readonly directory: string;
  readonly configurationFile: string;
  readonly logFile: string;
  /** Tasks that run at each start, right after the process has been created. */
  readonly startTasks: (() => Promise<void>)[] = [];
  /** The monotonic time at which the process first responded after its last start. It may still have been loading its data. */
  respondedAtMs: number | null = null;
  private child: ChildProcess | null = null;
  private isPaused = false;
  private killedAtMs: number | null = null;
  private output = '';
  private connection: Promise<ClientConnection> | null = null;

  constructor(
    private readonly platform: Platform,
    private readonly options: MemberOptions,
  ) {
    super();
    this.name = options.name;
    this.role = options.role;
    this.engine = options.engine;
    this.address = options.address;
    this.announced = options.announced ?? options.address;
    this.directory = options.directory;
    this.configurationFile = `${options.directory}/${CONFIGURATION_FILE}`;
    this.logFile = `${options.directory}/${LOG_FILE}`;
    this.writeConfiguration();
  }

  get state(): MemberState {
    if (this.child === null) return 'down';
    return this.isPaused ? 'paused' : 'running';
  }

  /** Null while the process is down. */
  get pid(): number | null {
    return this.child?.pid ?? null;
  }

  /** Empties the directory of a member that is down, and rewrites its initial configuration with `extraLines` added. */
  resetDirectory(extraLines: readonly string[] = []): void {
    if (this.child !== null) throw new LabError('WRONG_STATE', `${this.name} is not down`);
    this.platform.disk.removeTreeSync(this.directory);
    this.writeConfiguration(extraLines);
  }

  /** Resolves when the process replies to commands. */
  async start(limitMs: number): Promise<void> {
    if (this.child !== null) throw new LabError('WRONG_STATE', `${this.name} is not down`);
    this.output = '';
    this.killedAtMs = null;
    this.respondedAtMs = null;
    const { command, environment } = this.options;
    const [program, ...args] = command ?? [programOf(this.engine, this.role), this.configurationFile];
    this.child = this.platform.processes.spawn(
      program,
      args,
      {
        ...(environment === undefined ? {} : { environment }),
        workingDirectory: this.directory,
        detached: this.options.ownSession ?? false,
        signalsGroup: this.options.isSupervisor ?? false,
        ...this.options.guard?.options,
        onOutput: (_source, text) => this.keepOutput(text),
      },
      (error, exit) => this.exited(error, exit),
    );
    for (const task of this.startTasks) await task();
    await waitUntil(this.platform, limitMs, () => this.reachabilityProblem());
  }

  /** Resolves when the process has exited. */
  kill(): Promise<void> {
    const { child } = this;
    if (child === null) return Promise.resolve();
    return new Promise((resolve) => {
      this.once('exit', () => resolve());
      this.killedAtMs ??= this.platform.clock.nowMs();
      child.kill('SIGKILL');
    });
  }

  /**
   * Stops the process without ending it. Its connections stay open, and it sends no replies.
   * @throws LabError NOT_SUPPORTED for a process on Windows
   */
  pause(): void {
    if (this.state !== 'running') throw new LabError('WRONG_STATE', `${this.name} is not running`);
    try {
      this.child?.kill('SIGSTOP');
    } catch (error) {
      throw new LabError('NOT_SUPPORTED', `${this.name} cannot be paused here: ${(error as Error).message}`);
    }
    this.isPaused = true;
    this.emit('change', 'paused');
  }

  resume(): void {
    if (this.state !== 'paused') throw new LabError('WRONG_STATE', `${this.name} is not paused`);
    this.child?.kill('SIGCONT');
    this.isPaused = false;
    this.emit('change', 'resumed');
  }

  /** Starts the process again with its current configuration file. A running process is killed first. */
  async restart(limitMs = defaultLimitMs(this.platform)): Promise<void> {
    if (this.child !== null) await this.kill();
    await this.start(limitMs);
    this.emit('change', 'restarted');
  }

  /** Sends a command on a shared connection, which is opened again after a failure. Rejects on an error reply. */
  async call(...args: readonly string[]): Promise<Reply> {
    this.connection ??= this.connect();
    const connection = await this.connection;
    return connection.call(...args);
  }

  /**
   * Opens a connection for the caller.
   * @param timeoutMs limit for connecting, and for each reply
   */
  async openConnection(timeoutMs = CONNECTION_TIMEOUT_MS): Promise<ClientConnection> {
    const { address, clients = this.platform, username, password } = this.options;
    return ClientConnection.connect(clients, {
      address,
      ...credentialsFromText(username, password),
      connectTimeoutMs: timeoutMs,
      callTimeoutMs: timeoutMs,
    });
  }

  /** The value of a directive in the initial configuration; null if it is absent. */
  configured(directive: string): string | null {
    return valueOf(this.options.configuration, directive);
  }

  /** The value of a directive in the current configuration file, which the process rewrites. */
  saved(directive: string): string | null {
    return valueOf(
      this.platform.disk.readFileSync(this.configurationFile).toString('utf8').split('\n'),
      directive,
    );
  }

  async info(field: string, section: string): Promise<string | undefined> {
    return infoFields(await this.call('INFO', section)).get(field);
  }

  readLog(): string {
    if (this.platform.disk.statusSync(this.logFile) === null) return '';
    return this.platform.disk.readFileSync(this.logFile).toString('utf8');
  }

  private writeConfiguration(extraLines: readonly string[] = []): void {
    const { disk } = this.platform;
    const { isPrivate, command, configuration } = this.options;
    disk.makeDirectorySync(this.directory, isPrivate === true ? PRIVATE_DIRECTORY_MODE : undefined);
    if (command !== undefined && this.options.isSupervisor !== true) return;
    const lines = [...configuration, ...extraLines];
    const text = bytesFromText(lines.join('\n') + '\n');
    disk.replaceFileSync(this.configurationFile, Buffer.from(text, 'latin1'), PRIVATE_FILE_MODE);
  }

  private async connect(): Promise<ClientConnection> {
    const forget = (): void => {
      this.connection = null;
    };
    try {
      const connection = await this.openConnection(CALL_TIMEOUT_MS);
      connection.once('close', forget);
      return connection;
    } catch (error) {
      forget();
      throw error;
    }
  }

  /** Null once this member's process replies at its address. Another program may use the port. */
  private async reachabilityProblem(): Promise<string | null> {
    if (this.child === null) throw this.notStarted();
    if (this.options.command !== undefined) {
      (await this.openConnection()).close();
      this.respondedAtMs ??= this.platform.clock.monotonicMs();
      return null;
    }
    const processId = await this.info('process_id', 'server');
    if (this.child === null) throw this.notStarted();
    if (processId !== String(this.child.pid))
      return `${this.name}: process ${processId} answers at ${formatAddress(this.address)}`;
    this.respondedAtMs ??= this.platform.clock.monotonicMs();
    return this.loadingProblem();
  }

  /** A server refuses most commands until it has loaded its data. */
  private async loadingProblem(): Promise<string | null> {
    const isLoading = this.role === 'server' && (await this.info('loading', 'persistence')) === '1';
    return isLoading ? `${this.name} is loading its data` : null;
  }

  private notStarted(): LabError {
    const lastOutput = `${this.output}\n${this.readLog()}`.trim().slice(-KEPT_OUTPUT_LENGTH);
    const program = this.options.command?.[0] ?? nameOfEngine(this.engine);
    return new LabError('NOT_STARTED', `${this.name} (${program}) exited immediately:\n${lastOutput}`);
  }

  private keepOutput(text: string): void {
    if (this.options.isSupervisor === true) this.platform.logs.file(this.logFile).write(bytesFromText(text));
    else this.output = (this.output + text).slice(-KEPT_OUTPUT_LENGTH);
  }

  private exited(error: Error | null, exit: ChildExit): void {
    if (error !== null) this.keepOutput(error.message);
    if (this.child !== null) this.options.guard?.ended(this.child.pid);
    this.child = null;
    this.isPaused = false;
    void this.connection?.then(
      (connection) => connection.close(),
      () => undefined,
    );
    this.emit('exit', exit, this.killedAtMs ?? this.platform.clock.nowMs());
  }
}
