/**
 * The interfaces to the machine: time, randomness, network, disk, processes, memory, log output.
 *
 * Code outside `src/base/platform/` does not use `Date`, `Math.random`, timers, `node:net`, `node:fs` and the like. It gets
 * a {@link Platform} in its constructor. There are three implementations: `node/` for real processes, `virtual/` with
 * simulated time, and `embedded/` for processes within a process.
 *
 * All interfaces use callbacks, because the simulator has to decide the order of events. With promises the microtask
 * queue would decide the order.
 */

import type { Knobs } from './tuning-constants.js';
import type { TlsChecks, TlsClientSettings, TlsError, TlsServerSettings, TlsVerification } from './tls.js';

/** The clocks. During a simulated event both stand still. */
export interface Clock {
  /** Wall-clock time in milliseconds since the Unix epoch. May jump. */
  nowMs(): number;
  /** Milliseconds (with fraction) since an arbitrary start; never goes backwards. */
  monotonicMs(): number;
  /** Local time minus UTC at the given time, with daylight saving. Only for log lines. */
  utcOffsetMs(atMs: number): number;
  /** The time of the dataset (expiry, idle times, stream ids, TIME), if it is not `nowMs`. A test may set it freely. */
  datasetMs?(): number;
}

/** A pending timer. Its owner cancels it when the owner is closed. */
export interface Timer {
  cancel(): void;
}

export type TurnEnd = (isEarly?: boolean) => void;

export interface Timers {
  /** Calls back once after at least `delayMs`. */
  after(delayMs: number, callback: () => void): Timer;
  /** Calls back every `intervalMs` (at least 1) until canceled. Missed calls are not repeated. */
  every(intervalMs: number, callback: () => void): Timer;
  /**
   * Calls back once at the end of this turn of the event loop, when the events that are ready have been handled. A server writes its output
   * at this point.
   * @param mayBeEarly the callback only waits to save writes, so it may follow the current read if no other event is expected. Callbacks
   * keep their order in any case.
   */
  endOfTurn(callback: TurnEnd, mayBeEarly?: boolean): void;
}

export interface Randomness {
  /** A uniformly distributed number in [0, 1). */
  fraction(): number;
  /** A uniformly distributed integer in [0, bound). */
  integer(bound: number): number;
  /** `length` random lower-case hexadecimal characters, for run ids, replication ids and node ids. */
  hex(length: number): string;
  secret(): Secret;
}

/** 64 random bits as two words. */
export type Secret = Int32Array;

/** An address to listen on or connect to: TCP or a Unix socket. */
export type Address = { readonly host: string; readonly port: number } | { readonly path: string };

/**
 * The events of a connection. Each connection has one such object instead of closures, because all chunks on the hot
 * path then go through the same object shape.
 */
export interface ConnectionHandler {
  /** An outgoing connection is established. Never called for accepted ones. */
  onConnect(): void;
  /** Bytes arrived. The buffer is only valid during the call. */
  onData(chunk: Buffer): void;
  /** All buffered output has reached the kernel. Only called after `write` had to buffer. */
  onDrain(): void;
  /**
   * The peer will send no more data (FIN). The connection stays writable until its owner closes it. A reset by the peer
   * while input is unread may look the same; a write then fails.
   */
  onEnd(): void;
  /** The peer has called {@link Connection.announceEnd}. This event may overtake the last data. */
  onEndAnnounced?(): void;
  /** The connection is closed. Called exactly once, also after a failed connect and after `destroy`. */
  onClose(error: Error | null): void;
}

