/** Data servers with replication on virtual machines. Tests call commands directly; the servers use the virtual network. */
import { dataCommands } from '../../src/engine/commands/index.js';
import { serverCommands } from '../../src/engine/commands/server-commands.js';
import { ServerConfig } from '../../src/base/config/server-config.js';
import { runToEnd } from '../../src/engine/persistence/rdb/value-writing.js';
import { createLogger } from '../../src/base/log/logger.js';
import type { SnapshotFacts } from '../../src/engine/persistence/loading/keyspace-loader.js';
import { NO_ACCESS_VALUES } from '../../src/engine/persistence/lru-lfu-conversion.js';
import { RdbOutput } from '../../src/data/rdb/output.js';
import { RdbWriter } from '../../src/engine/persistence/rdb/writer.js';
import { Migration } from '../../src/engine/key-transfer/migration.js';
import type { StreamPosition } from '../../src/engine/persistence/snapshot/snapshot-frame.js';
import { Persistence } from '../../src/engine/persistence/persistence.js';
import type { Connection, ConnectionHandler, Platform } from '../../src/base/platform/platform.js';
import {
  VirtualWorld,
  type VirtualProcess,
  type WorldOptions,
} from '../../src/base/platform/virtual/index.js';
import type { Replication } from '../../src/replication/replication.js';
import { Server } from '../../src/engine/server/server.js';
import { encodeRequest, parseReply, type TestReply } from './resp.js';
import { installScripting } from '../../src/engine/scripting/install-scripting.js';
import { installReplication } from '../../src/replication/install-replication.js';

export const PORT = 6379;
/** Full resynchronizations begin immediately, unless a test configures a delay. */
const DEFAULTS: Readonly<Record<string, string>> = {
  'repl-diskless-sync-delay': '0',
  'protected-mode': 'no',
};
const TIME_LIMIT_MS = 20_000;

/** Starts a master and a replica that follows it. */
export function startPair(directives: Readonly<Record<string, string>> = {}): {
  world: ReplicationWorld;
  master: ReplicatedServer;
  replica: ReplicatedServer;
} {
  const world = new ReplicationWorld();
  const master = world.start('master', directives);
  const replica = world.start('replica', directives);
  world.follow(replica, master);
  return { world, master, replica };
}

/** The facts that a server reads when it loads a snapshot taken at this position. */
export function snapshotFacts({ replid, offset, streamDatabase }: StreamPosition): SnapshotFacts {
  return { replication: { id: replid, offset }, streamDatabase, functions: [], expiredKeys: [] };
}

export class ReplicationWorld {
  readonly world: VirtualWorld;

  constructor(options: WorldOptions = {}) {
    this.world = new VirtualWorld({ seed: 1, ...options });
  }

  /** Starts a server on a host of its own, as a master. */
  start(name: string, directives: Readonly<Record<string, string>> = {}): ReplicatedServer {
    return new ReplicatedServer(this, this.world.createProcess(name), directives);
  }

  advance(ms: number): void {
    this.world.advance(ms);
  }

  /** Advances the time until the condition holds. Returns how many milliseconds that took. */
  until(condition: () => boolean, limitMs = TIME_LIMIT_MS): number {
    return this.world.runUntil(condition, limitMs);
  }

  /** Makes a server a replica of another and waits until its link is up. Returns how many milliseconds that took. */
  follow(replica: ReplicatedServer, master: { readonly host: string }): number {
    replica.call('REPLICAOF', master.host, PORT);
    return this.until(() => replica.isUp);
  }

  /** Waits until the replicas have reached the offset of the master. */
  settle(master: ReplicatedServer, ...replicas: ReplicatedServer[]): void {
    this.until(() => replicas.every((replica) => replica.offset === master.offset && replica.isUp));
  }
}

export class ReplicatedServer {
  readonly server: Server;
  readonly persistence: Persistence;
  readonly replication: Replication;
  readonly migration: Migration;
  readonly logLines: string[] = [];
  /** The last step of a shutdown. */
  onExit: () => void = () => undefined;
  private readonly operator: MemoryConnection;

  constructor(
    private readonly owner: ReplicationWorld,
    readonly process: VirtualProcess,
    directives: Readonly<Record<string, string>>,
  ) {
    const sink = { write: (line: string) => this.logLines.push(line) };
    const logs = { standardOutput: () => sink, standardError: () => sink, file: () => sink };
    const platform = Object.assign(Object.create(process) as Platform, { logs });
    const config = new ServerConfig(platform.processes);
    for (const [name, value] of Object.entries({ ...DEFAULTS, ...directives })) {
      const problem = config.configure(name, value.split(' '));
      if (problem !== null) throw new Error(`${name}: ${problem}`);
    }
    const log = createLogger({ platform, level: 'verbose', file: '', role: 'M', format: 'redis' });
    this.server = new Server({ platform, config, log, mode: 'standalone', exit: () => this.onExit() });
    this.server.commands.register([...dataCommands, ...serverCommands]);
    this.persistence = new Persistence(this.server);
    this.migration = new Migration(this.server);
    this.replication = installReplication({
      server: this.server,
      persistence: this.persistence,
      onRoleChange: () => this.migration.roleChanged(),
    });
    platform.network.listen(
      { host: '0.0.0.0', port: PORT },
      {},
      (connection) => this.server.clients.accept(connection),
      (error) => {
        if (error !== null) throw error;
      },
    );
    this.server.start(['scripting', 'cluster', 'sessions', 'migration', 'administration']);
    this.operator = new MemoryConnection();
    this.server.clients.accept(this.operator);
  }

