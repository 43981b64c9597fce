/**
 * A real server process of Vedette or Redis, started as an operator starts it: with options, in a directory with existing
 * files, or from a configuration file. Tests use a raw client to compare replies byte for byte, or ioredis.
 */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { Member } from '../../src/apps/topologies/member.js';
import { freePort } from './ports.js';
import { needsEngines } from './programs.js';
import { CLOSED, RawClient } from './raw-client.js';

export type { RawClient };

export const OUR_SERVER = fileURLToPath(new URL('../../bin/vedette-server', import.meta.url));
export const OUR_CLI = fileURLToPath(new URL('../../bin/vedette-cli', import.meta.url));
export const STOCK_SERVER = 'redis-server';

const HOST = '127.0.0.1';
const CONFIGURATION_FILE = 'redis.conf';
const START_LIMIT_MS = 120_000;

export class RunningServer {
  private readonly redisClients: Redis[] = [];

  /** @param ownsDirectory the directory is removed when the server has ended */
  constructor(
    private readonly member: Member,
    private readonly ownsDirectory = false,
  ) {}

  /** Starts a server on a free port, without persistence, in a directory of its own. */
  static start(program: string, ...options: string[]): Promise<RunningServer> {
    return RunningServer.launch(null, program, withOptions(options));
  }

  /** As {@link start}, in the caller's directory, whose files the server loads. The directory is not removed. */
  static startIn(directory: string, program: string, ...options: string[]): Promise<RunningServer> {
    return RunningServer.launch(directory, program, withOptions(options));
  }

  /** Starts a sentinel from the sentinel.conf in the caller's directory, on a free port. */
  static startSentinelIn(directory: string, program = OUR_SERVER): Promise<RunningServer> {
    const file = join(directory, 'sentinel.conf');
    return RunningServer.launch(directory, program, (port) => [
      file,
      '--sentinel',
      '--port',
      port,
      '--bind',
      HOST,
    ]);
  }

  /** Starts a server from a {@link configurationFile} with its address, its directory and `lines`. */
  static startFromFile(program: string, lines: string): Promise<RunningServer> {
    return RunningServer.launch(null, program, (port, directory) => {
      const file = join(directory, CONFIGURATION_FILE);
      writeFileSync(file, `bind ${HOST}\nport ${port}\ndir ${directory}\n${lines}`);
      return [file];
    });
  }

  /** Resolves when the server accepts connections. */
  private static async launch(
    given: string | null,
    program: string,
    argumentsOf: ArgumentsOf,
  ): Promise<RunningServer> {
    needsEngines(program);
    const address = { host: HOST, port: await freePort() };
    const directory = given ?? mkdtempSync(join(tmpdir(), 'vedette-server-'));
    const command = [program, ...argumentsOf(String(address.port), directory)] as const;
    const identity = { name: 'server', role: 'server', engine: 'vedette', configuration: [] } as const;
    const member = new Member(createNodePlatform(), { ...identity, address, directory, command });
    const server = new RunningServer(member, given === null);
    await member.start(START_LIMIT_MS).catch(async (error: unknown) => {
      await server.stop();
      throw error;
    });
    return server;
  }

  get port(): number {
    return this.member.address.port;
  }

  get directory(): string {
    return this.member.directory;
  }

  /** The configuration file, if the server was started from one. */
  get configurationFile(): string {
    return join(this.directory, CONFIGURATION_FILE);
  }

  async connect(): Promise<RawClient> {
    const socket = connect(this.port, HOST);
    await once(socket, 'connect');
    return new RawClient(socket);
  }

  /** An ioredis client, which waits while the server loads its dataset. It is disconnected when the server ends. */
  connectRedis(): Redis {
    const client = new Redis(this.port, HOST, { retryStrategy: () => 50, maxRetriesPerRequest: null });
    client.on('error', () => undefined);
    this.redisClients.push(client);
    return client;
  }

  get pid(): number {
    return this.member.pid ?? 0;
  }

  get isRunning(): boolean {
    return this.member.state !== 'down';
  }

  /** The resident memory of the process. Linux only. */
  get residentBytes(): number {
    const status = readFileSync(`/proc/${this.pid}/status`, 'utf8');
    return Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024;
  }

  /** Ends the server with SHUTDOWN. */
  async shutDown(): Promise<void> {
    for (const client of this.redisClients) client.disconnect();
    const ended = new Promise((resolve) => this.member.once('exit', resolve));
    const reply = await (await this.connect()).call('SHUTDOWN');
    if (reply !== CLOSED) throw new Error(`SHUTDOWN was refused: ${JSON.stringify(reply)}`);
    await ended;
    await this.stop();
  }

  /** Kills the server. */
  async stop(): Promise<void> {
    for (const client of this.redisClients) client.disconnect();
    await this.member.kill();
    if (this.ownsDirectory) rmSync(this.directory, { recursive: true, force: true });
  }
}

type ArgumentsOf = (port: string, directory: string) => readonly string[];

function withOptions(options: readonly string[]): ArgumentsOf {
  return (port, directory) => ['--port', port, '--bind', HOST, '--dir', directory, '--save', '', ...options];
}