export interface Connection {
  /** The owner sets this before the turn ends in which it got the connection. */
  handler: ConnectionHandler;
  /** The numeric address, or the path of a Unix socket (with port 0). Valid while the connection is open. */
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** `host:port` of the client that a proxy names for a virtual connection. It is only for display, and must not grant any permission. */
  readonly shownAddress?: string;
  /** True for Unix sockets. */
  readonly isLocalSocket: boolean;
  readonly isTls: boolean;
  /** The file descriptor, or -1 if there is none. Only for CLIENT LIST. */
  readonly descriptor: number;
  /** Bytes given to `write` that the kernel has not accepted yet. */
  readonly bufferedBytes: number;
  /** Grows as the kernel accepts buffered bytes. Only for connections whose `bufferedBytes` falls when a whole write is done. */
  readonly drainedBytes?: number;
  /**
   * Sends bytes. The connection owns the buffer until `bufferedBytes` is 0 again. If it is 0 right after the call, the caller may reuse the
   * buffer immediately.
   */
  write(bytes: Buffer): void;
  /**
   * A cheaper way to send `length` bytes of a buffer. Returns how many of them the kernel has accepted, which
   * may be none. The caller gives the others to `write`.
   */
  tryWrite?(bytes: Buffer, length: number, start?: number): number;
  /** As {@link write} for each buffer, with fewer system calls. Callers use `writeAll` of write-all.ts. */
  writev?(buffers: readonly Buffer[]): void;
  /** As {@link tryWrite}, for several buffers. */
  tryWritev?(buffers: readonly Buffer[]): number;
  /** Sends a virtual connection's output immediately, instead of at the end of the turn. */
  sendNow?(): void;
  /** Notifies the server that the client behind a virtual connection has closed its side. Both directions stay open. */
  announceEnd?(): void;
  /** Whether the peer would call {@link announceEnd}. */
  readonly announcesEnd?: boolean;
  /** Allows chunks longer than 64 KiB from now on. A value that spans two chunks has to be copied, and larger chunks make that rarer. */
  readInLargeChunks?(): void;
  /** Stops reading from the peer. */
  pause(): void;
  resume(): void;
  /** Sets TCP_NODELAY, which is on from the start. */
  setNoDelay(enabled: boolean): void;
  /** TCP keepalive: the peer is probed after this many seconds of silence. 0 switches it off. */
  setKeepAlive(seconds: number): void;
  /**
   * Sends the buffered bytes, then closes both directions. After this call, as after `destroy` and `reset`, the owner
   * only gets `onClose`, and `write` does nothing.
   *
   * @param graceMs the socket stays until the peer has closed its side too, or is silent for this time. A peer that writes to a
   * closed socket gets a reset, and may lose the bytes that it has not read.
   */
  end(graceMs?: number): void;
  /** Closes immediately and drops the buffered bytes. */
  destroy(): void;
  /**
   * Closes immediately with a TCP reset, as the exit of a process with unread data does. A Unix socket and a connection that is not
   * established are only closed.
   */
  reset(): void;
}

export interface Listener {
  /** The address that was bound, with the actual port if port 0 was requested. */
  readonly address: Address;
  close(): void;
}

export interface ListenOptions {
  /** Whether a connection without TLS may be queued during a reconnect storm. It may then be delivered after the listener was closed. */
  readonly mayQueue?: (descriptor: number) => boolean;
  readonly backlog?: number;
  /** File mode of a Unix socket. */
  readonly mode?: number;
  /** Called when a connection cannot be accepted, for example because there are no free descriptors (EMFILE). */
  readonly onAcceptError?: (error: NodeJS.ErrnoException) => void;
  /** Makes all connections TLS connections. They are accepted when the handshake has succeeded. */
  readonly tls?: TlsListenOptions;
}

export interface TlsListenOptions {
  /** Called for each connection, so that the next one has a renewed certificate. Null: that connection is plain. */
  readonly settings: () => TlsServerSettings | null;
  /** Whether the next connection may begin its handshake. Otherwise it is closed. All may if absent. */
  readonly admits?: (descriptor: number) => boolean;
  /** Called when a handshake has failed. */
  readonly onFailure: (error: TlsError, peer: { readonly host: string; readonly port: number }) => void;
}

export interface ConnectOptions {
  /** Local address to bind outgoing connections to. */
  readonly sourceAddress?: string;
  /** The local port of the connection. Any free port if absent. Only for real connections. */
  readonly sourcePort?: number;
  /** Lets {@link Connection.tryWrite} work as on an accepted connection. For a connection that carries many requests. */
  readonly writesDirectly?: boolean;
  /**
   * Makes this a TLS connection: `onConnect` follows the handshake, and `onClose` gets a {@link TlsError} if that fails.
   */
  readonly tls?: TlsClientSettings;
  /** The name that the address was resolved from, for TLS. Default: the host of the address. */
  readonly hostName?: string;
  /** Replaces the `verification` of the TLS settings. */
  readonly tlsVerification?: TlsVerification;
}

