/**
 * A server without a network, in virtual time, for tests of commands. A client's command is executed immediately, and its replies are
 * available when the call returns.
 */
import { dataCommands } from '../../src/engine/commands/index.js';
import { addServerSections } from '../../src/engine/commands/info/index.js';
import { serverCommands } from '../../src/engine/commands/server-commands.js';
import { ServerConfig } from '../../src/base/config/server-config.js';
import type { Logger } from '../../src/base/log/logger.js';
import type { Connection, ConnectionHandler } from '../../src/base/platform/platform.js';
import { VirtualWorld, type MemoryFigures } from '../../src/base/platform/virtual/index.js';
import { splitArgs } from '../../src/base/resp/ascii.js';
import type { Client } from '../../src/engine/server/clients/client.js';
import { DATASET_PROVIDERS } from '../../src/engine/server/ports.js';
import { Server } from '../../src/engine/server/server.js';
import { encodeRequest, parseReply, showCommand, type TestReply } from './resp.js';

/** The surroundings of a {@link TestServer}, for tests that restart it or make its disk fail. */
export interface TestSurroundings {
  readonly world?: VirtualWorld;
  readonly log?: Logger;
  readonly mode?: 'standalone' | 'cluster';
}

export class TestServer implements ServerUnderTest {
  readonly server: Server;
  /** The commands that replicas would get, one per entry, without SELECT. */
  readonly propagated: string[] = [];
  /** The log lines, without times. */
  readonly logLines: string[] = [];
  /** The memory figures that the server reads. */
  readonly memoryFigures: MemoryFigures;
  readonly world: VirtualWorld;

  /** The last step of a shutdown. */
  onExit: () => void = () => undefined;

  /** @param directives values of the configuration, as in a file */
  constructor(directives: Readonly<Record<string, string>> = {}, surroundings: TestSurroundings = {}) {
    this.world = surroundings.world ?? new VirtualWorld({ seed: 1 });
    const platform = this.world.createProcess('server');
    this.memoryFigures = platform.memoryFigures;
    const config = new ServerConfig(platform.processes);
    for (const [name, value] of Object.entries(directives)) {
      const problem = config.configure(name, splitArgs(value) ?? []);
      if (problem !== null) throw new Error(`${name}: ${problem}`);
    }
    const write = (line: string): number => this.logLines.push(line);
    const log: Logger = surroundings.log ?? {
      debug: write,
      verbose: write,
      notice: write,
      warning: write,
      isEnabled: () => true,
    };
    this.server = new Server({
      platform,
      config,
      log,
      mode: surroundings.mode ?? 'standalone',
      exit: () => this.onExit(),
    });
    this.server.commands.register([...dataCommands, ...serverCommands]);
    addServerSections(this.server);
    this.server.propagation.addSink({
      destination: 'replicas',
      append: (_databaseIndex, bytes, start, end) =>
        this.propagated.push(showCommand(bytes.subarray(start, end))),
    });
    // A test adds the components that it needs.
    this.server.start([...DATASET_PROVIDERS, 'administration']);
  }

  /** @param remoteAddress the client's address */
  connect(remoteAddress = '127.0.0.1'): TestClient {
    return TestClient.connect(this, remoteAddress);
  }

  /** Returns the commands that are propagated during the call of `run`. */
  propagatedBy(run: () => void): string[] {
    this.propagated.length = 0;
    run();
    return [...this.propagated];
  }

  advance(ms: number): void {
    this.world.advance(ms);
  }

  /** Ends the turn in which clients have {@link TestClient.deliver delivered} bytes. */
  endTurn(): void {
    this.advance(0);
  }

  get nowMs(): number {
    return this.server.platform.clock.nowMs();
  }
}

/** The part of a {@link TestServer} that its clients use. */
export interface ServerUnderTest {
  readonly server: Server;
  readonly logLines: readonly string[];
  /** Ends the turn in which the clients have sent something. */
  endTurn(): void;
}

/** A client of a {@link ServerUnderTest}. */
export class TestClient {
  private constructor(
    private readonly owner: ServerUnderTest,
    private readonly connection: MemoryConnection,
  ) {}

