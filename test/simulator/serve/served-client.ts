/**
 * A client without retries that appends numbers to a list. It stays at one member until it is disconnected, and then tries the
 * next. In a cluster it follows MOVED.
 */
import { parseAddress, type HostAndPort } from '../../../src/client/address.js';
import { ClientConnection } from '../../../src/client/connection.js';
import { ReplyError } from '../../../src/client/reply.js';
import type { Timer } from '../../../src/base/platform/platform.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { CLIENT_PORT } from '../../../src/member/model/member-list.js';
import { PASSWORD, type ServedWorld } from './served-world.js';

const THINK_MS = 50;
/** A frozen machine never responds, so the client needs a timeout. */
const TIMEOUT_MS = 20_000;
const CONNECT_MS = 500;

export class ServedClient {
  /** The time of each acknowledged write, by its number. */
  readonly acknowledged = new Map<number, number>();
  /** Error replies, and commands that lost their connection. */
  readonly errors: string[] = [];
  /** The longest time from a command to its reply. The owner may reset it. */
  maxPauseMs = 0;
  password = PASSWORD;
  thinkMs = THINK_MS;
  /** The reply timeout for later connections. */
  timeoutMs = TIMEOUT_MS;
  private readonly process: VirtualProcess;
  private connection: ClientConnection | null = null;
  private timer: Timer | null = null;
  private isStopped = false;
  private sent = 0;
  private turn = 0;

  /** @param hosts gives the machines that the client may use */
  constructor(
    private readonly world: ServedWorld,
    readonly key: string,
    private readonly hosts: () => readonly string[],
  ) {
    this.process = world.virtualWorld.createProcess(`client of ${key}`);
    this.think();
  }

  /** Sends no further command. */
  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private think(): void {
    if (!this.isStopped) this.timer = this.process.timers.after(this.thinkMs, () => this.write());
  }

  private write(): void {
    const { connection, world } = this;
    if (connection === null || connection.isClosed) {
      const hosts = this.hosts();
      return this.connect({ host: hosts[this.turn++ % hosts.length], port: CLIENT_PORT });
    }
    const number = ++this.sent;
    const sentAtMs = world.nowMs;
    connection.ask(['RPUSH', this.key, String(number)], (error, reply) => {
      this.maxPauseMs = Math.max(this.maxPauseMs, world.nowMs - sentAtMs);
      const owner =
        reply instanceof ReplyError && reply.code === 'MOVED'
          ? parseAddress(reply.message.split(' ')[2])
          : null;
      if (owner !== null) return this.connect(owner);
      if (typeof reply === 'number') this.acknowledged.set(number, world.nowMs);
      else this.errors.push(`${Math.round(world.nowMs)} ms: ${error?.message ?? String(reply)}`);
      if (reply instanceof ReplyError) connection.close();
      this.think();
    });
  }

  private connect(address: HostAndPort): void {
    this.connection?.close();
    const options = { address, callTimeoutMs: this.timeoutMs, connectTimeoutMs: CONNECT_MS };
    const connection = new ClientConnection(this.process, options);
    this.connection = connection;
    connection.ask(['AUTH', this.password], (_error, reply) => {
      if (reply !== 'OK') connection.close();
      this.think();
    });
  }
}