/**
 * `isLastKnown`: the lookup has failed or is late, and the address is that of an earlier one. `addresses`: all addresses of the name,
 * beginning with `address`.
 */
export type ResolveCallback = (
  error: Error | null,
  address: string,
  isLastKnown: boolean,
  addresses: readonly string[],
) => void;

/** The addresses that a process knows without a name server. */
export interface AddressBook {
  /** Another process keeps the book current, so the names in it are not looked up. */
  readonly replacesLookUps?: boolean;
  /** The addresses to use while the name does not resolve; null if there are none. */
  lastAddresses(name: string): readonly string[] | null;
  /**
   * The local address for an external address of this machine, which the machine itself may be unable to reach. Null for all other
   * addresses.
   */
  localHostFor(host: string, port: number): string | null;
}

/** A wait for the address of a name. After `cancel` there is no callback, and the wait keeps no process running. */
export interface Resolution {
  cancel(): void;
}

export interface Network {
  /**
   * Listens for connections. `onReady` is called once, with an error if the address cannot be bound (its `code` is the
   * system's, for example EADDRINUSE). An IPv6 address is bound for IPv6 only. A file that exists at the path of a Unix
   * socket is replaced.
   */
  listen(
    address: Address,
    options: ListenOptions,
    onConnection: (connection: Connection) => void,
    onReady: (error: NodeJS.ErrnoException | null, listener: Listener | null) => void,
  ): void;
  /** Starts connecting. A failure is reported through `onClose`. A name is resolved as by {@link resolve}. */
  connect(address: Address, options: ConnectOptions, handler: ConnectionHandler): Connection;
  /**
   * Resolves a host name to a numeric address without blocking. A numeric address is returned unchanged. The callback is never called
   * before `resolve` has returned. A name that has resolved before keeps its last address while its lookups fail or take long
   * (dns-cache.ts).
   */
  resolve(host: string, callback: ResolveCallback): Resolution;
  /** Sets the address book. Only the top-level network of a process has this method. */
  useAddressBook?(book: AddressBook): void;
  /**
   * Marks a peer as possibly unreachable. A network that knows several paths to the peer tries them while the condition holds. A change of
   * path closes the connections to that peer.
   */
  suspect?(peer: { readonly host: string; readonly port: number }, isUnreachable: () => boolean): void;
}

export interface FileStatus {
  readonly isFile: boolean;
  readonly isDirectory: boolean;
  readonly sizeBytes: number;
  readonly mode: number;
  readonly isExecutable: boolean;
}

/** Unix milliseconds by the clock of the file system. */
export interface FileTimes {
  /** The last write. A program that copies a file can set it to that of the original. */
  readonly modifiedMs: number;
  /** The last change of content, owner, mode or name. No program can set it. */
  readonly changedMs: number;
}

export interface FileIdentity {
  /** Identifies the file. It is unchanged by a rename or a reboot, and differs for a copy. */
  readonly id: string;
  /**
   * Changes when the kernel may have lost writes that were not synced: at a boot, and when the volume is mounted again. Null if the system
   * does not report it.
   */
  readonly cacheId: string | null;
}

/** A function gets the {@link FileIdentity.id} of the file that will have the bytes. It may be called more than once. */
export type NewContent = Buffer | ((fileId: string) => Buffer);