  get host(): string {
    return this.process.host.address;
  }

  /** Lets the server run scripts and functions. */
  withScripting(): this {
    installScripting(this.server);
    return this;
  }

  /** Loads the server's files and begins its configured role, as the executable does. */
  load(): this {
    let isLoaded = false;
    this.persistence.loadAtStart((problem, facts) => {
      if (problem !== null) throw new Error(problem);
      this.replication.start(facts);
      isLoaded = true;
    });
    this.owner.until(() => isLoaded && !this.server.pause.purposes.includes('listening for replicas'));
    return this;
  }

  /** Sends a command and returns its reply. The time does not advance. */
  call(...args: (string | number)[]): TestReply {
    return this.callOn(this.operator, ...args);
  }

  /** Opens a connection of its own, for commands that block or for several clients. */
  connect(): MemoryConnection {
    const connection = new MemoryConnection();
    this.server.clients.accept(connection);
    return connection;
  }

  send(connection: MemoryConnection, ...args: (string | number)[]): void {
    connection.handler.onData(encodeRequest(args));
    this.owner.advance(0);
  }

  callOn(connection: MemoryConnection, ...args: (string | number)[]): TestReply {
    this.send(connection, ...args);
    const replies = connection.replies();
    if (replies.length !== 1) throw new Error(`${args.join(' ')}: ${replies.length} replies`);
    return replies[0];
  }

  /** Sets a directive as CONFIG SET does. */
  configure(name: string, value: string): void {
    this.server.config.set([[name, value]], { protectedAllowed: true, loading: false }, (error) => {
      if (error !== null) throw new Error(error);
    });
  }

  /** The fields of INFO replication. */
  info(): Record<string, string> {
    this.server.beginTurn();
    const fields: Record<string, string> = {};
    for (const line of this.server.info.render(['replication']).split('\r\n')) {
      const colon = line.indexOf(':');
      if (colon > 0) fields[line.slice(0, colon)] = line.slice(colon + 1);
    }
    return fields;
  }

  get isUp(): boolean {
    return this.replication.asReplica?.link.isUp === true;
  }

  get offset(): number {
    return this.replication.history.offset;
  }

  get replid(): string {
    return this.replication.history.identity.replid;
  }

  /** Every key with its database, and its expiry and value in a form that tests can compare. */
  dataset(): Record<string, string> {
    const all: [string, string][] = [];
    for (const database of this.server.keyspace.databases) {
      database.forEach((entry) => {
        const output = new RdbOutput(false);
        const writer = new RdbWriter(output);
        const expireAtMs = entry.expiresAtMs ?? -1;
        runToEnd(writer.entry('', entry, expireAtMs, NO_ACCESS_VALUES));
        all.push([`${database.index}/${entry.key}`, output.take().latin1Slice()]);
      });
    }
    return Object.fromEntries(all.sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /** Saves the dataset and returns the bytes of the RDB file. */
  snapshot(): Buffer {
    const { disk } = this.process;
    const problem = this.persistence.saving.save();
    if (problem !== null) throw problem;
    return disk.readFileSync(this.persistence.saving.path);
  }

  /** Lines of the log that contain the text. */
  logged(text: string): string[] {
    return this.logLines.filter((line) => line.includes(text));
  }
}

/** The connection of a client without a network. */
export class MemoryConnection implements Connection {
  handler!: ConnectionHandler;
  readonly remoteAddress = '127.0.0.1';
  readonly remotePort = 50000;
  readonly localAddress = '127.0.0.1';
  readonly localPort = PORT;
  readonly isLocalSocket = false;
  readonly isTls = false;
  readonly descriptor = -1;
  readonly bufferedBytes = 0;
  isClosed = false;
  private written: Buffer[] = [];

  /** The replies that have arrived since the last call. */
  replies(): TestReply[] {
    const bytes = Buffer.concat(this.written);
    this.written = [];
    const replies: TestReply[] = [];
    for (let position = 0; position < bytes.length;) {
      const reply = parseReply(bytes, position);
      if (reply === null) throw new Error(`half a reply: ${bytes.latin1Slice(position)}`);
      replies.push(reply.value);
      position = reply.end;
    }
    return replies;
  }

  write(bytes: Buffer): void {
    this.written.push(Buffer.from(bytes));
  }

  end(): void {
    this.isClosed = true;
  }

  destroy(): void {
    this.isClosed = true;
  }

  pause(): void {}
  resume(): void {}
  setNoDelay(): void {}
  setKeepAlive(): void {}
  reset(): void {}
}