  static connect(owner: ServerUnderTest, remoteAddress = '127.0.0.1'): TestClient {
    const connection = new MemoryConnection(remoteAddress);
    owner.server.clients.accept(connection);
    return new TestClient(owner, connection);
  }

  /** The server's object for this client. */
  get client(): Client {
    return this.connection.handler as Client;
  }

  /** False after the server has closed the connection. */
  get isOpen(): boolean {
    return this.connection.isOpen;
  }

  /** Sends a command without reading the replies. */
  send(...args: (string | number)[]): void {
    this.sendBytes(encodeRequest(args).latin1Slice());
  }

  sendBytes(bytes: string): void {
    this.deliver(bytes);
    this.owner.endTurn();
  }

  /** Delivers bytes in the current turn of the server's event loop. */
  deliver(bytes: string): void {
    const chunk = Buffer.from(bytes, 'latin1');
    this.connection.handler.onData(chunk);
    chunk.fill(0x2a);
  }

  /** The client stops reading, so new output of the server waits. */
  stall(): void {
    this.connection.isStalled = true;
  }

  /** The client reads all waiting output and continues to read. */
  unstall(): void {
    this.connection.isStalled = false;
    this.connection.bufferedBytes = 0;
    this.connection.handler.onDrain();
  }

  /** Registers a listener for every write of the server to this client. */
  onWrite(listener: (bytes: string) => void): void {
    this.connection.onWrite = listener;
  }

  /** The connection's waiting output in bytes. */
  get bufferedBytes(): number {
    return this.connection.bufferedBytes;
  }

  /**
   * Sends a command and returns its reply. Throws if there is no reply, as from a blocked command, or more than
   * one.
   */
  call(...args: (string | number)[]): TestReply {
    this.connection.takeAll();
    this.send(...args);
    const replies = this.replies();
    if (replies.length !== 1) {
      const error = this.owner.logLines.filter((line) => line.includes('Error')).join('\n');
      throw new Error(`${args.join(' ')}: ${replies.length} replies\n${error}`);
    }
    return replies[0];
  }

  /** The bytes of the reply to a command. */
  callRaw(...args: (string | number)[]): Buffer {
    this.connection.takeAll();
    this.send(...args);
    return this.connection.takeAll();
  }

  /** The bytes received since the last call. */
  takeBytes(): string {
    return this.connection.takeAll().latin1Slice();
  }

  /** The replies received since the last call. */
  replies(): TestReply[] {
    const bytes = this.connection.takeAll();
    const replies: TestReply[] = [];
    for (let position = 0; position < bytes.length;) {
      const reply = parseReply(bytes, position);
      if (reply === null) throw new Error(`half a reply: ${bytes.latin1Slice(position)}`);
      replies.push(reply.value);
      position = reply.end;
    }
    return replies;
  }

  /** Closes the connection from the client's side. */
  close(): void {
    this.connection.handler.onEnd();
    this.owner.endTurn();
  }
}

class MemoryConnection implements Connection {
  handler!: ConnectionHandler;
  readonly remotePort = 50000;
  readonly localAddress = '127.0.0.1';
  readonly localPort = 6379;
  readonly isLocalSocket = false;
  readonly isTls = false;
  readonly descriptor = -1;
  bufferedBytes = 0;
  isOpen = true;
  isStalled = false;
  onWrite: (bytes: string) => void = () => undefined;
  private written: Buffer[] = [];

  constructor(readonly remoteAddress: string) {}

  write(bytes: Buffer): void {
    this.onWrite(bytes.latin1Slice());
    this.written.push(Buffer.from(bytes));
    if (this.isStalled) this.bufferedBytes += bytes.length;
  }

  takeAll(): Buffer {
    if (this.isStalled) return Buffer.alloc(0);
    const all = Buffer.concat(this.written);
    this.written = [];
    return all;
  }

  pause(): void {}
  resume(): void {}
  setNoDelay(): void {}
  setKeepAlive(): void {}

  end(): void {
    this.isOpen = false;
  }

  destroy(): void {
    this.isOpen = false;
  }

  reset(): void {
    this.isOpen = false;
  }
}