/** An open file. Operations on one file complete in the order in which they were started. */
export interface FileHandle {
  /**
   * Writes the whole buffer at the current position (always at the end if opened to append). The buffer must stay
   * unchanged until the callback. After an error part of it may be in the file.
   */
  write(bytes: Buffer, callback: (error: NodeJS.ErrnoException | null) => void): void;
  /**
   * Writes the buffer, or its first bytes, to the operating system before it returns; the bytes are not yet durable. For a log that
   * must have each write before the client gets the reply. May be called during a sync, but not during a {@link write}.
   * @throws the system's error; part of the buffer may then be in the file
   */
  writeSync(bytes: Buffer, length?: number): void;
  /** As {@link writeSync} for each buffer, with fewer system calls. */
  writevSync?(buffers: readonly Buffer[]): void;
  /** Reads up to `maxBytes` from the current position. An empty buffer means the end. The bytes may lie in `room`, which has at least that size. */
  read(
    maxBytes: number,
    callback: (error: NodeJS.ErrnoException | null, bytes: Buffer) => void,
    room?: Buffer,
  ): void;
  /** Sets the position of the next read or write. No operation may be in progress. */
  seek(position: number): void;
  /**
   * fdatasync: the bytes written so far survive a crash once this has called back without an error. After an error they may never
   * reach the disk, whatever later calls say.
   */
  sync(callback: (error: NodeJS.ErrnoException | null) => void): void;
  /**
   * As {@link sync}, but later writes do not wait for it. All other operations do. A platform without it keeps the order of all
   * operations.
   */
  syncConcurrently?(callback: (error: NodeJS.ErrnoException | null) => void): void;
  /** Truncates the file. A position beyond the new end moves to the end. */
  truncate(sizeBytes: number, callback: (error: NodeJS.ErrnoException | null) => void): void;
  close(callback: (error: NodeJS.ErrnoException | null) => void): void;
}

/**
 * `create` makes a new file and fails if the name exists. `write` creates or empties the file, `append` creates it or continues
 * at its end, and `update` overwrites parts of an existing one. A file must be open for one writer at most.
 */
export type OpenMode = 'read' | 'create' | 'write' | 'append' | 'update';

export interface FileLock {
  /** @param removesFile the lock's file is deleted first, if possible */
  release(removesFile?: boolean): void;
}

/**
 * Files. A running server uses the callback forms, because it must not wait for a disk. The `Sync` forms are for the
 * start (before there are clients), for commands like SAVE that block by definition, and for exits.
 */
export interface Disk {
  open(
    path: string,
    mode: OpenMode,
    callback: (error: NodeJS.ErrnoException | null, file: FileHandle | null) => void,
  ): void;
  readFile(path: string, callback: (error: NodeJS.ErrnoException | null, bytes: Buffer) => void): void;
  rename(from: string, to: string, callback: (error: NodeJS.ErrnoException | null) => void): void;
  unlink(path: string, callback: (error: NodeJS.ErrnoException | null) => void): void;
  /** As {@link removeTreeSync}, for a directory with large files. */
  removeTree(path: string, callback: (error: NodeJS.ErrnoException | null) => void): void;
  /** The free space on the disk of a directory; null if the system does not report it. It may call back synchronously. */
  freeBytes?(path: string, callback: (bytes: number | null) => void): void;
  /** Makes renames and unlinks in a directory durable. */
  syncDirectory(path: string, callback: (error: NodeJS.ErrnoException | null) => void): void;
  /**
   * Replaces a file. After a crash at any moment the file has either the whole old or the whole new content: temporary
   * file in the same directory, write, fsync, chmod, rename, fsync of the directory.
   *
   * If the system refuses a rename onto the file, a text is replaced in place (in-place-file-replacement.ts), and the file
   * keeps its mode. `textOfReplacedFile` reads the file that a crash during this leaves. A file must not be replaced by
   * two callers at the same time.
   */
  replaceFile(
    path: string,
    content: NewContent,
    mode: number,
    callback: (error: NodeJS.ErrnoException | null) => void,
  ): void;

