/**
 * A real server process of Vedette or Redis, started as an operator starts it: with options, in a directory with existing
 * files, or from a configuration file. Tests use a raw client to compare replies byte for byte, or ioredis.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { freePort } from './ports.js';
import { needsEngines } from './programs.js';
import { encodeRequest, parseReply, type TestReply } from './resp.js';

export const OUR_SERVER = fileURLToPath(new URL('../../bin/vedette-server', import.meta.url));
export const OUR_CLI = fileURLToPath(new URL('../../bin/vedette-cli', import.meta.url));
export const STOCK_SERVER = 'redis-server';

const HOST = '127.0.0.1';
const CONFIGURATION_FILE = 'redis.conf';
const START_LIMIT_MS = 20_000;

/** The directory and the port of a server. */
interface Location {
  readonly directory: string;
  /** The directory is removed when the server has ended. */
  readonly ownsDirectory: boolean;
  readonly port: number;
}

export class RunningServer {
  private readonly redisClients: Redis[] = [];

  private constructor(
    private readonly child: ChildProcess,
    private readonly location: Location,
  ) {}

  /** Starts a server on a free port, without persistence, in a directory of its own. */
  static async start(program: string, ...options: string[]): Promise<RunningServer> {
    return RunningServer.launchWithOptions(program, temporaryDirectory(), true, options);
  }

  /** Does the same in the caller's directory, whose files the server loads. The directory is not removed. */
  static async startIn(directory: string, program: string, ...options: string[]): Promise<RunningServer> {
    return RunningServer.launchWithOptions(program, directory, false, options);
  }

  /** Starts a sentinel from the sentinel.conf in the caller's directory, on a free port. */
  static async startSentinelIn(directory: string, program = OUR_SERVER): Promise<RunningServer> {
    const port = await freePort();
    const args = [join(directory, 'sentinel.conf'), '--sentinel', '--port', String(port), '--bind', HOST];
    return RunningServer.launch(program, args, { directory, ownsDirectory: false, port });
  }

  /** Starts a server from a {@link configurationFile} with its address, its directory and `lines`. */
  static async startFromFile(program: string, lines: string): Promise<RunningServer> {
    const directory = temporaryDirectory();
    const port = await freePort();
    const file = join(directory, CONFIGURATION_FILE);
    writeFileSync(file, `bind ${HOST}\nport ${port}\ndir ${directory}\n${lines}`);
    return RunningServer.launch(program, [file], { directory, ownsDirectory: true, port });
  }

  private static async launchWithOptions(
    program: string,
    directory: string,
    ownsDirectory: boolean,
    options: readonly string[],
  ): Promise<RunningServer> {
    const port = await freePort();
    const place = ['--port', String(port), '--bind', HOST, '--dir', directory];
    const args = [...place, '--save', '', ...options];
    return RunningServer.launch(program, args, { directory, ownsDirectory, port });
  }

  /** Resolves when the server accepts connections. */
  private static async launch(
    program: string,
    args: readonly string[],
    location: Location,
  ): Promise<RunningServer> {
    needsEngines(program);
    const child = spawn(program, args, { cwd: location.directory, stdio: 'ignore' });
    const server = new RunningServer(child, location);
    const deadline = Date.now() + START_LIMIT_MS;
    for (;;) {
      try {
        (await server.connect()).close();
        return server;
      } catch (error) {
        if (Date.now() > deadline || child.exitCode !== null) throw error;
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  }

  get port(): number {
    return this.location.port;
  }

  get directory(): string {
    return this.location.directory;
  }

  /** The configuration file, if the server was started from one. */
  get configurationFile(): string {
    return join(this.directory, CONFIGURATION_FILE);
  }

  connect(): Promise<RawClient> {
    return new Promise((resolve, reject) => {
      const socket = connect(this.port, HOST, () => resolve(new RawClient(socket)));
      socket.once('error', reject);
    });
  }

  /** An ioredis client, which waits while the server loads its dataset. It is disconnected when the server ends. */
  connectRedis(): Redis {
    const client = new Redis(this.port, HOST, { retryStrategy: () => 50, maxRetriesPerRequest: null });
    client.on('error', () => undefined);
    this.redisClients.push(client);
    return client;
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** The resident memory of the process. Linux only. */
  get residentBytes(): number {
    const status = readFileSync(`/proc/${this.pid}/status`, 'utf8');
    return Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024;
  }

  /** Ends the server with SHUTDOWN. */
  async shutDown(): Promise<void> {
    this.disconnectClients();
    const client = await this.connect();
    const refusal = await client.call('SHUTDOWN').catch(() => null);
    if (refusal !== null) throw new Error(`SHUTDOWN was refused: ${JSON.stringify(refusal)}`);
    await this.ended();
    this.clean();
  }

  /** Kills the server. */
  async stop(): Promise<void> {
    this.disconnectClients();
    const ended = this.ended();
    this.child.kill('SIGKILL');
    await ended;
    this.clean();
  }

  private ended(): Promise<void> {
    if (!this.isRunning) return Promise.resolve();
    return new Promise((resolve) => this.child.once('exit', () => resolve()));
  }

  private disconnectClients(): void {
    for (const client of this.redisClients) client.disconnect();
  }

  private clean(): void {
    if (this.location.ownsDirectory) rmSync(this.directory, { recursive: true, force: true });
  }
}

/** A call that waits for replies. */
interface Waiting {
  /** Takes the next reply. Returns true after the last one. */
  take(reply: TestReply, bytes: Buffer): boolean;
  reject(error: Error): void;
}

/** A client that returns parsed replies or their bytes. It has one call at a time. */
export class RawClient {
  private received: Buffer = Buffer.alloc(0);
  private waiting: Waiting | null = null;

  constructor(private readonly socket: Socket) {
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => {
      this.received = Buffer.concat([this.received, chunk]);
      this.deliver();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => this.waiting?.reject(new Error('the connection was closed')));
  }

  call(...args: (string | number)[]): Promise<TestReply> {
    this.socket.write(encodeRequest(args));
    return this.next();
  }

  /** Waits for the next reply or message, without sending anything. */
  next(): Promise<TestReply> {
    return new Promise((resolve, reject) => {
      this.waiting = { take: (reply) => (resolve(reply), true), reject };
      this.deliver();
    });
  }

  /** Sends commands all at once and returns the bytes of each reply. */
  pipeline(commands: readonly (readonly (string | number)[])[]): Promise<Buffer[]> {
    this.socket.write(Buffer.concat(commands.map(encodeRequest)));
    return new Promise((resolve, reject) => {
      const replies: Buffer[] = [];
      const take = (_reply: TestReply, bytes: Buffer): boolean => {
        if (replies.push(bytes) < commands.length) return false;
        resolve(replies);
        return true;
      };
      this.waiting = { take, reject };
      this.deliver();
    });
  }

  close(): void {
    this.socket.destroy();
  }

  private deliver(): void {
    while (this.waiting !== null) {
      const reply = parseReply(this.received);
      if (reply === null) return;
      const bytes = this.received.subarray(0, reply.end);
      this.received = this.received.subarray(reply.end);
      if (this.waiting.take(reply.value, bytes)) this.waiting = null;
    }
  }
}

function temporaryDirectory(): string {
  return mkdtempSync(join(tmpdir(), 'vedette-server-'));
}
