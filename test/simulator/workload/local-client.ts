/** A client on the machine of a member. It stays at that member's proxy and waits for each reply, so its pauses are those of the product. */
import { ClientConnection } from '../../../src/client/connection.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { addressOf, parseMemberName } from '../../../src/member/model/member-list.js';
import { PASSWORD, type ServedWorld } from '../serve/served-world.js';

/** In a cluster this key is in the first shard. */
export const LOCAL_KEY = 'local{b}';
const TIMEOUT_MS = 60_000;

export class LocalClient {
  /** When it last got the acknowledgement of a write. */
  servedMs = 0;
  private process: VirtualProcess | null = null;
  private connection: ClientConnection | null = null;
  private isWaiting = false;

  constructor(
    private readonly world: ServedWorld,
    readonly host: string,
  ) {}

  /** Sends a write, unless one is under way. */
  write(): void {
    const { world, host } = this;
    if (!world.isRunning(host)) return;
    if (this.process?.isAlive !== true) {
      this.process = world.virtualWorld.createProcess(`${host}/client`, { host });
      this.connection = null;
      this.isWaiting = false;
    }
    if (this.isWaiting) return;
    if (this.connection?.isClosed !== false) this.connection = this.connect(this.process);
    const { connection } = this;
    this.isWaiting = true;
    connection.ask(['SET', LOCAL_KEY, host], (_error, reply) => {
      this.isWaiting = false;
      if (reply === 'OK') this.servedMs = world.nowMs;
      else connection.close();
    });
  }

  private connect(process: VirtualProcess): ClientConnection {
    const { isCluster } = this.world.machine(this.host).options;
    const { port } = addressOf(parseMemberName(this.host), isCluster === true ? 'proxy' : 'clients');
    const address = { host: process.host.address, port };
    const connection = new ClientConnection(process, { address, callTimeoutMs: TIMEOUT_MS });
    // If AUTH fails, the write gets NOAUTH.
    connection.ask(['AUTH', PASSWORD], () => undefined);
    return connection;
  }
}