  /** As {@link open}, synchronously. @param permissions those of a file that is created, whatever the umask is; by default it is private */
  openSync(path: string, mode: OpenMode, permissions?: number): FileHandle;
  readFileSync(path: string): Buffer;
  /** Returns fewer bytes at the end of the file. */
  readPartSync(path: string, offset: number, maxBytes: number): Buffer;
  /** As {@link replaceFile}, synchronously. */
  replaceFileSync(path: string, content: NewContent, mode: number): void;
  /**
   * Renames a finished temporary file of the same directory to its final name, durably: fsync, rename, fsync of the
   * directory. For content that is too large for {@link replaceFileSync}.
   */
  publishFileSync(temporaryPath: string, path: string): void;
  /** Writes in place, without durability. For pid files. */
  writeFileSync(path: string, bytes: Buffer): void;
  /** A new file gets the mode of a log. */
  appendFileSync(path: string, bytes: Buffer): void;
  unlinkSync(path: string): void;
  renameSync(from: string, to: string): void;
  /** @param mode the permissions of the directories that it creates, on a real disk */
  makeDirectorySync(path: string, mode?: number): void;
  listDirectorySync(path: string): string[];
  /** Removes a directory with its contents. Does nothing if it does not exist. */
  removeTreeSync(path: string): void;
  /** Follows symbolic links. Null if there is no such file. */
  statusSync(path: string): FileStatus | null;
  /**
   * A text that changes when the file or directory is written or replaced. Null if the path does not exist. A running server may call this
   * for a few files: it is one system call, which the kernel serves from memory.
   */
  versionSync(path: string): string | null;
  /** The identity of a file or directory. Null if the path does not exist. */
  identitySync(path: string): FileIdentity | null;
  /** Null if there is no such file. A disk without a clock lacks this method. */
  timesSync?(path: string): FileTimes | null;
  isWritableSync(path: string): boolean;
  /** Locks a file, which is created, until the process ends. Only a real disk can. */
  lockSync?(path: string): FileLock | 'taken' | 'unsupported';
  /** Absolute form of a path, relative to the working directory. */
  absolutePath(path: string): string;
}

export interface ChildOptions {
  /** Added to the environment of this process. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly workingDirectory?: string;
  /** Runs the child in a session of its own, in which it outlives this process. */
  readonly detached?: boolean;
  /** With `detached`, `kill` also reaches the processes that the child has started. Not on Windows. */
  readonly signalsGroup?: boolean;
  /**
   * Receives standard output and standard error, which are ignored if this is absent. If it is there, `onExit` is
   * called after the last output.
   */
  readonly onOutput?: (source: 'stdout' | 'stderr', text: string) => void;
  /** The child shares the standard streams of this process. */
  readonly inheritStreams?: boolean;
  /**
   * Standard input is a pipe that {@link ChildProcess.write} writes to. It ends when this process ends, for any reason.
   * Without this option standard input is empty.
   */
  readonly openInput?: boolean;
  /**
   * Before the program runs, its process writes `started <pid>` and a newline to the standard input of this other child.
   * The other child then knows the process even if this process is killed at that moment. Has no effect on Windows.
   */
  readonly announcedTo?: ChildProcess;
}

export interface ChildProcess {
  readonly pid: number;
  kill(signal: NodeJS.Signals): void;
  /** Writes to standard input, which must be open. The text is dropped if the child has closed it. */
  write(text: string): void;
  /** Ends standard input. */
  endInput(): void;
  /** Lets this process end without waiting for the child. */
  unref(): void;
}

