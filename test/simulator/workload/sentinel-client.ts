/** A client that asks sentinels for the master, as the guidelines for Sentinel clients require. */
import type { ClientConnection } from '../../../src/client/connection.js';
import { MasterDiscovery } from '../../../src/client/master-discovery.js';
import { ReplyError } from '../../../src/client/reply.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import type { Scene } from '../run/scene.js';
import { MASTER_NAME, SENTINEL_PORT } from '../world/simulated-sentinels.js';
import { WorkloadClient } from './client.js';
import type { Destination } from './writer.js';

/** A stale name can lead the connection for writes to a replica. The client leaves one that refuses so many writes in a row. */
const MAX_REFUSALS = 200;

export class SentinelClient extends WorkloadClient {
  private readonly discovery: MasterDiscovery;
  private connection: ClientConnection | null = null;
  private refusals = 0;

  constructor(scene: Scene, process: VirtualProcess, sentinels: readonly string[]) {
    super(scene, process, {
      destinationOf: () => this.destination(),
      leave: () => this.connection?.close(),
    });
    this.discovery = new MasterDiscovery(process, {
      sentinels: sentinels.map((name) => ({ host: scene.world.hostOf(name), port: SENTINEL_PORT })),
      name: MASTER_NAME,
    });
    this.discovery.on('lost', () => this.connection?.close());
  }

  override start(): void {
    this.discovery.start();
    super.start();
  }

  override stop(): void {
    super.stop();
    this.connection?.close();
    this.discovery.stop();
  }

  private destination(): Destination | null {
    const { master } = this.discovery;
    if (master === null) return null;
    const { address } = master;
    if (this.refusals >= MAX_REFUSALS) this.connection?.close();
    if (this.connection === null || this.connection.isClosed || hostOf(this.connection) !== address.host) {
      this.connection?.close();
      this.connection = this.connectToMaster(address);
      this.refusals = 0;
    }
    const { connection } = this;
    return {
      server: this.scene.world.nameOf(address.host),
      request: (args, callback) =>
        connection.ask(args, (error, reply) => {
          if (args[0] === 'SET')
            this.refusals = reply instanceof ReplyError && reply.code === 'READONLY' ? this.refusals + 1 : 0;
          callback(error, reply);
        }),
    };
  }
}

function hostOf({ address }: ClientConnection): string {
  return 'host' in address ? address.host : '';
}