export interface ChildExit {
  /** The exit code, or null if a signal ended the process. */
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Detects work that does not end, even though that work blocks the event loop. */
export interface Watchdog {
  /** Marks the start of a piece of work, which the two byte strings describe. */
  enter(what: string, forWhom: string): void;
  /** Identifies the current work, and its family of similar work, by 32-bit integers. */
  setDigests(digest: number, family: number): void;
  leave(): void;
  /** Marks the start or end of work that may take any time, and needs only heartbeats. Work with a description takes precedence. */
  setHeartbeating(isHeartbeating: boolean): void;
  close(): void;
}

export type Workload = 'writes' | 'scripts';

export interface WatchdogOptions {
  /**
   * An absolute path. The file has the line `what forWhom #digest/family` while one piece of work has lasted for the period. It stays if the
   * process ends during the work.
   */
  readonly path: string;
  /**
   * The absolute path of the heartbeat file. While any work lasts, the line `number elapsedMs` is written to it five times in each period.
   */
  readonly heartbeatPath: string;
  readonly periodMs: number;
  readonly onError: (error: Error) => void;
}

export interface Processes {
  /** The id of this process. A simulated process has a made-up id. */
  readonly pid: number;
  readonly workingDirectory: string;
  changeDirectory(path: string): void;
  /**
   * Starts a program without a shell. `onExit` is called once, later; with an error if the program could not be
   * started.
   */
  spawn(
    path: string,
    args: readonly string[],
    options: ChildOptions,
    onExit: (error: Error | null, exit: ChildExit) => void,
  ): ChildProcess | null;
  /** Whether a process with this id runs on this machine. */
  isRunning(pid: number): boolean;
  /** Ends this process. In the simulator that is the simulated one. */
  exit(code: number): void;
  /** Subscribes to a signal sent to this process. Returns a function that unsubscribes. */
  onSignal(signal: NodeJS.Signals, callback: () => void): () => void;
  /**
   * Calls back once if this process runs as a script of a package manager (npm) and the package manager has ended before
   * it. Returns a function that stops watching. Package managers do not pass every signal on.
   */
  onScriptAbandoned(callback: () => void): () => void;
  /** Blocks the event loop, for DEBUG SLEEP and the delays that tests configure. */
  blockingSleep(ms: number): void;
  /** Absent for a process within a process. */
  startWatchdog?(options: WatchdogOptions): Watchdog;
  /** Lowers the thresholds of the optimizing compilers, at the first call for a workload. Absent for a process within a process. */
  optimizeEarly?(workload: Workload): void;
  /** The CPU seconds used by this process. */
  cpuSeconds(): { readonly user: number; readonly system: number };
  /** The CPU quota of this process's container or service, in cores; Infinity without one. */
  cpuQuotaCores?(): number;
  /** The cores of the machine, and its load average of the last minute, which is 0 on Windows. */
  machineLoad?(): { readonly cores: number; readonly loadAverage: number };
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly executablePath: string;
  /** Name, release and processor: `Linux 6.1.0 x86_64`. */
  readonly operatingSystem: string;
}

export interface MemoryReadings {
  /** Resident set size of the process in bytes. */
  residentBytes(): number;
  /** The bytes that V8 uses for its heap. */
  heapUsedBytes(): number;
  /** The limit of V8's heap. Beyond it the process ends. */
  heapLimitBytes(): number;
  /** The machine's memory in bytes. */
  machineBytes(): number;
  /** Lets V8 begin a full garbage collection, which runs in steps. */
  requestCollection(): void;
  /** The memory at which the system kills the process: the limit of its container, or else the machine's memory. */
  limitBytes(): number;
  /** Frees what the process cannot reach any more. It blocks for some milliseconds. */
  collectGarbage(): void;
}

/** A destination of log lines. Lines are written synchronously, so that they are not lost when the process ends. */
export interface LogSink {
  /** Writes one line, newline included. As in all byte strings, each character is one byte. */
  write(line: string): void;
}

export interface LogSinks {
  /** The process's standard output. */
  standardOutput(): LogSink;
  standardError(): LogSink;
  /** Appends to a file. The file is opened for each line, so that it can be rotated. */
  file(path: string): LogSink;
}

/** Digests of byte strings. */
export interface Hashing {
  /** The SHA-256 of the bytes as 64 lower-case hexadecimal characters. For passwords. */
  sha256Hex(bytes: string): string;
  /** A key of 64 hexadecimal characters, by scrypt. It blocks for tens of milliseconds, which slows the guessing of a password. */
  scryptHex(password: string, salt: string): string;
  /** The 20 bytes of the SHA-1. For comparing datasets and naming scripts. */
  sha1(bytes: string | Buffer): Buffer;
  /** Begins the SHA-256 of bytes that arrive in pieces. For backups. */
  sha256(): Digest;
}

export interface Digest {
  add(bytes: Buffer): Digest;
  /** Ends the digest. */
  hex(): string;
}

/** All interfaces to the machine. */
export interface Platform {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Randomness;
  readonly network: Network;
  readonly disk: Disk;
  readonly processes: Processes;
  readonly memory: MemoryReadings;
  readonly logs: LogSinks;
  readonly hash: Hashing;
  readonly tls: TlsChecks;
  /** Only the simulator sets this. Not part of the public interface. */
  readonly knobs?: Knobs;
}
